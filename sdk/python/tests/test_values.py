"""Values cross the library unchanged, and bad ones get an error that names the cause."""

import json
import math
import sys
import unittest
from datetime import datetime, timedelta, timezone
from unittest import mock

from clients import ClientTest, take

import rookery
from rookery import _codec, _library


class ValuesTest(ClientTest):
    def test_values_come_back_exactly(self):
        path, progress = self.folder / "résumé.bin", mock.Mock()
        path.write_bytes(bytes(range(256)))
        file = self.alice.upload(path=path, kind=rookery.Kind.DOCUMENT, progress=progress)
        self.assertEqual(*progress.call_args.args)
        self.assertNotIn(repr(file.media.key), repr(file))
        contents = [
            file,
            rookery.TextContent('\0"\\\n🐦'),
            rookery.LocationContent(0, -1.5, name="here"),
            rookery.ContactContent(name="Carol", phones=["+49"]),
            rookery.CustomContent("order", data={"snake_case": [None, 1.5]}),
        ]
        self.tell_bob(*contents)
        with rookery.Client(**self.options()) as bob:
            self.assertEqual([take(bob).content for _ in contents], contents)
            self.assertEqual(bob.read_media(file.media), path.read_bytes())
            group = bob.create_group("Birds", members={self.alice_id}).group
            self.assertEqual((group.role, group.member_count), (rookery.Role.OWNER, 2))
            invite = bob.create_invite(group.id, ttl=timedelta(hours=2))
            self.assertNotIn(invite.code, repr(invite))
            left = invite.expires_at - datetime.now(timezone.utc)
            self.assertAlmostEqual(left.total_seconds(), 7200, delta=300)
            bob.mute(self.alice_id, until=invite.expires_at)
            self.assertIn(invite.expires_at, [c.muted_until for c in bob.conversations()])

    def test_errors_name_their_cause(self):
        alice, bob = self.alice, self.bob_id
        for cause, call in {
            "type bytes": lambda: alice.send(bob, b"text"),
            "surrogates": lambda: alice.send(bob, "\ud800"),
            "payload: must be bytes": lambda: alice.signal(bob, "text"),
            "users: must be a list": lambda: alice.watch(bob),
            "until: .* time zone": lambda: alice.mute(bob, until=datetime.now()),
            "timeout": lambda: alice.status(timeout=math.nan),
            "begin with http": rookery.Client(self.url.removeprefix("http://")).connect,
            "token_source": lambda: rookery.Client(self.url, token_source="a token"),
        }.items():
            self.assertRaisesRegex(rookery.InvalidArgumentError, cause, call)
        self.assertRaises(rookery.NotFoundError, alice.send, "nobody", "hello")
        self.assertRaises(rookery.AlreadyExistsError, alice.register)
        alice.register(exist_ok=True)


class DecodingTest(unittest.TestCase):
    def test_a_newer_library_is_tolerated(self):
        self.assertEqual(_codec.decode_event({"type": "new"}), rookery.UnknownEvent("new"))
        event = _codec.decode_event({"type": "vaultChanged", "change": "new", "field": 1})
        self.assertIs(event.change, rookery.VaultChange.UNKNOWN)
        self.assertEqual(_codec.decode_failure({"code": "new", "message": ""}).code, "new")

    def test_data_beyond_the_parser_does_not_hide_the_rest(self):
        text = '\\"' + "[" * 200
        for data in ("[" * 9000 + "]" * 9000, "9" * 5000):
            item = f'[{json.dumps(text)},{data},{{"ack":{sys.maxsize}}}]'
            self.assertEqual(_library.decode(item.encode())[::2], [text, {"ack": sys.maxsize}])
