"""One user of compare.py, who answers each message. The one with a peer begins."""

import asyncio
import sys
import time
from typing import Any

import rookery

FORM, URL, USER, PEER, MODE, WARM_UP, COUNT = sys.argv[1:]
ENCRYPT = MODE == "encrypted"
OPTIONS: dict[str, Any] = dict(user=USER, password="correct horse", store=USER, encrypt=ENCRYPT)
TEXT = "x" * 100


def check(event: rookery.Message, sent: rookery.Sent) -> None:
    if event.text != TEXT or sent.encrypted != ENCRYPT:
        raise RuntimeError("a message has the wrong text or protection")


def blocking() -> None:
    def answer(count: int) -> None:
        while count:
            with client.next_event() as event:
                if isinstance(event, rookery.Message):
                    check(event, client.send(event.conversation, TEXT))
                    count -= 1

    client = rookery.Client(URL, **OPTIONS)
    client.register()
    with client:
        if ENCRYPT:
            client.encryption_status()
        print("ready", flush=True)
        if PEER:
            client.send(PEER, TEXT)
        answer(int(WARM_UP))
        start = time.process_time()
        answer(int(COUNT))
        print(time.process_time() - start)


async def with_asyncio() -> None:
    async def answer(count: int) -> None:
        while count:
            async with client.next_event() as event:
                if isinstance(event, rookery.Message):
                    check(event, await client.send(event.conversation, TEXT))
                    count -= 1

    client = rookery.AsyncClient(URL, **OPTIONS)
    await client.register()
    async with client:
        if ENCRYPT:
            await client.encryption_status()
        print("ready", flush=True)
        if PEER:
            await client.send(PEER, TEXT)
        await answer(int(WARM_UP))
        start = time.process_time()
        await answer(int(COUNT))
        print(time.process_time() - start)


if FORM == "blocking":
    blocking()
else:
    asyncio.run(with_asyncio())
