"""Prints the breaks of the Python SDK between two checkouts: python.py OLD NEW."""

import re
import sys

import griffe


def load(root: str) -> griffe.Object | griffe.Alias:
    package = griffe.load("rookery", search_paths=[f"{root}/sdk/python/src"], resolve_aliases=True)
    # Without __all__, griffe takes a package's imports for private, but here they are its API.
    for name, member in package.members.items():
        member.public = not name.startswith("_")
    if not any(member.is_class for member in package.members.values()):
        sys.exit(f"found no Python classes in {root}")
    return package


def is_private_parameter(value: object) -> bool:
    return isinstance(value, griffe.Parameter) and value.name.startswith("_")


breaks = griffe.find_breaking_changes(load(sys.argv[1]), load(sys.argv[2]))
for each in breaks:
    if not is_private_parameter(each.old_value):
        line = re.sub(r"\x1b\[\d+m", "", each.explain())
        print(line.replace(f"{sys.argv[1]}/", "").replace(f"{sys.argv[2]}/", ""))
