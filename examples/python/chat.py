#!/usr/bin/env python3
"""A whole Rookery client: chat.py SERVER USER PASSWORD TO, and lines typed go to TO.
Needs `websockets` (Debian: python3-websockets). This installation's device is in the file USER.device;
outbox and cursor live in memory here: keep yours on disk."""
import asyncio, base64, contextlib, json, os, pathlib, random, signal, sys, urllib.error, urllib.request, uuid, websockets

server, user, password, to = sys.argv[1:5]
device = pathlib.Path(f"{user}.device")
outbox = {}                     # id -> send, in the order typed, until its sent
told, free = set(), asyncio.Event()  # ids sent on this connection; there may be something to send
stored, seen = 0, set()         # the last seq that we have, the ids that we showed
wait = 0.5                      # seconds until the next attempt to connect

def rest(path, **body):
    request = urllib.request.Request(server + path, json.dumps({"user": user, "password": password, **body}).encode(), {"Content-Type": "application/json"})
    return json.load(urllib.request.urlopen(request))

def login():                    # a token for this installation's device, which is linked once
    try:
        return rest("/v1/tokens", device=int(device.read_text()))["token"]
    except (FileNotFoundError, urllib.error.HTTPError) as e:
        if getattr(e, "code", 401) != 401:  # 401: it was unlinked, or was another server's
            raise
    try:
        rest("/v1/users", name=user)
    except urllib.error.HTTPError as e:
        if e.code not in (403, 409):  # 409: registered before; 403: no new users, but this one may exist
            raise
    answer = rest("/v1/devices", deviceName="chat.py")
    device.write_text(str(answer["device"]))
    return answer["token"]

async def pump(ws):             # the whole outbox, in order, once per connection; at most 64 without an answer
    with contextlib.suppress(websockets.ConnectionClosed):
        while True:
            free.clear()
            for id in [id for id in list(outbox)[:64] if id not in told]:
                told.add(id)
                await ws.send(json.dumps({"send": outbox[id]}))
            await free.wait()

async def again(ws, seconds):   # what is in the outbox goes out again with the next connection
    await asyncio.sleep(seconds)
    await ws.close()

async def hear(ws):             # returns when the connection has to be made again
    global stored, wait
    async for message in ws:
        for frame in message.split("\n"):
            name, body = next((k, v) for k, v in json.loads(frame).items() if k != "ref")
            if name == "welcome":
                wait = 0.5
                print("connected as device", body["device"], flush=True)
            elif name == "deliver" and body["id"] not in seen:
                seen.add(body["id"])
                print(f'{body["from"]["user"]}: {base64.b64decode(body.get("payload", "")).decode()}', flush=True)
            elif name == "sent" and outbox.pop(body["id"], None):
                print("sent as", body["order"], flush=True)
            elif name == "receipt":
                print(f'{body["by"]}: delivered {body.get("deliveredUpTo", 0)}, read {body.get("readUpTo", 0)}', flush=True)
            elif name == "error":
                print("error:", body["code"], body.get("message", ""), flush=True)
                if body["retryable"]:
                    asyncio.create_task(again(ws, body.get("retryAfterMs", 5000) / 1000))
                else:
                    outbox.pop(body.get("id"), None)
            if name in ("deliver", "receipt", "deviceEvent"):
                stored = int(body["seq"])
                await ws.send(json.dumps({"ack": {"seq": body["seq"]}}))
            free.set()

async def type_lines():
    while line := await asyncio.to_thread(sys.stdin.readline):
        id = str(uuid.uuid4())
        outbox[id] = {"id": id, "to": {"user": to}, "payload": base64.b64encode(line.strip().encode()).decode()}
        free.set()

def leave(why):
    print(why, flush=True)
    os._exit(1)                 # not sys.exit, which waits for the thread that reads lines

async def main():
    global wait
    typing, token = asyncio.create_task(type_lines()), None
    while True:
        try:
            token = token or login()
            async with websockets.connect(server.replace("http", "ws", 1) + "/v1/ws", subprotocols=["rookery.v1.json"]) as ws:
                told.clear()
                await ws.send(json.dumps({"hello": {"token": token, "client": "chat.py/1", "acked": str(stored)}}))
                pumping = asyncio.create_task(pump(ws))
                try:
                    await hear(ws)
                finally:
                    pumping.cancel()
        except urllib.error.HTTPError as e:
            if e.code not in (429, 503):
                leave(e.read().decode())
        except (OSError, websockets.WebSocketException) as e:
            code = getattr(getattr(e, "rcvd", None), "code", 0)
            if code == 4101:    # the token has expired
                token = None
            elif 4100 <= code < 4200:
                leave(f"closed: {code}")
        await asyncio.sleep(wait * random.uniform(0.5, 1))
        wait = min(2 * wait, 30)

signal.signal(signal.SIGINT, signal.SIG_DFL)  # Ctrl-C too does not wait for that thread
asyncio.run(main())
