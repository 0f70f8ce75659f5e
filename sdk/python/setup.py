"""Gives the package its version, and the C library.

The library is one that lies in src/rookery, or else it is compiled here. If neither is possible,
the package still installs, because rookery.server needs no library. The first client then says why.
"""

import os
import shutil
import subprocess
import sys
from pathlib import Path

from setuptools import Distribution, setup
from setuptools.command.bdist_wheel import bdist_wheel
from setuptools.command.build_py import build_py
from setuptools.command.sdist import sdist

HERE = Path(__file__).resolve().parent
# A source package has the library's source in go/. A checkout has it at its root.
GO_ROOT = HERE / "go" if (HERE / "go").is_dir() else HERE.parent.parent
GO_SOURCES = ["client", "cmd/librookery", "internal", "proto", "sdk/bridge", "sdk/c", "sdk/schema"]
VERSION_FILE = "internal/version/VERSION"

LIBRARY = "librookery." + {"darwin": "dylib", "win32": "dll"}.get(sys.platform, "so")
IS_PREBUILT = (HERE / "src/rookery" / LIBRARY).exists()


def version() -> str:
    """make release sets the variable. A copy of this folder alone has no version."""
    file = GO_ROOT / VERSION_FILE
    in_source = file.read_text("utf-8").strip() if file.exists() else "0.0.0"
    return os.environ.get("ROOKERY_PACKAGE_VERSION", in_source)


def missing_for_compiling() -> str:
    """Says what this machine lacks to compile the library, if anything."""
    if not (GO_ROOT / "cmd/librookery").is_dir():
        return "the folder had no Go source beside it"

    tools = {
        "Go": shutil.which("go"),
        "a C compiler": os.environ.get("CC") or shutil.which("gcc") or shutil.which("clang"),
    }
    missing = " and ".join(name for name, found in tools.items() if not found)
    return f"the PATH lacked {missing}" if missing else ""


def compile_library(target: Path) -> str:
    """Returns why the library could not be compiled, or nothing."""
    target.unlink(missing_ok=True)  # an earlier build may have left one
    if missing := missing_for_compiling():
        return missing

    flags = ["-buildmode=c-shared", "-trimpath", "-buildvcs=false", "-ldflags=-s -w"]
    go = subprocess.run(
        ["go", "build", *flags, "-o", target, "./cmd/librookery"],
        cwd=GO_ROOT,
        env={**os.environ, "CGO_ENABLED": "1", "GOWORK": "off"},
        capture_output=True,
        text=True,
        errors="replace",
    )
    target.with_suffix(".h").unlink(missing_ok=True)
    last_lines = "\n".join(go.stderr.strip().splitlines()[-5:])
    return f"go build failed with {last_lines!r}" if go.returncode else ""


class Package(Distribution):
    def has_ext_modules(self) -> bool:
        return IS_PREBUILT or not missing_for_compiling()


class Build(build_py):
    def run(self) -> None:
        super().run()
        if self.editable_mode:
            return

        package = Path(self.build_lib, "rookery").resolve()
        why_missing = "" if IS_PREBUILT else compile_library(package / LIBRARY)
        if why_missing:
            self.warn(f"the package will have no clients, because {why_missing}")

        facts = f"VERSION = {self.distribution.get_version()!r}\nWHY_NO_LIBRARY = {why_missing!r}\n"
        (package / "_build.py").write_text(facts, "utf-8")


class Wheel(bdist_wheel):
    def get_tag(self) -> tuple[str, str, str]:
        """The library depends on the platform, but not on the version of Python."""
        return "py3", "none", super().get_tag()[2]


class Source(sdist):
    def make_release_tree(self, base_dir: str | os.PathLike[str], files: list[str]) -> None:
        super().make_release_tree(base_dir, files)

        go = Path(base_dir, "go")
        unneeded = shutil.ignore_patterns("*_test.*", "testdata", "*.md")
        for folder in GO_SOURCES:
            shutil.copytree(GO_ROOT / folder, go / folder, ignore=unneeded)
        for name in ["go.mod", "go.sum"]:
            shutil.copy(GO_ROOT / name, go)
        (go / VERSION_FILE).write_text(version() + "\n", "utf-8")


setup(
    version=version(),
    distclass=Package,
    cmdclass={"build_py": Build, "bdist_wheel": Wheel, "sdist": Source},
)
