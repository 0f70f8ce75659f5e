"""The blocking client loses nothing to exceptions, signals, threads or closing."""

import json
import os
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from backend import PATIENCE, until
from clients import ClientTest, take

import rookery


class BlockingTest(ClientTest):
    def bob(self, **changes):
        return self.enter(rookery.Client(**self.options(**changes)))

    def interrupt(self, when, handler=signal.default_int_handler):
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, handler))
        self.enter(ThreadPoolExecutor()).submit(
            lambda: until("the moment", when) and os.kill(os.getpid(), signal.SIGINT)
        )

    def test_only_a_handled_event_is_acked(self):
        self.tell_bob("one", "two")
        bob = self.bob()
        self.assertRaises(ZeroDivisionError, take, bob, condition=lambda _: 1 / 0)
        self.assertEqual(take(bob).text, "one")
        self.assertRaises(ZeroDivisionError, take, bob, condition=lambda _: 1 / 0)
        pool = self.enter(ThreadPoolExecutor())
        with self.assertRaisesRegex(TypeError, "must finish"):
            bob.receive(lambda event: pool.submit(str, event))
        with self.assertRaises(rookery.FailedPreconditionError), bob.next_event():
            take(bob)
        bob.close()
        self.assertEqual(take(self.bob()).text, "two")

    def test_a_handler_may_close(self):
        self.tell_bob("quit", "later")
        bob = self.bob()
        bob.receive(lambda event: isinstance(event, rookery.Message) and bob.close())
        self.assertRaises(rookery.ClosedError, bob.status)
        bob = self.bob()
        self.assertRaises(ZeroDivisionError, take, bob, condition=lambda _: bob.close() or 1 / 0)
        self.assertEqual(take(self.bob()).text, "later")

    def test_threads_share_a_client(self):
        def send(thread):
            return [bob.send(self.alice_id, f"{thread} {i}") for i in range(15)]

        def collect(event):
            if isinstance(event, rookery.Message):
                self.alice.status()
                got.append(event.id)

        bob, got = self.bob(), []
        with ThreadPoolExecutor(8) as pool, self.alice:
            receivers = [pool.submit(self.alice.receive, collect) for _ in range(3)]
            sent = [s for batch in pool.map(send, range(5)) for s in batch]
            until("all messages", lambda: len(got) >= len(sent))
        self.assertEqual(got, [s.id for s in sorted(sent, key=lambda s: s.order)])
        self.assertEqual([r.result() for r in receivers], [None] * 3)

    def test_a_send_outlives_ctrl_c_and_its_timeout(self):
        bob = self.bob(url=self.offline)
        self.interrupt(bob.unsent)
        self.assertRaises(KeyboardInterrupt, bob.send, self.alice_id, "one")
        with self.assertRaises(rookery.CallTimeoutError) as raised:
            bob.send(self.alice_id, "two", timeout=0)
        bob.close()
        bob = self.bob()
        ids = [take(self.alice).id for _ in range(2)]
        self.assertEqual([take(bob, rookery.Settled).sent.id for _ in ids], ids)
        self.assertEqual(raised.exception.queued_id, ids[1])

    def test_ctrl_c_does_not_drop_what_the_library_is_returning(self):
        def send_later():
            os.kill(os.getpid(), signal.SIGINT)
            self.tell_bob("kept")

        bob = self.bob()
        take(bob, rookery.Drained)
        self.addCleanup(signal.signal, signal.SIGINT, signal.getsignal(signal.SIGINT))
        signal.signal(signal.SIGINT, signal.default_int_handler)
        timer = threading.Timer(0.1, send_later)
        with mock.patch("rookery._blocking._SLICE", PATIENCE), self.assertRaises(KeyboardInterrupt):
            timer.start()
            bob.receive(id)
        timer.join()
        self.assertEqual(take(bob).text, "kept")

    def test_a_signal_may_close_while_a_handler_sends(self):
        bob = self.bob(url=self.offline)
        self.interrupt(bob.unsent, lambda *_: bob.close())
        with self.assertRaises(rookery.ClosedError) as raised, bob.next_event():
            bob.send(self.alice_id, "hello", timeout=PATIENCE)
        self.bob()
        self.assertEqual(take(self.alice).id, raised.exception.queued_id)

    def test_tokens_are_fetched_while_the_program_is_idle(self):
        token = self.server.link_device(self.bob_id).token
        source = mock.Mock(side_effect=[OSError(), "expired", token + "\r\n"])
        bob = self.bob(store="", token_source=source, backoff=0.01)
        until("three requests", lambda: source.call_count == 3)
        self.assertEqual(bob.send(self.alice_id, "hello", timeout=PATIENCE).id, take(self.alice).id)
        with self.assertRaises(rookery.UnauthenticatedError):
            take(self.bob(store="", token_source=lambda: None))

    def test_credentials_are_asked_for_only_without_a_stored_device(self):
        linked = json.dumps(self.server.link_device(self.bob_id).to_json())
        source = mock.Mock(return_value=linked)
        for _ in range(2):
            options = self.options(store=self.folder / "linked", credentials=source)
            with rookery.Client(**options) as bob:
                take(bob, rookery.Drained)
        self.assertEqual(source.call_count, 1)

    def test_a_receiver_learns_why_nothing_comes(self):
        bob = rookery.Client(**self.options())
        self.assertRaisesRegex(rookery.FailedPreconditionError, "connect", take, bob)
        take(self.enter(bob), rookery.Drained)
        with self.assertRaises(rookery.CallTimeoutError):
            while True:
                with bob.next_event(timeout=0.01):
                    pass
        self.bob(store="", password="correct horse").unlink(bob.status().me.device)
        self.assertRaises(rookery.UnlinkedError, take, bob)
