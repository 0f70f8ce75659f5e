"""One node for the tests of clients, and new users on it."""

import atexit
import faulthandler
import functools
import tempfile
import unittest
import uuid
from contextlib import ExitStack
from pathlib import Path

from backend import PATIENCE, node, reserved_port

import rookery
from rookery.server import ServerClient


@functools.cache
def shared_node():
    stack = ExitStack()
    atexit.register(stack.close)
    return stack.enter_context(node("--rate-login", "1000/1000"))


def take(client, kind=rookery.Message, condition=bool):
    while True:
        with client.next_event(timeout=PATIENCE) as event:
            if isinstance(event, kind) and condition(event):
                return event


class ClientTest(unittest.TestCase):
    """Alice is connected. Bob has a device, which each test opens in its own way."""

    def setUp(self):
        stack = ExitStack()
        self.addCleanup(stack.close)
        faulthandler.dump_traceback_later(3 * PATIENCE, exit=True)
        stack.callback(faulthandler.cancel_dump_traceback_later)
        self.enter = stack.enter_context
        self.url, key = shared_node()
        self.server = self.enter(ServerClient(self.url, key))
        self.folder = Path(self.enter(tempfile.TemporaryDirectory()))
        self.offline = f"http://127.0.0.1:{self.enter(reserved_port())}"
        self.alice_id, self.bob_id = uuid.uuid4().hex, uuid.uuid4().hex
        alice = rookery.Client(self.url, user=self.alice_id, password="correct horse")
        alice.register()
        self.alice = self.enter(alice)
        bob = rookery.Client(**self.options(password="correct horse"))
        bob.register()
        bob.connect()
        bob.close()

    def options(self, **changes):
        return {"url": self.url, "user": self.bob_id, "store": self.folder / "bob"} | changes

    def tell_bob(self, *contents):
        for content in contents:
            self.alice.send(self.bob_id, content)
