"""What both clients need for `run`: the message of a handler, and signals."""

import inspect
import os
import signal
import threading
from collections.abc import (
    AsyncIterable,
    Callable,
    Coroutine,
    Iterable,
    Iterator,
    Mapping,
    Sequence,
)
from contextlib import contextmanager
from copy import deepcopy
from dataclasses import InitVar, dataclass, field, fields, replace
from datetime import timedelta
from typing import Any
from uuid import UUID

from ._codec import decode_message, decode_sent
from ._values import Timeout, encode_duration, error
from .errors import RookeryError
from .models import Content, Message, Push, Sent


@dataclass
class Attempt:
    """One call of a handler."""

    call: Callable[[str, dict[str, Any], Timeout], Any]
    number: int
    replies: list[Coroutine[Any, Any, Sent]] = field(default_factory=list)
    refusals: list[RookeryError] = field(default_factory=list)  # refused replies

    @contextmanager
    def sending(self) -> Iterator[None]:
        try:
            yield
        except RookeryError as refusal:
            self.refusals.append(refusal)
            raise

    def unstarted_replies(self) -> list[Coroutine[Any, Any, Sent]]:
        return [r for r in self.replies if inspect.getcoroutinestate(r) == inspect.CORO_CREATED]


@dataclass(frozen=True, kw_only=True)
class _Incoming(Message):
    # It is no field, so that pickle and asdict leave it out. A copy keeps it, and can reply.
    _attempt: InitVar[Attempt | None] = None

    def __post_init__(self, _attempt: Attempt | None) -> None:
        object.__setattr__(self, "_attempt", _attempt)

    def __copy__(self) -> "_Incoming":
        return replace(self)

    def __deepcopy__(self, memo: dict[int, Any]) -> "_Incoming":
        return replace(self, **deepcopy(_values_of(self), memo))

    def _own_attempt(self) -> Attempt:
        attempt: Attempt | None = vars(self).get("_attempt")
        if attempt is None:
            raise error("failed_precondition", "an unpickled message cannot reply; use send")
        return attempt

    def _ask(self, name: str, timeout: Timeout, **args: object) -> Any:
        attempt = self._own_attempt()
        return attempt.call(name, {"number": attempt.number} | args, timeout)


class IncomingMessage(_Incoming):
    """A message in a handler of `Client.run`."""

    def reply(
        self,
        content: str | Content | Iterable[str | None],
        *,
        reply_to: UUID | str | None = None,
        ttl: float | timedelta | None = None,
        push: Push | None = None,
        mentions: Sequence[str] = (),
        media: Sequence[str] = (),
        timeout: Timeout = None,
    ) -> Sent:
        """Sends to the message's conversation. A repeated handler does not send it twice.

        An iterable gives the pieces of a text, which is shown while it grows.
        """
        options = _options(content, reply_to, ttl, push, mentions, media)
        if isinstance(content, str) or not isinstance(content, Iterable):
            return self._finish("reply", timeout, content=content, **options)

        reply = self._ask("startReply", timeout)["result"]
        for piece in content:
            if piece:
                self._ask("addToReply", timeout, reply=reply, text=piece)
        return self._finish("finishReply", timeout, reply=reply)

    def _finish(self, name: str, timeout: Timeout, **args: object) -> Sent:
        with self._own_attempt().sending():
            return decode_sent(self._ask(name, timeout, **args)["result"])


class AsyncIncomingMessage(_Incoming):
    """A message in a handler of `AsyncClient.run`."""

    def reply(
        self,
        content: str | Content | Iterable[str | None] | AsyncIterable[str | None],
        *,
        reply_to: UUID | str | None = None,
        ttl: float | timedelta | None = None,
        push: Push | None = None,
        mentions: Sequence[str] = (),
        media: Sequence[str] = (),
        timeout: Timeout = None,
    ) -> Coroutine[Any, Any, Sent]:
        """Sends to the message's conversation. A repeated handler does not send it twice.

        An iterable gives the pieces of a text, which is shown while it grows.
        A reply that the handler does not await is sent when the handler returns.
        """
        options = _options(content, reply_to, ttl, push, mentions, media)
        replies = self._own_attempt().replies
        replies.append(self._send(content, options, timeout))
        return replies[-1]

    async def _send(self, content: object, options: dict[str, object], timeout: Timeout) -> Sent:
        if isinstance(content, str) or not isinstance(content, Iterable | AsyncIterable):
            return await self._finish("reply", timeout, content=content, **options)

        reply = (await self._ask("startReply", timeout))["result"]
        async for piece in content if isinstance(content, AsyncIterable) else _each(content):
            if piece:
                await self._ask("addToReply", timeout, reply=reply, text=piece)
        return await self._finish("finishReply", timeout, reply=reply)

    async def _finish(self, name: str, timeout: Timeout, **args: object) -> Sent:
        with self._own_attempt().sending():
            return decode_sent((await self._ask(name, timeout, **args))["result"])


async def _each(pieces: Iterable[str | None]) -> AsyncIterable[str | None]:
    for piece in pieces:
        yield piece


def _options(
    content: object, reply_to: object, ttl: object, push: object, mentions: object, media: object
) -> dict[str, object]:
    if isinstance(content, Mapping):
        raise error("invalid_argument", "reply: a mapping is no content; send a text or a Content")
    options = {
        "replyTo": reply_to,
        "ttl": encode_duration("ttl", ttl),
        "push": push,
        "mentions": mentions or None,
        "media": media or None,
    }
    is_stream = isinstance(content, Iterable | AsyncIterable) and not isinstance(content, str)
    if is_stream and any(options.values()):
        raise error("invalid_argument", "reply: a streamed reply takes no option but timeout")
    return options


def fields_of(item: dict[str, Any]) -> dict[str, Any]:
    """Returns the fields of the incoming message for one of the library's `handle` items."""
    return _values_of(decode_message(item["message"]))


def _values_of(message: Message) -> dict[str, Any]:
    return {f.name: getattr(message, f.name) for f in fields(message)}


_stops: list[Callable[[], None]] = []  # of the bots in the main thread
_replaced: dict[int, Any] = {}  # the earlier handler of each signal
_forking = threading.local()  # the signal mask of a thread that forks


@contextmanager
def stopping_on_signals(stop: Callable[[], None]) -> Iterator[None]:
    """Calls `stop` at Ctrl-C and SIGTERM, unless the application handles or ignores them."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    _stops.append(stop)
    try:
        for number in (signal.SIGINT, signal.SIGTERM):
            if _is_default(signal.getsignal(number)):
                _replaced[number] = signal.signal(number, _stop_all)
        yield
    finally:
        _stops.remove(stop)
        if not _stops:
            _restore_signals()


def _is_default(handler: object) -> bool:
    of_asyncio_run = getattr(getattr(handler, "func", None), "__module__", "") == "asyncio.runners"
    return of_asyncio_run or handler in (signal.SIG_DFL, signal.default_int_handler)


def _stop_all(*_: object) -> None:
    _restore_signals()  # a second signal has its usual effect
    for stop in _stops:
        stop()


def _restore_signals() -> None:
    while _replaced:
        number, handler = _replaced.popitem()
        if signal.getsignal(number) is _stop_all:
            signal.signal(number, handler)


def _block_signals() -> None:
    """A new child would lose a signal that came before it has its usual handlers again."""
    _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, tuple(_replaced))


def _unblock_signals() -> None:
    signal.pthread_sigmask(signal.SIG_SETMASK, _forking.mask)


def _enter_child() -> None:
    _restore_signals()
    _unblock_signals()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(
        before=_block_signals, after_in_parent=_unblock_signals, after_in_child=_enter_child
    )
