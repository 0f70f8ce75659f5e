"""One handle of the library: all that the two clients share, except how they wait."""

import inspect
import itertools
import weakref
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from typing import Any

from . import _library
from ._codec import decode_event, decode_failure
from ._values import Timeout, encode_duration, error
from .errors import RookeryError
from .models import Event

CLOSED = {"code": "closed", "message": "the client is closed"}


class Session:
    """The client serializes `dispatch`, `take` and `release`.

    A KeyboardInterrupt may end any method halfway, so each step can be repeated.
    """

    def __init__(self, config: dict[str, Any]) -> None:
        self.token_source: Any = config["tokenSource"] or config["issuerToken"]
        if self.token_source and not callable(self.token_source):
            raise error("invalid_argument", "token_source and issuer_token must be functions")
        config |= {key: bool(config[key]) for key in ("tokenSource", "issuerToken")}
        self._library = library = _library.load()
        self._handle = handle = library.result(library.open(_library.encode("options", config)))
        self._close = weakref.finalize(self, lambda: library.free(library.close(handle)))
        self._fetched: deque[Any] = deque()

        self.ids = itertools.count(1)
        self.calls: dict[int, Callable[[Any], None]] = {}  # each takes its progress and its answer
        self.connected = False
        self.closing = False
        self.ended: Any = None  # the failure after which no item comes

        self.receiver: object = None  # the thread or task that handles the event
        self._event: Any = {"ack": 0}
        self._handled = self._acked = 0
        self._stopped: Any = None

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
                elif "token" in item:
                    ask_for_token(item["token"])
                elif "stopped" in item:
                    self._stopped = item["stopped"]
            if fetched and fetched[0] is text:  # unless a signal's handler has dispatched it
                self._library.free(fetched.popleft())

    def check_receiver(self, receiver: object) -> None:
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
        self._close()


def check_finished(result: object) -> None:
    """Refuses a handler that has only begun its work, because the event would be acked early."""
    if result is not None and (
        inspect.isawaitable(result)
        or inspect.isgenerator(result)
        or inspect.isasyncgen(result)
        or isinstance(result, Future)
    ):
        raise TypeError(f"the handler must finish its work, but returned a {type(result).__name__}")
