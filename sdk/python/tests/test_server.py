"""Uses the server API's clients against a real node, and through proxies that fail."""

import asyncio
import json
import socket
import subprocess
import sys
import tempfile
import threading
import unittest
from contextlib import ExitStack, contextmanager
from datetime import datetime, timezone
from pathlib import Path
from unittest import mock

from backend import ENV, PATIENCE, example, http, node, serving

from rookery.server import AsyncServerClient, Conversation, ServerClient, ServerError


class ServerTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        stack = ExitStack()
        cls.addClassCleanup(stack.close)
        cls.url, cls.key = stack.enter_context(node("--history", "24h"))
        cls.server = stack.enter_context(ServerClient(cls.url, cls.key))
        for user in ("alice", "bob", "+49"):
            cls.server.put_user(user)

    def fails(self, code, call, *args, **kwargs):
        with self.assertRaises(ServerError) as raised:
            call(*args, **kwargs)
        self.assertEqual(raised.exception.code, code, raised.exception)
        return raised.exception

    @contextmanager
    def client_of(self, answer, **options):
        with serving(answer) as url, ServerClient(url, self.key, **options) as client:
            yield client

    def lossy(self, **options):
        """Return a client whose first successful answer is lost."""
        lost = threading.Event()

        def forward(request, body):
            answer = http(request.command, self.url + request.path, body, **request.headers)
            return answer if lost.is_set() or answer[0] >= 300 else lost.set()

        return self.client_of(forward, **options)

    def test_the_manuals_example_runs_twice_without_the_c_library(self):
        program = "import ctypes; ctypes.CDLL.__init__ = None\n"
        program += example("docs/developers/backend.md")
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "api.key").write_text(self.key + "\n")
            env = ENV | {"ROOKERY_URL": self.url}
            for want in (b"1 False\n", b"1 True\n"):
                got = subprocess.check_output([sys.executable, "-c", program], cwd=folder, env=env)
                self.assertEqual(got, want)

    def test_values_come_back_exactly(self):
        key, data = "user:a/../ü?#%2F {key}", {"snake_case": 2**64, "camelCase": [None]}
        group = self.server.put_group_key(key, owner="alice", members=["bob"], data=data).group
        found = self.server.get_group_key(key)
        self.assertEqual((found.key, found.data), (key, data))
        to = Conversation(group=group)
        sent = self.server.send(from_="alice", to=to, payload=b"\0\xff", idempotency_key="注文")
        (frame,) = self.server.group_history(group, after=sent.order - 1).messages
        self.assertEqual((frame.deliver.time, frame.deliver.payload), (sent.time, b"\0\xff"))
        self.assertEqual(sent.to_json()["time"], str(sent.time))
        self.server.remove_member(group, "bob", ban=True)
        self.assertEqual(self.server.list_group_bans(group).users, ["bob"])

    def test_files(self):
        file = bytes(range(256)) * 1000
        media = self.server.upload_media(file, user="+49", name="a b+c", content_type="text/csv")
        self.assertEqual(
            (media.size, media.name, media.content_type), (256000, "a b+c", "text/csv")
        )
        self.assertGreater(media.expires_at, datetime.now(timezone.utc))
        self.assertEqual(self.server.download_media(media.id), file)
        self.assertEqual(self.server.export_user("+49")[:2], b"PK")
        large = bytes(17 << 20)
        self.fails("payload_too_large", self.server.upload_media, large, user="bob", type="image")

    def test_an_id_never_names_another_user_or_another_call(self):
        self.assertIn("no such user", str(self.fails("not_found", self.server.get_user, "..")))
        for user in ("user:alice", "alice/ban", "bob/../alice", "", " 49", "bob\n", None):
            with self.subTest(user):
                self.fails("invalid_argument", self.server.link_device, user)
                self.fails("invalid_argument", self.server.add_contact, "bob", user)
                self.fails("invalid_argument", self.server.read_history, "bob", user)
                self.fails("invalid_argument", self.server.list_groups, user=user)
        self.fails("invalid_argument", self.server.revoke_group_invite, "g_a", "..")

    def test_a_number_as_an_id_is_refused_for_its_type(self):
        error = self.fails("invalid_argument", self.server.put_user, 42)
        self.assertIn("must be a str, not int", str(error))

    def test_a_lost_answer_makes_no_second_message_and_no_second_device(self):
        message = {"from_": "alice", "to": Conversation(user="bob"), "payload": "once"}
        with self.lossy() as client:
            self.assertTrue(client.send(**message).duplicate)
        with self.lossy(retries=0) as client:
            key = self.fails("network", client.send, **message).idempotency_key
        self.assertEqual(self.server.send(**message, idempotency_key=key).order, 2)
        with self.lossy() as client:
            error = self.fails("network", client.link_device, "bob")
        self.assertEqual((error.reason, error.retryable), ("outcome_unknown", False))
        self.assertEqual(len(self.server.get_user("bob").devices), 1)

    def test_an_unknown_outcome_is_reported_even_if_the_last_attempt_was_refused(self):
        statuses = [502, 429]
        with self.client_of(lambda *_: (statuses.pop(0), b""), retries=1) as client:
            error = self.fails("rate_limited", client.ban, "bob")
        self.assertEqual(error.reason, "outcome_unknown")

    def test_a_redirect_or_another_servers_page_is_an_error(self):
        answers = [(307, b""), (200, b"<html>"), (200, b"{}")]
        with self.client_of(lambda *_: answers.pop(0)) as client:
            self.assertIn("redirect", str(self.fails("protocol", client.ban, "bob")))
            self.fails("protocol", client.ban, "bob")
            self.fails("protocol", client.put_user, "bob")

    def test_keys_and_tokens_are_not_printed(self):
        device = self.server.link_device("+49")
        error = self.fails("invalid_argument", ServerClient, self.url, self.key + "\nx")
        for secret in (self.key, device.token, device.refresh_token):
            self.assertNotIn(secret, repr([self.server, vars(self.server), device, error]))
        self.assertIn(f'"refreshToken": "{device.refresh_token}"', json.dumps(device.to_json()))

    def test_a_connection_is_reused_until_it_ends_or_the_process_forks(self):
        sockets = []

        def answer(request, _):
            sockets.append(request.connection)
            return 204, b""

        with self.client_of(answer, retries=0) as client:
            client.ban("bob")
            client.ban("bob")
            sockets[0].shutdown(socket.SHUT_RDWR)
            client.ban("bob")
            with mock.patch("os.getpid", return_value=0):
                client.ban("bob")
        self.assertEqual([sockets.index(s) for s in sockets], [0, 0, 2, 3])
        self.fails("closed", client.ban, "bob")

    def test_concurrent_calls_get_their_own_answers(self):
        users = [f"user{i}" for i in range(50)]

        async def main():
            async with AsyncServerClient(self.url, self.key) as client:
                return await asyncio.gather(*map(client.put_user, users))

        self.assertEqual([result.user for result in asyncio.run(main())], users)

    def test_cancelling_or_a_timeout_ends_a_request(self):
        arrived, ended = threading.Semaphore(0), threading.Event()

        def wait_for_the_end(request, _):
            arrived.release()
            request.rfile.read()
            ended.set()

        async def main(url):
            async with AsyncServerClient(url, self.key, timeout=2 * PATIENCE) as client:
                call = asyncio.create_task(client.ban("bob"))
                await asyncio.to_thread(arrived.acquire, timeout=PATIENCE)
                call.cancel()
                self.assertTrue(await asyncio.to_thread(ended.wait, PATIENCE))

        with serving(wait_for_the_end) as url:
            asyncio.run(main(url))
        with self.client_of(wait_for_the_end, timeout=0.02, retries=0) as client:
            self.assertIn("timed out", str(self.fails("network", client.ban, "bob")))
