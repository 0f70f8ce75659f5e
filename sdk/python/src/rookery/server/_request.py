"""Checks and encodes the arguments of a call."""

import json
import re
import uuid
from typing import IO, Any
from urllib.parse import quote, urlencode

from ._errors import invalid
from ._json import encode_fields


class Request:
    """What every attempt at a call sends.

    In the template, `{name}` stands for a value of `path`, and `{name:id}` for one that names a
    user or a conversation.
    """

    def __init__(
        self,
        method: str,
        template: str,
        *,
        path: dict[str, Any] | None = None,
        query: dict[str, Any] | None = None,
        header: dict[str, Any] | None = None,
        body: dict[str, Any] | None = None,
        file: bytes | IO[bytes] | None = None,
    ) -> None:
        self.method = method
        self.target = _fill(template, _with_text_ids(path)) + _query(encode_fields(query or {}))
        self.headers: dict[str, bytes] = {}
        self.body = b""
        self.idempotency_key: str | None = None
        header = _with_text_ids(header)
        if "idempotencyKey" in header:
            key = header["idempotencyKey"]
            self.idempotency_key = str(uuid.uuid4()) if key is None else key
            self.headers["Idempotency-Key"] = _header("idempotency_key", self.idempotency_key)
        if "contentType" in header:
            if file is not None and hasattr(file, "read"):
                file = file.read()  # once, because an attempt may be repeated
            if not isinstance(file, bytes | bytearray):
                raise invalid("file: must be bytes or a binary file")
            content_type = header["contentType"] or "application/octet-stream"
            self.body, self.headers["Content-Type"] = file, _header("content_type", content_type)
        elif body is not None:
            self.body = json.dumps(encode_fields(body), separators=(",", ":")).encode()
            self.headers["Content-Type"] = b"application/json"
        self.headers["Content-Length"] = b"%d" % len(self.body)
        self.repeatable = method in ("GET", "PUT") or self.idempotency_key is not None


def _with_text_ids(values: dict[str, Any] | None) -> dict[str, Any]:
    return {name: str(v) if isinstance(v, uuid.UUID) else v for name, v in (values or {}).items()}


def _check_id(name: str, value: object) -> None:
    if not isinstance(value, str):
        raise invalid(f"{name}: must be a str, not {type(value).__name__}")
    if not re.fullmatch(r"[A-Za-z0-9+_.@-]{1,64}", value):
        raise invalid(f"{name}: must be 1 to 64 of the characters A-Z a-z 0-9 + - _ . @")


def _fill(template: str, values: dict[str, Any]) -> str:
    def segment(match: re.Match[str]) -> str:
        name, is_id = match.groups()
        value = values[name]
        if is_id:
            _check_id(name, value)
        if value not in (None, "", ".", ".."):
            return quote(str(value), safe="")
        if is_id:  # a proxy may resolve dots, even escaped ones
            return f"user:{value}"
        raise invalid(f"{name}: must not be empty or dots")

    return re.sub(r"{(\w+)(:id)?}", segment, template)


def _query(values: dict[str, Any]) -> str:
    if "user" in values:
        _check_id("user", values["user"])
    texts = {name: str(v).lower() if isinstance(v, bool) else v for name, v in values.items()}
    return "?" + urlencode(texts) if texts else ""


def _header(name: str, text: object) -> bytes:
    # HTTP drops spaces at the ends, which would make two keys one.
    value = text.encode() if isinstance(text, str) else b""
    if not re.fullmatch(rb"(?! )[^\x00-\x1f\x7f]{1,256}(?<! )", value):
        rule = "1 to 256 bytes of text, without control characters or spaces at the ends"
        raise invalid(f"{name}: must be {rule}")
    return value
