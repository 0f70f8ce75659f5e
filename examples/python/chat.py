#!/usr/bin/env python3
"""A whole Rookery client: chat.py SERVER USER PASSWORD TO, and lines typed go to TO.
Needs `websockets` (Debian: python3-websockets). This installation's device, cursor and outbox are in the file USER.db."""
import asyncio, base64, contextlib, http.client, json, os, random, re, signal, sqlite3, sys, time, urllib.error, urllib.request, uuid, websockets

if len(sys.argv) != 5:
    sys.exit(__doc__)
server, user, password, to = sys.argv[1].rstrip("/"), *sys.argv[2:]
home = server.replace("http", "ws", 1) + "/v1/ws"
db = sqlite3.connect(f"{user}.db", isolation_level=None)
db.executescript("""
    pragma journal_mode = wal;
    create table if not exists device (server, number, stored);  -- stored: the last seq that we have
    create table if not exists outbox (id, peer, payload);       -- in the order typed, each until its sent
    create table if not exists seen (message primary key);       -- the messages that we showed
""")
told, held = set(), set()       # on this connection: ids without an answer; peers with a retryable error
free = asyncio.Event()          # there may be something to send
url, wait, not_before = home, 0.5, 0  # of the next attempt to connect

def show(*words):               # other users choose the text, so it must not control the terminal
    print(re.sub(r"[\x00-\x1f\x7f-\x9f]", " ", " ".join(map(str, words))), flush=True)

def rest(path, **body):
    request = urllib.request.Request(server + path, json.dumps({"user": user, "password": password, **body}).encode(), {"Content-Type": "application/json"})
    return json.load(urllib.request.urlopen(request, timeout=10))

def login():                    # a token for this installation's device, which is linked once
    try:
        if device := db.execute("select server, number from device").fetchone():
            answer = rest("/v1/tokens", device=device[1])
            if answer["serverId"] == device[0]:  # another server may have a device of the same number
                return answer["token"]
    except urllib.error.HTTPError as e:
        if e.code != 401:       # 401: it was unlinked, or was another server's
            raise
    try:
        rest("/v1/users", name=user)
    except urllib.error.HTTPError as e:
        if e.code not in (403, 409):  # 409: registered before; 403: no new users, but this one may exist
            raise
    answer = rest("/v1/devices", deviceName="chat.py")
    db.execute("replace into device (rowid, server, number, stored) values (1, ?, ?, '0')", (answer["serverId"], answer["device"]))
    return answer["token"]

async def pump(ws):             # the whole outbox, in order, once per connection; at most 64 without an answer
    with contextlib.suppress(websockets.ConnectionClosed):
        while True:
            await free.wait()
            free.clear()
            for id, peer, payload in db.execute("select * from outbox order by rowid").fetchall():
                if free.is_set() or len(told) == 64:  # an answer has come meanwhile, so this list is outdated
                    break
                if id not in told and peer not in held:
                    told.add(id)
                    await ws.send(json.dumps({"send": {"id": id, "to": {"user": peer}, "payload": payload}}))

async def again(ws, seconds):   # what is in the outbox goes out again with the next connection
    await asyncio.sleep(seconds)
    await ws.close()

async def frames(ws):           # raises TimeoutError if the server is silent for two heartbeats
    heartbeat = 10
    while True:
        try:
            message = await asyncio.wait_for(ws.recv(), heartbeat)
        except asyncio.TimeoutError:
            await ws.send('{"ping":{}}')
            message = await asyncio.wait_for(ws.recv(), heartbeat)
        for name, body in (item for line in message.split("\n") if line for item in json.loads(line).items()):
            if name == "welcome":
                heartbeat = float(body["heartbeat"][:-1])
            if isinstance(body, dict):  # not "ref"
                yield name, body

async def hear(ws, address, acked):  # raises when the connection has to be made again
    global url, wait, not_before
    async for name, body in frames(ws):
        if name == "welcome":
            url, wait, acked = address, 0.5, "0"
            show("connected as device", body["device"])
        elif name == "deliver":
            key = json.dumps([body["conversation"], body["from"]["user"], body["id"]])
            kind = body.get("kind", "TEXT")
            if kind != "CONTROL" and not db.execute("select 1 from seen where message = ?", (key,)).fetchone():
                show(body["from"]["user"] + ":", base64.b64decode(body.get("payload", "")).decode(errors="replace") if kind == "TEXT" else f"[{kind}]")
                db.execute("insert into seen values (?)", (key,))
        elif name == "sent":
            db.execute("delete from outbox where id = ?", (body["id"],))
            show("sent as", body["order"])
        elif name == "receipt":
            lost = [f'but not {r["first"]} to {r["last"]}' for r in body.get("undelivered", [])]
            show(f'{body["by"]}: delivered {body.get("deliveredUpTo", 0)}, read {body.get("readUpTo", 0)}', *lost)
        elif name == "goAway":  # the server closes the connection once it has answered our sends
            not_before = time.monotonic() + body.get("reconnectAfterMs", 0) / 1000
            url = next((u for u in body.get("alternates", []) if u.split(":")[0] == home.split(":")[0]), home)
        elif name == "error" and body["code"] == "invalid_argument" and acked != "0":  # before welcome: the server has gone back in time
            db.execute("update device set stored = '0'")
            raise ConnectionError(body["message"])
        elif name == "error":
            show("error:", body["code"], body.get("message", ""))
            if body["retryable"]:
                held.update(peer for peer, in db.execute("select peer from outbox where id = ?", (body.get("id"),)))
                seconds = body.get("retryAfterMs", 1000) / 1000
                not_before = max(not_before, time.monotonic() + seconds)
                asyncio.create_task(again(ws, seconds))
            else:
                db.execute("delete from outbox where id = ?", (body.get("id"),))
        if name in ("welcome", "sent", "error"):
            told.discard(body.get("id"))
            free.set()
        if "seq" in body and name != "drained":  # an entry, also of a kind that we do not show
            db.execute("update device set stored = ?", (body["seq"],))
            with contextlib.suppress(websockets.ConnectionClosed):  # a goAway may still wait to be read
                await ws.send(json.dumps({"ack": {"seq": body["seq"]}}))

async def type_lines():
    while line := await asyncio.to_thread(sys.stdin.buffer.readline):
        if len(line.strip()) > 65536:  # a far longer one would close every connection
            show("error: a message may have 65536 bytes")
            continue
        db.execute("insert into outbox values (?, ?, ?)", (str(uuid.uuid4()), to, base64.b64encode(line.strip()).decode()))
        free.set()

def leave(why):
    show(why)
    os._exit(1)                 # not sys.exit, which waits for the thread that reads lines

async def main():
    global url, wait
    typing, token = asyncio.create_task(type_lines()), None
    while True:
        address, url = url, home  # if an alternate fails, the next attempt goes home
        try:
            token = token or login()
            async with websockets.connect(address, subprotocols=["rookery.v1.json"], ping_interval=None, close_timeout=1) as ws:
                told.clear()
                held.clear()
                stored, = db.execute("select stored from device").fetchone()
                await ws.send(json.dumps({"hello": {"token": token, "client": "chat.py/1", "acked": stored}}))
                pumping = asyncio.create_task(pump(ws))
                try:
                    await hear(ws, address, stored)
                finally:
                    pumping.cancel()
        except urllib.error.HTTPError as e:
            if e.code != 429 and e.code < 500:
                leave(e.read().decode())
        except (OSError, EOFError, asyncio.TimeoutError, http.client.HTTPException, websockets.WebSocketException) as e:
            code = getattr(getattr(e, "rcvd", None), "code", 0)
            if code == 4101:    # the token has expired
                token = None
            elif 4100 <= code < 4200:
                leave(f"closed: {code}")
            elif wait == 2:     # once, after a few attempts
                show("not connected, still trying:", repr(e))
        await asyncio.sleep(max(0, not_before - time.monotonic()) + wait * random.uniform(0.5, 1))
        wait = min(2 * wait, 30)

sys.stdout.reconfigure(errors="replace")
signal.signal(signal.SIGINT, signal.SIG_DFL)  # Ctrl-C too does not wait for that thread
asyncio.run(main())
