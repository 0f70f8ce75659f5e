"""A real node with an API key, and small HTTP servers, for the tests of backends."""

import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[3]
ENV = {name: value for name, value in os.environ.items() if not name.startswith("ROOKERY_")}
ENV["PYTHONPATH"] = str(ROOT / "sdk/python/src")
PATIENCE = 60


def example(page: str) -> str:
    return str(re.findall(r"```python\n(.*?)```", (ROOT / page).read_text("utf-8"), re.DOTALL)[0])


def until(what: str, condition: Callable[[], Any]) -> Any:
    deadline = time.monotonic() + PATIENCE
    while time.monotonic() < deadline:
        with suppress(ConnectionError):
            if value := condition():
                return value
        time.sleep(0.02)
    raise AssertionError(f"gave up waiting for {what}")


def http(method: str, url: str, body: object = None, **headers: str) -> tuple[int, bytes]:
    host, _, path = url.removeprefix("http://").partition("/")
    data = body if body is None or isinstance(body, bytes) else json.dumps(body)
    headers.setdefault("Content-Type", "application/json")
    with closing(HTTPConnection(host, timeout=PATIENCE)) as connection:
        connection.request(method, "/" + path, data, headers)
        response = connection.getresponse()
        return response.status, response.read()


@contextmanager
def reserved_port() -> Iterator[int]:
    """Keep a port from others. Linux still lets a server with SO_REUSEADDR listen on it."""
    with socket.socket() as sock:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        sock.bind(("127.0.0.1", 0))
        port = sock.getsockname()[1]
        if sys.platform != "linux":
            sock.close()
        yield port


@contextmanager
def running(command: list[str], folder: str) -> Iterator[Path]:
    """Run a program, and yield the file with its output, which a failure prints."""
    log = Path(folder, "output")
    with log.open("wb") as out:
        process = subprocess.Popen(command, cwd=folder, env=ENV, stdout=out, stderr=out)
    try:
        yield log
    except Exception as error:
        raise AssertionError(f"{command[0]} printed:\n{log.read_text()}") from error
    finally:
        process.kill()
        process.wait()


@contextmanager
def node(*flags: str) -> Iterator[tuple[str, str]]:
    """Yield a new node's address and an API key."""
    binary = str(Path(os.environ.get("ROOKERY_BIN", ROOT / "bin/rookery")).resolve())
    with tempfile.TemporaryDirectory() as folder, reserved_port() as port, reserved_port() as admin:
        command = [binary, "serve", "--data", "data", "--shards", "2"]
        command += ["--registration", "open", *flags]
        command += ["--listen", f"127.0.0.1:{port}", "--admin", f"127.0.0.1:{admin}"]
        with running(command, folder):
            url = f"http://127.0.0.1:{port}"
            until("the node", lambda: http("GET", f"{url}/readyz")[0] == 200)
            _, answer = http("POST", f"http://127.0.0.1:{admin}/v1/api-keys", {})
            yield url, json.loads(answer)["key"]


@contextmanager
def serving(
    answer: Callable[[BaseHTTPRequestHandler, bytes], tuple[int, bytes] | None],
) -> Iterator[str]:
    """Yield the address of a server. An answer of None closes the connection."""

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def handle(self) -> None:
            with suppress(ConnectionError):
                super().handle()

        def do_POST(self) -> None:
            result = answer(self, self.rfile.read(int(self.headers["Content-Length"])))
            self.close_connection = result is None
            if result:
                self.send_response_only(result[0])
                self.send_header("Location", "/elsewhere")
                self.send_header("Content-Length", str(len(result[1])))
                self.end_headers()
                self.wfile.write(result[1])

        def do_PUT(self) -> None:
            self.do_POST()

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
