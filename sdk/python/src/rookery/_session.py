"""One handle of the library: all that the two clients share, except how they wait."""

import inspect
import itertools
import logging
import traceback
from collections import deque
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from typing import Any

from . import _library
from ._codec import decode_event, decode_failure
from ._values import Timeout, encode_duration, error
from .errors import RookeryError
from .models import Event

CLOSED = {"code": "closed", "message": "the client is closed"}
_LEVELS = {"info": logging.INFO, "warn": logging.WARNING, "error": logging.ERROR}

_log = logging.getLogger("rookery")
_handling: ContextVar[object] = ContextVar("handling", default=None)  # a handler's session


class Session:
    """The client serializes `dispatch`, `take` and `release`.

    A KeyboardInterrupt may end any method halfway, so each step can be repeated.
    """

    _handle = 0

    def __init__(self, config: dict[str, Any]) -> None:
        sources = ("tokenSource", "issuerToken", "credentials")
        self.token_source: Any = next((config[key] for key in sources if config[key]), None)
        if self.token_source and not callable(self.token_source):
            text = "token_source, issuer_token and credentials must be functions"
            raise error("invalid_argument", text)
        config |= {key: bool(config[key]) for key in sources} | {"sdk": "python"}
        self._library = library = _library.load()
        self._handle = library.result(library.open(_library.encode("options", config)))
        self._fetched: deque[Any] = deque()
        self._log_lines: deque[dict[str, str]] = deque()

        self.ids = itertools.count(1)
        self.calls: dict[int, Callable[[Any], None]] = {}  # each takes its progress and its answer
        self.connected = False
        self.closing = False
        self.ended: Any = None  # the failure after which no item comes

        self.receiver: object = None  # the thread or task that handles the event
        self._event: Any = {"ack": 0}
        self._handled = self._acked = 0
        self._stopped: Any = None

        self.start_handler: Callable[[Any], None] | None = None  # set while a bot runs
        self._run_call = 0
        self._run_stopped = False
        self.exit: SystemExit | None = None  # a handler has raised it, and `run` raises it again

    def __del__(self) -> None:
        # An atexit hook would close the client under the application's own hooks and threads.
        if self._handle:
            self._library.free(self._library.close(self._handle))

    def start(
        self, number: int, name: str, args: dict[str, Any], timeout: Timeout, progress: bool
    ) -> None:
        if self.closing and name != "disconnect":
            raise decode_failure(CLOSED)
        given = {key: value for key, value in args.items() if value is not None}
        request = {"call": name, "id": number, "args": given}
        if timeout is not None:
            request["timeout"] = encode_duration("timeout", timeout) or 1  # 0 would be no limit
        if progress:
            request["progress"] = True
        self._library.result(self._library.call(self._handle, _library.encode(name, request)))
        if name == "run":
            self._run_call = number
            if self._run_stopped:
                self.cancel(number)

    def immediate(self, name: str, **args: object) -> Any:
        request = _library.encode(name, {"call": name, "args": args})
        return self._library.result(self._library.call(self._handle, request))

    def cancel(self, number: int) -> None:
        with suppress(RookeryError):  # the handle is closed
            self.immediate("cancel", id=number)

    def answer_token(self, number: int, outcome: object) -> None:
        """Passes on what the source has returned or raised. An exception's text may be secret."""
        args: dict[str, object] = {"error": f"the token source gave {type(outcome).__name__}"}
        if isinstance(outcome, str):
            args = {"token": outcome}
        elif isinstance(outcome, Exception):
            frames = "".join(traceback.format_tb(outcome.__traceback__)).rstrip()
            _log.error("the token source has raised %s\n%s", type(outcome).__name__, frames)
        with suppress(RookeryError):  # the handle is closed
            self.immediate("answerToken", number=number, refused=outcome is None, **args)

    def fetch(self, milliseconds: int) -> None:
        # Python raises KeyboardInterrupt as soon as a C function returns, and drops its result.
        # Here the result is stored before any bytecode runs.
        self._fetched.extend(map(self._library.next, (self._handle,), (milliseconds,)))

    def dispatch(self, ask_for_token: Callable[[int], None]) -> None:
        fetched = self._fetched
        while fetched:
            text = fetched[0]
            batch = _library.decode(text.value)
            self.ended = self.ended or batch.get("error")
            for item in batch.get("result", ()):
                if "id" in item:
                    if self.closing and item.get("error", {}).get("code") == "cancelled":
                        item["error"] |= CLOSED
                    if deliver := self.calls.get(item["id"]):
                        deliver(item)
                elif item.get("ack", 0) > self._event["ack"]:
                    self._event = item
                elif "handle" in item and self.start_handler:
                    self.start_handler(item)
                elif "log" in item:
                    self._log_lines.append(item["log"])
                elif "token" in item:
                    ask_for_token(item["token"])
                elif "stopped" in item:
                    self._stopped = item["stopped"]
            if fetched and fetched[0] is text:  # unless a signal's handler has dispatched it
                self._library.free(fetched.popleft())

    def write_log(self) -> None:
        """Logs the library's lines. Hold no lock, because a log handler may use the client."""
        with suppress(IndexError):  # another thread took the last one
            while self._log_lines:
                line = self._log_lines.popleft()
                _log.log(_LEVELS.get(line["level"], logging.WARNING), "%s", line["message"])

    def begin_run(self, handler: object, start_handler: Callable[[Any], None]) -> None:
        if not callable(handler):
            raise error("invalid_argument", "handler: must be a function")
        if self.closing or self.ended:
            raise decode_failure(CLOSED)
        if self.start_handler:
            raise error("failed_precondition", "the client is running already")
        self.start_handler = start_handler

    def stop_run(self) -> None:
        """Lets the running handlers finish, and ends `run`."""
        self._run_stopped = True
        if self._run_call:
            self.cancel(self._run_call)

    def warn_of_threads(self) -> None:
        _log.warning(
            "the running handlers are cancelled; a thread that one has started, as with"
            " asyncio.to_thread, keeps the process alive until it ends"
        )

    def is_in_handler(self) -> bool:
        return self.start_handler is not None and _handling.get() is self

    @contextmanager
    def attempt(self, item: dict[str, Any], refusals: list[RookeryError]) -> Iterator[None]:
        """Reports the outcome of a bot's handler to the library, and logs its exception."""
        _handling.set(self)
        failure = code = reason = ""
        try:
            yield
        except SystemExit as request:
            self.exit = self.exit or request
            self.stop_run()
            if request.code not in (None, 0):  # the handler gives up, so its message must stay
                failure = "SystemExit"
        except BaseException as cause:
            failure = type(cause).__name__
            if isinstance(cause, RookeryError):
                code, reason = cause.code, cause.reason
            if cause in refusals:  # the library logs a refusal
                failure = str(cause)
            elif not self.closing and not item.get("quiet"):
                _log.exception("the handler has raised for message %s", item["message"]["id"])
        with suppress(RookeryError):  # the handle is closed
            number = item["handle"]
            self.immediate("handled", number=number, error=failure, reason=reason, code=code)

    def check_receiver(self, receiver: object) -> None:
        if self.start_handler:
            raise error("failed_precondition", "run takes all events")
        if not self.connected and not self.closing:
            raise error("failed_precondition", "call connect before receiving")
        if self.receiver == receiver:
            raise error("failed_precondition", "the next event comes after this one is handled")

    def can_take(self) -> bool:
        waits = self.receiver is None and self._event["ack"] > self._handled
        return bool(waits or self.closing or self._stopped or self.ended)

    def take(self, receiver: object) -> Event | None:
        """Reserves the event, if one waits and nobody has it."""
        if self.closing or self.ended:
            raise decode_failure(self.ended or CLOSED)
        if self.receiver is None:
            self._ack()
            if self._event["ack"] > self._handled:
                self.receiver = receiver
                return decode_event(self._event["event"])
        if self._stopped:
            raise decode_failure(self._stopped)
        return None

    def release(self, receiver: object, *, handled: bool) -> None:
        if self.receiver == receiver:
            if handled:
                self._handled = self._event["ack"]
            self.receiver = None
            self._ack()

    def _ack(self) -> None:
        if self._acked != self._handled:
            request = b'{"call":"ack","args":{"number":%d}}' % self._handled
            # It fails only if it is repeated, or after a close. The store then keeps the event.
            self._library.free(self._library.call(self._handle, request))
            self._acked = self._handled

    def end_calls(self) -> None:
        """Begins a close. The rest may wait for a handler, which must not wait for a call."""
        self.closing = True
        for number in tuple(self.calls):
            self.cancel(number)

    def close(self) -> None:
        self.ended = CLOSED
        self._library.free(self._library.close(self._handle))


def check_finished(result: object) -> None:
    """Refuses a handler that has only begun its work, because the event would be acked early."""
    if result is not None and (
        inspect.isawaitable(result)
        or inspect.isgenerator(result)
        or inspect.isasyncgen(result)
        or isinstance(result, Future)
    ):
        raise TypeError(f"the handler must finish its work, but returned a {type(result).__name__}")
