"""The asyncio client loses nothing to cancellation or closing, and keeps the order of sends."""

import asyncio
import unittest
from unittest import mock

from backend import PATIENCE
from clients import ClientTest
from clients import take as take_blocking

import rookery


async def take(client, kind=rookery.Message):
    while True:
        async with client.next_event(timeout=PATIENCE) as event:
            if isinstance(event, kind):
                return event


class AsyncioTest(ClientTest, unittest.IsolatedAsyncioTestCase):
    async def bob(self, **changes):
        asyncio.get_running_loop().slow_callback_duration = PATIENCE  # Alice blocks the loop
        client = rookery.AsyncClient(**self.options(**changes))
        self.addAsyncCleanup(client.close)
        await client.connect()
        return client

    async def test_a_cancelled_handler_leaves_its_event_to_the_next(self):
        async def stall(event):
            if isinstance(event, rookery.Message):
                entered.set()
                await asyncio.Future()

        self.tell_bob("one", "two")
        bob, entered = await self.bob(), asyncio.Event()
        first = asyncio.create_task(bob.receive(stall))
        await entered.wait()
        second = asyncio.create_task(take(bob))
        with self.assertRaises(rookery.CallTimeoutError):
            async with bob.next_event(timeout=0.01):
                pass
        first.cancel()
        self.assertEqual((await second).text, "one")

    async def test_a_handler_may_close(self):
        self.tell_bob("quit", "later")
        bob = await self.bob()
        await bob.receive(lambda event: isinstance(event, rookery.Message) and bob.close())
        self.assertEqual((await take(await self.bob())).text, "later")

    async def test_sends_keep_their_order(self):
        bob, texts = await self.bob(), [str(i) for i in range(50)]
        await asyncio.gather(*(bob.send(self.alice_id, text) for text in texts))
        self.assertEqual([take_blocking(self.alice).text for _ in texts], texts)

    async def test_a_cancel_that_crosses_the_answer_still_settles(self):
        bob = await self.bob()
        sending = asyncio.create_task(bob.send(self.alice_id, "hello"))
        await asyncio.sleep(0)
        message = take_blocking(self.alice)
        sending.cancel()
        self.assertEqual((await take(bob, rookery.Settled)).sent.id, message.id)

    async def test_closing_ends_all_waits(self):
        bob = await self.bob(url=self.offline)
        calls = bob.send(self.alice_id, "hello"), bob.receive(id), bob.close(), bob.close()
        error, *others = await asyncio.gather(*calls, return_exceptions=True)
        self.assertEqual((type(error), others), (rookery.ClosedError, [None] * 3))
        self.assertEqual((await take(await self.bob(), rookery.Settled)).id, error.queued_id)

    async def test_a_loop_that_cannot_poll_gets_a_thread(self):
        loop = asyncio.get_running_loop()
        with mock.patch.object(loop, "add_reader", side_effect=NotImplementedError):
            bob = await self.bob()
        self.tell_bob("hello")
        self.assertEqual((await take(bob)).text, "hello")

    async def test_another_loop_is_refused(self):
        bob = await self.bob()
        with self.assertRaisesRegex(rookery.FailedPreconditionError, "another event loop"):
            await asyncio.to_thread(asyncio.run, bob.status())

    async def test_callbacks(self):
        source = mock.AsyncMock(side_effect=[OSError(), self.server.link_device(self.bob_id).token])
        bob = await self.bob(store="", token_source=source, backoff=0.01)
        await take(bob, rookery.Drained)
        content, progress = await bob.upload(data=b"file", plain=True), mock.Mock()
        self.assertEqual(await bob.read_media(content.media, progress=progress), b"file")
        progress.assert_called_with(4, 4)
        with self.assertRaises(ZeroDivisionError):
            await bob.read_media(content.media, progress=lambda *_: 1 / 0)
