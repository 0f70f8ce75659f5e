"""The driver that sdk/conformance/README.md describes."""

import asyncio
import base64
import json
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any

import rookery


def emit(line: dict[str, object]) -> None:
    print(json.dumps(line), flush=True)


def describe(message: rookery.Message) -> dict[str, object]:
    return {
        "event": "message",
        "id": message.id,
        "from": message.sender.user,
        "conversation": message.conversation,
        "encrypted": message.protection is rookery.Protection.ENCRYPTED,
        "text": message.text,
    }


class Driver:
    def __init__(self, options: dict[str, Any]) -> None:
        token_file = options.get("tokenFile")
        read_token = Path(token_file).read_text if token_file else None
        self.stall_on = options.get("stallOn")
        self.fail_on = options.get("failOn")
        self.down_file = options.get("downFile")
        self.has_hung = False
        self.client = rookery.AsyncClient(
            options["url"],
            user=options["user"],
            password=options.get("password", ""),
            store=options["store"],
            encrypt=options["encrypt"],
            allow_plaintext=options.get("allowPlaintext", False),
            token_source=None if options.get("issuer") else read_token,
            issuer_token=read_token if options.get("issuer") else None,
            max_backoff=1,
        )

    async def handle(self, event: rookery.Event) -> None:
        if isinstance(event, rookery.Settled):
            emit({"event": "settled", "id": event.id, "error": event.error and event.error.code})
        elif isinstance(event, rookery.Message):
            line = describe(event)
            if isinstance(event.content, rookery.MediaContent):
                data = base64.b64encode(await self.client.read_media(event.content.media))
                line["file"] = {"name": event.content.media.name, "data": data.decode()}
            emit(line)
            if self.stall_on and event.text == self.stall_on:
                await asyncio.Event().wait()

    async def receive(self) -> None:
        try:
            await self.client.receive(self.handle)
        except rookery.RookeryError as error:
            print(error, file=sys.stderr)
            emit({"event": "stopped", "reason": error.reason})

    async def echo(self, message: rookery.AsyncIncomingMessage) -> None:
        if text := message.text:
            if self.down_file and await asyncio.to_thread(Path(self.down_file).exists):
                raise RuntimeError("the database is down")
            if text == "profile":
                await self.client.profile(message.sender.user)
            emit(describe(message))
            if text == "hang" and not self.has_hung:
                self.has_hung = True
                with suppress(asyncio.CancelledError):
                    await asyncio.Event().wait()
                print("the handler is cancelled", file=sys.stderr, flush=True)
                await asyncio.Event().wait()
            streams = {"stream": ["echo", ": ", text], "empty": []}
            await message.reply(streams.get(text, f"echo: {text}"))
            if text == self.fail_on:
                raise RuntimeError("the handler fails on purpose")

    async def run(self, command: dict[str, Any]) -> dict[str, str]:
        client = self.client
        match command:
            case {"do": "open"}:
                await client.connect()
                self.receiving = asyncio.create_task(self.receive())
                self.receiving.add_done_callback(lambda task: task.cancelled() or task.result())
            case {"do": "send", "to": to, "text": text}:
                return {"id": (await client.send(to, text)).id}
            case {"do": "queue", "to": to, "text": text}:
                return {"id": await client.queue(to, text)}
            case {"do": "sendFile", "to": to, "path": path}:
                kind = None if command.get("photo") else rookery.Kind.DOCUMENT
                content = await client.upload(path=path, kind=kind)
                return {"id": (await client.send(to, content)).id}
            case {"do": "createGroup", "name": name, "members": members, "encrypted": encrypted}:
                created = await client.create_group(name, members=members, encrypted=encrypted)
                return {"id": created.group.id}
            case {"do": "remove", "to": to, "id": message_id}:
                await client.remove_message(to, message_id)
            case {"do": "logout", "discard": discard}:
                await client.logout(discard=discard)
            case {"do": "close"}:
                await client.close()
            case _:
                raise ValueError(f"unknown or incomplete command {command['do']}")
        return {}


async def main() -> None:
    driver = None
    while line := await asyncio.to_thread(sys.stdin.readline):
        command = json.loads(line)
        if command["do"] == "run":
            emit({"ok": {}})
            driver = Driver(command)
            timeout = command["timeoutMs"] / 1000 if "timeoutMs" in command else None
            return await driver.client.run(driver.echo, timeout=timeout)
        try:
            driver = driver or Driver(command)
            emit({"ok": await driver.run(command)})
        except rookery.RookeryError as error:
            print(error, file=sys.stderr)
            emit({"error": error.code, "reason": error.reason})
    if driver:
        await driver.client.close()


if __name__ == "__main__":
    asyncio.run(main())
