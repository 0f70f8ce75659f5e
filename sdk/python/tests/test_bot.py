"""A bot answers once, says what has failed, and ends cleanly."""

import asyncio
import copy
import multiprocessing
import os
import pickle
import signal
import sys
import threading
from dataclasses import asdict, fields, replace

from backend import PATIENCE
from clients import ClientTest, take

import rookery


class BotTest(ClientTest):
    def test_a_failing_handler_is_logged_and_replies_once(self):
        def handle(message):
            if message.text == "quit":
                return bob.close()
            duplicates.append(message.reply(iter(["an", None, "swer"])).duplicate)
            if len(duplicates) < 3:
                raise ValueError("on purpose")
            return None

        self.tell_bob("secret", "quit", "later")
        bob, duplicates = rookery.Client(**self.options()), []
        with self.assertLogs("rookery", "WARNING") as log:
            bob.run(handle)
        self.assertEqual(duplicates, [False, True, True])
        self.assertEqual(take(self.alice).text, "answer")
        self.assertRegex("".join(log.output), "(?s)ValueError: on purpose.*will be retried")
        self.assertEqual("".join(log.output).count("dropped as a duplicate"), len(duplicates) - 1)
        self.assertNotIn("secret", "".join(log.output))
        self.assertEqual(take(self.enter(rookery.Client(**self.options()))).text, "later")

    def test_a_thread_that_exceeds_the_timeout_cannot_reply(self):
        def handle(message):
            messages.append(message)
            if len(messages) == 1:
                return released.wait(PATIENCE)
            self.assertRaises(rookery.FailedPreconditionError, messages[0].reply, "late")
            return bob.close()

        self.tell_bob("hang")
        bob, messages, released = rookery.Client(**self.options()), [], threading.Event()
        self.addCleanup(released.set)
        with self.assertLogs("rookery", "WARNING") as log:
            bob.run(handle, timeout=2)
        self.assertIn("timeout of 2s", "".join(log.output))

    def test_sigterm_ends_an_async_bot_and_keeps_the_unfinished_message(self):
        async def pieces():
            yield "an"
            yield "swer"

        async def handle(message):
            await message.reply(rookery.ReactionContent("+"))
            await message.reply(pieces())
            os.kill(os.getpid(), signal.SIGTERM)
            await asyncio.Event().wait()

        self.tell_bob("hello")
        with self.assertLogs("rookery", "WARNING") as log:
            asyncio.run(rookery.AsyncClient(**self.options()).run(handle))
        self.assertIn("keeps the process alive", "".join(log.output))
        self.assertEqual(signal.getsignal(signal.SIGTERM), signal.SIG_DFL)
        reaction, answer = take(self.alice), take(self.alice)
        again = take(self.enter(rookery.Client(**self.options())))
        self.assertEqual((reaction.reply_to, answer.text), (again.id, "answer"))

    def test_an_exit_in_a_handler_acks_only_with_the_status_0(self):
        self.tell_bob("first", "second")
        with self.assertRaisesRegex(SystemExit, "first"):
            rookery.Client(**self.options()).run(lambda message: sys.exit(message.text))
        with self.assertRaisesRegex(SystemExit, "0"):
            asyncio.run(rookery.AsyncClient(**self.options()).run(lambda _: sys.exit(0)))
        self.assertEqual(take(self.enter(rookery.Client(**self.options()))).text, "second")

    def test_sigterm_ends_a_child_of_a_handler(self):
        def handle(_):
            child = multiprocessing.get_context("fork").Process(target=threading.Event().wait)
            child.start()
            child.terminate()
            child.join(PATIENCE)
            statuses.append(child.exitcode)
            child.kill()
            bob.close()

        self.tell_bob("fork")
        bob, statuses = rookery.Client(**self.options()), []
        bob.run(handle)
        self.assertEqual(statuses, [-signal.SIGTERM])

    def test_a_reply_is_no_mapping_and_is_logged_as_a_duplicate(self):
        def handle(message):
            try:
                message.reply({"answer": 42})
            except rookery.InvalidArgumentError as refusal:
                if not message.reply(str(refusal)).duplicate:
                    raise
            bob.close()

        self.tell_bob("question")
        bob = rookery.Client(**self.options())
        with self.assertLogs("rookery", "WARNING") as log:
            bob.run(handle)
        self.assertIn("mapping", take(self.alice).text)
        self.assertIn("dropped as a duplicate", "".join(log.output))

    def test_any_other_end_is_an_error(self):
        wrong = rookery.Client(**self.options(store="", password="wrong horse"))
        self.assertRaises(rookery.UnauthenticatedError, wrong.run, print)
        self.assertRaises(rookery.ClosedError, wrong.run, print)

        self.tell_bob("hello")
        bob, released = self.enter(rookery.Client(**self.options())), threading.Event()
        self.addCleanup(released.set)
        with self.assertLogs("rookery", "ERROR"), self.assertRaises(rookery.UnlinkedError):
            bob.run(lambda _: self.server.delete_user(self.bob_id) or released.wait(PATIENCE))

    def test_a_message_can_be_pickled_copied_and_made_a_dict(self):
        def handle(message):
            try:
                seen.extend([message, pickle.loads(pickle.dumps(message)), asdict(message)])
                for twin in (copy.copy(message), copy.deepcopy(message), replace(message)):
                    twin.reply(twin.text)
            finally:
                bob.close()

        self.tell_bob("hello")
        bob, seen = rookery.Client(**self.options()), []
        bob.run(handle)
        message, unpickled, as_dict = seen
        self.assertEqual(unpickled, message)
        self.assertRaises(rookery.FailedPreconditionError, unpickled.reply, "late")
        self.assertEqual(list(as_dict), [f.name for f in fields(rookery.Message)])
        self.assertEqual([take(self.alice).text for _ in range(3)], ["hello"] * 3)

    def test_a_plain_handler_of_an_async_bot_answers(self):
        def handle(message):
            if message.text == "quit":
                return bob.close()
            message.reply("first")
            message.reply(["sec", "ond"])
            return None

        self.tell_bob("hello", "quit")
        bob = rookery.AsyncClient(**self.options())
        asyncio.run(bob.run(handle))
        self.assertEqual([take(self.alice).text for _ in range(2)], ["first", "second"])
