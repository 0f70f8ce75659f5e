"""The wheel works outside the checkout, as the README says."""

import re
import signal
import subprocess
import sys
import tempfile
import unittest
from contextlib import suppress
from pathlib import Path

from backend import PATIENCE, ROOT, until
from clients import shared_node

import rookery


class WheelTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.folder = Path(folder.name)
        (cls.wheel,) = (ROOT / "sdk/python/dist").glob("*.whl")
        pip = [sys.executable, "-m", "pip", "install", "-qq", "--no-index", "--no-compile"]
        subprocess.check_call([*pip, "--target", cls.folder, cls.wheel])

    def start(self, program, **env):
        # A shell's background job ignores SIGINT, and its children would inherit that.
        previous = signal.signal(signal.SIGINT, signal.default_int_handler)
        self.addCleanup(signal.signal, signal.SIGINT, previous)
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        command = [sys.executable, "-S", "-c", program]
        process = subprocess.Popen(command, cwd=self.folder, env=env, **pipes)
        self.addCleanup(process.__exit__, None, None, None)
        self.addCleanup(process.kill)
        return process

    def test_the_readmes_examples_talk_to_each_other(self):
        def has_keys():
            if bot.poll() is not None:
                self.fail(bot.stdout.read())
            with suppress(rookery.NotFoundError):
                return observer.safety("echo").number

        url, _ = shared_node()
        page = (ROOT / "sdk/python/README.md").read_text("utf-8")
        echo, alice = re.findall(r"```python\n(.*?)```", re.sub(r'http://[^"]+', url, page), re.S)
        self.assertLessEqual(len(echo.splitlines()), 10)
        bot = self.start(echo)
        observer = rookery.Client(
            url, user="observer", password="correct horse", store=":memory:", encrypt=True
        )
        observer.register()
        with observer:
            until("the bot's keys", has_keys)
        self.assertEqual(self.start(alice).communicate(timeout=PATIENCE)[0], "hello encrypted\n")
        bot.send_signal(signal.SIGINT)
        self.assertEqual((bot.communicate(timeout=PATIENCE)[0], bot.returncode), ("", 0))

    def test_it_is_typed_and_for_one_platform(self):
        program = self.start("import rookery; print(rookery.__version__, end='')")
        version = re.escape(program.communicate(timeout=PATIENCE)[0])
        self.assertRegex(self.wheel.name, f"-{version}-py3-none-(?!any)")
        self.assertTrue((self.folder / "rookery/py.typed").exists())

    def test_only_a_client_needs_the_library(self):
        program = "import rookery.server; print('imported', flush=True); rookery.Client('')"
        output, _ = self.start(program, ROOKERY_LIBRARY="absent.so").communicate(timeout=PATIENCE)
        self.assertRegex(output, "(?s)^imported.*LibraryError.*absent.so.*ROOKERY_LIBRARY")
