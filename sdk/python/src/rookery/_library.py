"""Loads librookery, and writes and reads its JSON, as in docs/reference/librookery.md."""

import ctypes
import functools
import json
import os
import re
import sys
from collections.abc import Sequence, Set
from pathlib import Path
from typing import Any
from uuid import UUID

from ._build import WHY_NO_LIBRARY
from ._codec import ENCODERS, decode_failure
from ._values import error
from .errors import RookeryError

_MAX_DEPTH = 100


class LibraryError(RookeryError):
    """The C library is missing, or is not for this machine."""


class Text(ctypes.c_char_p):
    """A string to free. For c_char_p itself, ctypes would drop the pointer."""


class Library:
    def __init__(self, path: str) -> None:
        def function(name: str, *arguments: Any) -> Any:
            return ctypes.CFUNCTYPE(Text, *arguments)((name, library))

        library = ctypes.CDLL(path)
        self.open = function("rookery_open", ctypes.c_char_p)
        self.call = function("rookery_call", ctypes.c_int64, ctypes.c_char_p)
        self.next = function("rookery_next", ctypes.c_int64, ctypes.c_int32)
        self.close = function("rookery_close", ctypes.c_int64)
        # This one keeps the GIL, which is not worth a switch of threads.
        self.free = ctypes.PYFUNCTYPE(None, Text)(("rookery_free", library))

    def result(self, text: Any) -> Any:
        """Frees a returned string, and returns its result or raises its error."""
        data = text.value
        self.free(text)
        return None if data == b'{"result":null}' else checked(decode(data))["result"]


@functools.cache
def load() -> Library:
    if WHY_NO_LIBRARY and not os.environ.get("ROOKERY_LIBRARY"):
        raise LibraryError(
            "failed_precondition",
            f"this package was installed without librookery, because {WHY_NO_LIBRARY}. "
            "Install a release's wheel. Or, with Go and a C compiler on the PATH, repeat "
            "`pip install` with --force-reinstall --no-cache-dir. "
            "Or set ROOKERY_LIBRARY to the library's path",
        )

    suffix = {"darwin": "dylib", "win32": "dll"}.get(sys.platform, "so")
    path = os.environ.get("ROOKERY_LIBRARY") or Path(__file__).with_name(f"librookery.{suffix}")
    try:
        return Library(os.path.abspath(path))
    except (OSError, AttributeError) as cause:
        raise LibraryError(
            "failed_precondition",
            f"cannot load librookery: {cause}. Install the wheel for this platform, "
            "or set ROOKERY_LIBRARY to the file that `make lib` builds",
        ) from None


def checked(answer: Any) -> Any:
    if "error" in answer:
        raise decode_failure(answer["error"])
    return answer


def _convert(value: object) -> object:
    if encoder := ENCODERS.get(type(value)):
        return encoder(value)
    if isinstance(value, UUID):
        return str(value)
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    if isinstance(value, Sequence | Set) and not isinstance(value, bytes | bytearray | memoryview):
        return list(value)
    raise TypeError(f"an argument cannot have the type {type(value).__name__}")


_encode = json.JSONEncoder(ensure_ascii=False, allow_nan=False, default=_convert).encode
_decode = json.JSONDecoder().raw_decode


def encode(what: str, value: object) -> bytes:
    try:
        return _encode(value).encode()
    except (TypeError, ValueError, RecursionError) as cause:
        raise error("invalid_argument", f"{what}: {cause}") from None


def decode(data: bytes) -> Any:
    text = data.decode()
    try:
        return _decode(text)[0]
    except (RecursionError, ValueError):
        # Another user's custom data is beyond Python's limits. That must not stop the client.
        return json.loads(_shallow(text), parse_int=_number)


def _number(digits: str) -> float:
    try:
        return int(digits)
    except ValueError:
        return float(digits)


def _shallow(text: str) -> str:
    """Replaces the values below _MAX_DEPTH with null."""
    kept, depth = [], 0
    for token in re.findall(r'"[^"\\]*(?:\\.[^"\\]*)*"|[][{}]|[^][{}"]+', text):
        depth += token in ("[", "{")
        if depth <= _MAX_DEPTH:
            kept.append(token)
        if token in ("]", "}"):
            depth -= 1
            if depth == _MAX_DEPTH:
                kept.append("null")
    return "".join(kept)
