"""The asyncio client. Its loop polls the library's descriptor."""

import asyncio
import inspect
import sys
import threading
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from typing import Any, TypeVar

from ._bot import AsyncIncomingMessage, Attempt, fields_of, stopping_on_signals
from ._calls import AsyncCalls
from ._codes import AlreadyExistsError, ClosedError
from ._library import checked
from ._session import Session, check_finished
from ._values import Progress, Timeout, encode_duration, error
from .models import Event

_Self = TypeVar("_Self", bound="AsyncClient")


class AsyncClient(AsyncCalls):
    """One device of one user, in one event loop. `async with` connects and closes it."""

    def _open(self, config: dict[str, Any]) -> None:
        self._session = Session(config)
        self._loop: asyncio.AbstractEventLoop | None = None
        self._descriptor: int | None = None
        self._waiting: list[asyncio.Future[bool]] = []
        self._token_tasks: set[asyncio.Task[None]] = set()
        self._closer: asyncio.Task[None] | None = None

    async def register(
        self, *, name: str = "", exist_ok: bool = False, timeout: Timeout = None
    ) -> None:
        """Creates the account with a display name. Call it before `connect`."""
        try:
            await self._call("register", {"name": name}, timeout)
        except AlreadyExistsError:
            if not exist_ok:
                raise

    async def connect(self, *, timeout: Timeout = None) -> None:
        """Opens the store, logs in if that has no device, and connects in the background."""
        await self._call("connect", {}, timeout)
        self._session.connected = True

    async def close(self) -> None:
        """Disconnects and closes the store. In a handler, it does so when the handler ends."""
        if self._session.is_in_handler():
            self._session.stop_run()
            return
        if self._session.ended or (self._loop and self._loop.is_closed()):
            self._session.close()
            return
        loop = self._attach()
        self._session.end_calls()
        if self._session.receiver is not asyncio.current_task():
            self._closer = self._closer or loop.create_task(self._disconnect())
            await asyncio.shield(self._closer)

    async def __aenter__(self: _Self) -> _Self:
        try:
            await self.connect()
        except BaseException:
            await self.close()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        self._session.release(asyncio.current_task(), handled=False)  # a generator may hold it
        await self.close()

    @asynccontextmanager
    async def next_event(self, *, timeout: Timeout = None) -> AsyncIterator[Event]:
        """Waits for an event, and acks it when the `async with` block ends without an exception."""
        me, handled = asyncio.current_task(), False
        event = await self._take(me, timeout)
        try:
            yield event
            handled = True
        finally:
            await self._release(me, handled)

    async def receive(self, handler: Callable[[Event], object]) -> None:
        """Handles events until the client is closed, and awaits what the handler returns.

        If the handler raises or is cancelled, its event stays.
        """
        me = asyncio.current_task()
        try:
            while True:
                event, handled = await self._take(me, None), False
                try:
                    await _finish(handler(event))
                    handled = True
                finally:
                    await self._release(me, handled)
        except ClosedError:
            if not self._session.closing:
                raise

    async def run(
        self, handler: Callable[[AsyncIncomingMessage], object], *, timeout: Timeout = None
    ) -> None:
        """Runs a bot: logs in or registers, and calls the handler for other users' messages.

        Up to 16 conversations are handled at once, each in order and in another task. A handler
        that raises is called again until its message expires. So is one that takes longer than
        `timeout`, 5 minutes by default. Its task is then cancelled.
        Ctrl-C, SIGTERM and `close` make it return; any other end raises. The client is then closed.
        """

        async def handle(item: dict[str, Any]) -> None:
            attempt = Attempt(self._call, item["handle"])
            with session.attempt(item, attempt.refusals):
                await _finish(handler(AsyncIncomingMessage(**fields_of(item), _attempt=attempt)))
                await _send_unawaited(attempt)

        def start(item: dict[str, Any]) -> None:
            task = asyncio.create_task(handle(item))
            tasks.add(task)
            task.add_done_callback(tasks.discard)
            timer = task.get_loop().call_later(item["timeout"] / 1000, task.cancel)
            task.add_done_callback(lambda _: timer.cancel())

        session = self._session
        tasks: set[asyncio.Task[None]] = set()
        session.begin_run(handler, start)
        with stopping_on_signals(session.stop_run):
            try:
                await self._call("run", {"timeout": encode_duration("timeout", timeout)}, None)
            except ClosedError:
                pass  # close was called
            finally:
                session.start_handler = None
                if tasks:
                    session.warn_of_threads()
                for task in tasks:
                    task.cancel()
                await self.close()
                await asyncio.gather(*tasks, return_exceptions=True)
        if session.exit:
            raise session.exit

    async def _take(self, receiver: object, timeout: Timeout) -> Event:
        loop = self._attach()
        self._session.check_receiver(receiver)
        limit = encode_duration("timeout", timeout)
        deadline = None if limit is None else loop.time() + limit / 1000
        while (event := self._session.take(receiver)) is None:
            woken: asyncio.Future[bool] = loop.create_future()
            timer = None if deadline is None else loop.call_at(deadline, _resolve, woken, False)
            self._waiting.append(woken)
            try:
                if not await woken:
                    raise error("timeout", "no event came in time")
            finally:
                self._waiting.remove(woken)
                if timer:
                    timer.cancel()
        return event

    async def _release(self, receiver: object, handled: bool) -> None:
        self._session.release(receiver, handled=handled)
        self._wake()
        if self._session.closing:
            await self.close()

    async def _call(
        self, name: str, args: dict[str, Any], timeout: Timeout, progress: Progress | None = None
    ) -> Any:
        def deliver(item: Any) -> None:
            if "result" in item or "error" in item:
                _resolve(future, item)
            elif progress and "progress" in item and not future.done():
                try:
                    progress(item["progress"]["done"], item["progress"]["total"])
                except (Exception, asyncio.CancelledError) as failure:
                    if not future.done():
                        future.set_exception(failure)

        session, future = self._session, self._attach().create_future()
        number = next(session.ids)
        session.calls[number] = deliver
        try:
            session.start(number, name, args, timeout, progress is not None)
            answer = await future
        except BaseException:
            session.cancel(number)
            raise
        finally:
            del session.calls[number]
        return checked(answer)

    def _attach(self) -> asyncio.AbstractEventLoop:
        loop = asyncio.get_running_loop()
        if self._loop is None:
            if sys.platform != "win32":
                with suppress(NotImplementedError):
                    descriptor = self._session.immediate("descriptor")
                    loop.add_reader(descriptor, self._read)
                    self._descriptor = descriptor
            if self._descriptor is None:
                threading.Thread(
                    target=self._pump, args=[loop], name="rookery", daemon=True
                ).start()
            self._loop = loop
        elif self._loop is not loop:
            raise error("failed_precondition", "the client belongs to another event loop")
        return loop

    def _read(self) -> None:
        self._session.fetch(0)
        self._dispatch()

    def _pump(self, loop: asyncio.AbstractEventLoop) -> None:
        with suppress(RuntimeError):  # the loop is closed
            while not self._session.ended:
                self._session.fetch(-1)
                loop.call_soon_threadsafe(self._dispatch)

    def _dispatch(self) -> None:
        self._session.dispatch(self._ask_for_token)
        self._wake()
        self._session.write_log()

    def _wake(self) -> None:
        if self._waiting and self._session.can_take():
            for woken in self._waiting:
                _resolve(woken, True)

    def _ask_for_token(self, number: int) -> None:
        async def ask() -> None:
            try:
                outcome = self._session.token_source()
                if inspect.isawaitable(outcome):
                    outcome = await outcome
            except Exception as failure:
                outcome = failure
            self._session.answer_token(number, outcome)

        task = asyncio.create_task(ask())
        self._token_tasks.add(task)
        task.add_done_callback(self._token_tasks.discard)

    async def _disconnect(self) -> None:
        loop = self._attach()
        try:
            await self._call("disconnect", {}, None)
        finally:
            if self._descriptor is not None:
                loop.remove_reader(self._descriptor)
            self._session.close()
            for task in self._token_tasks:
                task.cancel()
            for deliver in self._session.calls.values():
                deliver({"error": self._session.ended})
            self._wake()


async def _finish(result: object) -> None:
    """Awaits what a handler has returned."""
    while result is not None and inspect.isawaitable(result):
        result = await result
    check_finished(result)


async def _send_unawaited(attempt: Attempt) -> None:
    """Sends the replies of a handler that cannot await them, or has forgotten to."""
    if attempt.unstarted_replies():
        await asyncio.sleep(0)  # a new task may be about to start one
    for reply in attempt.unstarted_replies():
        await reply


def _resolve(future: asyncio.Future[Any], value: object) -> None:
    if not future.done():
        future.set_result(value)
