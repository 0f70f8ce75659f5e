"""Keeps connections open between calls, because a node limits new ones."""

import os
import re
import selectors
import ssl
import threading
import time
from http.client import HTTPConnection, HTTPSConnection
from urllib.parse import urlsplit

from ._errors import ServerError, invalid

CONNECTIONS = 32
_IDLE_SECONDS = 30


class Pool:
    """Up to CONNECTIONS idle connections to one address. Further ones are closed."""

    def __init__(self, url: str, timeout: float, tls: ssl.SSLContext | None) -> None:
        try:
            parts = urlsplit(url)
            valid = re.fullmatch(r"https?://[^\s@?#]+", url) and parts.hostname and parts.port != 0
        except (ValueError, TypeError):
            valid = False
        if not valid:
            raise invalid("url: must be an address such as https://chat.example.org")
        self.host = parts.netloc
        self.prefix = parts.path.rstrip("/").removesuffix("/v1")
        self._tls = (tls or ssl.create_default_context()) if parts.scheme == "https" else None
        self._timeout = timeout
        self._lock = threading.Lock()
        self._idle: list[tuple[HTTPConnection, int, float]] = []
        self._closed = False

    def check_open(self) -> None:
        if self._closed:
            raise ServerError("closed", "the client is closed")

    def take(self) -> HTTPConnection:
        self.check_open()
        with self._lock:
            while self._idle:
                connection, pid, expiry = self._idle.pop()
                # After a fork, two processes would read each other's answers.
                if pid == os.getpid() and time.monotonic() < expiry and not _ended(connection):
                    return connection
                connection.close()
        if self._tls:
            return HTTPSConnection(self.host, timeout=self._timeout, context=self._tls)
        return HTTPConnection(self.host, timeout=self._timeout)

    def release(self, connection: HTTPConnection, *, reusable: bool) -> None:
        with self._lock:
            if reusable and connection.sock and not self._closed and len(self._idle) < CONNECTIONS:
                self._idle.append((connection, os.getpid(), time.monotonic() + _IDLE_SECONDS))
            else:
                connection.close()

    def close(self) -> None:
        with self._lock:
            self._closed = True
            while self._idle:
                self._idle.pop()[0].close()


def _ended(connection: HTTPConnection) -> bool:
    with selectors.DefaultSelector() as selector:
        selector.register(connection.sock, selectors.EVENT_READ)
        return bool(selector.select(0))
