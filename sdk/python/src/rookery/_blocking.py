"""The blocking client.

One of the threads that wait reads the library's items, and wakes those of the others whose item
has come. A program with one thread therefore never waits for a second one.
"""

import inspect
import math
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from queue import Empty, SimpleQueue
from typing import Any, TypeVar

from ._bot import Attempt, IncomingMessage, fields_of, stopping_on_signals
from ._calls import Calls
from ._codes import AlreadyExistsError, ClosedError
from ._library import checked
from ._session import Session, check_finished
from ._values import Progress, Timeout, encode_duration, error
from .models import Event

_Self = TypeVar("_Self", bound="Client")
_SLICE = 0.1  # Python handles signals only between two waits in the library.


class Client(Calls):
    """One device of one user. Any thread may use it, and `with` connects and closes it."""

    def _open(self, config: dict[str, Any]) -> None:
        self._session = Session(config)
        self._lock = threading.RLock()  # a signal's handler may use the client
        self._reader: int | None = None
        self._runner: int | None = None  # the thread in `run`
        self._waiting: dict[SimpleQueue[None], Callable[[], object]] = {}
        if self._session.token_source:
            threading.Thread(target=self._read_while_idle, name="rookery", daemon=True).start()

    def register(self, *, name: str = "", exist_ok: bool = False, timeout: Timeout = None) -> None:
        """Creates the account with a display name. Call it before `connect`."""
        try:
            self._call("register", {"name": name}, timeout)
        except AlreadyExistsError:
            if not exist_ok:
                raise

    def connect(self, *, timeout: Timeout = None) -> None:
        """Opens the store, logs in if that has no device, and connects in the background."""
        self._call("connect", {}, timeout)
        self._session.connected = True

    def close(self) -> None:
        """Disconnects and closes the store. In a handler, it does so when the handler ends."""
        session = self._session
        if session.is_in_handler() or self._runner == threading.get_ident():
            session.stop_run()
            return
        session.end_calls()
        if session.receiver != threading.get_ident():
            try:
                with suppress(ClosedError):
                    self._call("disconnect", {}, None)
            finally:
                session.close()

    def __enter__(self: _Self) -> _Self:
        try:
            self.connect()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        with self._lock:  # Ctrl-C can skip the end of a block
            self._session.release(threading.get_ident(), handled=False)
        self.close()

    @contextmanager
    def next_event(self, *, timeout: Timeout = None) -> Iterator[Event]:
        """Waits for an event, and acks it when the `with` block ends without an exception."""
        session, me = self._session, threading.get_ident()
        session.check_receiver(me)
        limit = encode_duration("timeout", timeout)
        deadline = math.inf if limit is None else time.monotonic() + limit / 1000
        event, handled = None, False
        try:
            while True:
                with self._lock:
                    event = session.take(me)
                if event is not None:
                    break
                if not self._wait(session.can_take, deadline):
                    raise error("timeout", "no event came in time")
            yield event
            handled = True
        finally:
            with self._lock:
                session.release(me, handled=handled)
                self._wake()
            if session.closing and event is not None:
                self.close()

    def receive(self, handler: Callable[[Event], object]) -> None:
        """Handles events until the client is closed. If the handler raises, its event stays."""
        try:
            while True:
                with self.next_event() as event:
                    check_finished(handler(event))
        except ClosedError:
            if not (self._session.closing or self._session.ended):
                raise

    def run(self, handler: Callable[[IncomingMessage], object], *, timeout: Timeout = None) -> None:
        """Runs a bot: logs in or registers, and calls the handler for other users' messages.

        Up to 16 conversations are handled at once, each in order and in another thread. A handler
        that raises is called again until its message expires. So is one that takes longer than
        `timeout`, 5 minutes by default. Its thread then goes on, but cannot reply.
        Ctrl-C, SIGTERM and `close` make it return; any other end raises. The client is then closed.
        """

        def handle(item: dict[str, Any]) -> None:
            attempt = Attempt(self._call, item["handle"])
            with session.attempt(item, attempt.refusals):
                check_finished(handler(IncomingMessage(**fields_of(item), _attempt=attempt)))

        def start(item: dict[str, Any]) -> None:
            threading.Thread(target=handle, args=[item], name="rookery-bot", daemon=True).start()

        if inspect.iscoroutinefunction(handler):
            raise error("invalid_argument", "handler: an async function needs an AsyncClient")
        session = self._session
        session.begin_run(handler, start)
        with stopping_on_signals(session.stop_run):
            try:
                self._runner = threading.get_ident()
                self._call("run", {"timeout": encode_duration("timeout", timeout)}, None)
            except ClosedError:
                pass  # close was called
            finally:
                self._runner = session.start_handler = None
                self.close()
        if session.exit:
            raise session.exit

    def _call(
        self, name: str, args: dict[str, Any], timeout: Timeout, progress: Progress | None = None
    ) -> Any:
        session = self._session
        number = next(session.ids)
        answer: dict[str, Any] = {}
        try:
            session.calls[number] = answer.update
            session.start(number, name, args, timeout, progress is not None)
            done = False
            while not done:
                self._wait(lambda: len(answer) > 1 or session.ended, math.inf)  # more than the id
                if session.ended and "result" not in answer:
                    answer.setdefault("error", session.ended)
                done = "result" in answer or "error" in answer
                if progress and (step := answer.pop("progress", None)):
                    progress(step["done"], step["total"])
        except BaseException:
            session.cancel(number)
            raise
        finally:
            session.calls.pop(number, None)
        return checked(answer)

    def _wait(self, ready: Callable[[], object], deadline: float) -> bool:
        me, left = threading.get_ident(), _SLICE
        bell: SimpleQueue[None] = SimpleQueue()
        try:
            while True:
                with self._lock:
                    self._waiting.pop(bell, None)
                    self._session.dispatch(self._ask_for_token)
                    if (found := ready()) or not left:
                        return bool(found)
                    if reading := self._reader in (None, me):
                        self._reader = me
                    self._wake()
                    if not reading:
                        self._waiting[bell] = ready
                self._session.write_log()
                left = max(0, min(_SLICE, deadline - time.monotonic()))
                if reading:
                    self._session.fetch(math.ceil(left * 1000))
                else:
                    with suppress(Empty):
                        bell.get(timeout=left)
        finally:
            if self._reader == me:
                self._reader = None
            with self._lock:
                self._waiting.pop(bell, None)
                self._wake()
            self._session.write_log()

    def _wake(self) -> None:
        """Wakes the threads that can go on, and one to read if none does. Hold the lock."""
        vacant = self._reader is None
        for bell, ready in tuple(self._waiting.items()):
            if vacant or ready():
                vacant = False
                self._waiting.pop(bell, None)
                bell.put(None)

    def _read_while_idle(self) -> None:
        while not self._session.ended:
            self._wait(lambda: False, 0)
            time.sleep(_SLICE)

    def _ask_for_token(self, number: int) -> None:
        def ask() -> None:
            try:
                outcome = self._session.token_source()
            except Exception as failure:
                outcome = failure
            self._session.answer_token(number, outcome)

        threading.Thread(target=ask, name="rookery-token", daemon=True).start()
