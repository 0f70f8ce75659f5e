import assert from "node:assert/strict";
import { test } from "node:test";
import { record } from "../../src/chats/rules/record.js";
import { replay, replayTimers } from "../../src/chats/rules/replay.js";
import { adoptTimers, lifetimeAt, missingTimers, oweTimerOnJoining } from "../../src/chats/rules/timers.js";
import { from, having, History, said, stamp, text } from "./testing.js";

await test("a timer covers the messages after it, in whichever order they are stored", async () => {
  const history = new History();
  await history.add(from("ann", 4, { type: "timer", seconds: 0 }), from("bob", 2, { type: "timer", seconds: 60 }));
  await history.add(from("ann", 1, text("before")), from("ann", 3, text("during")), from("ann", 5, text("after")));
  assert.deepEqual(
    history.shown().map((id) => history.message(id).expiresAt),
    [undefined, undefined, 63_000, undefined, undefined],
  );
});

await test("a timer with a wrong date covers the messages that arrive after it, until the next timer", async () => {
  const history = new History();
  const nextYear = Math.floor(Date.now() / 1000) + 365 * 86_400;
  await history.add(said(1), having(stamp(nextYear), from("bob", 2, { type: "timer", seconds: 60 })), said(3));
  await history.add(from("bob", 4, { type: "timer", seconds: 0 }), said(5));
  assert.deepEqual(
    ["m1", "m3", "m5"].map((id) => history.message(id).expiresAt),
    [undefined, 63_000, undefined],
  );
});

await test("a history leaves out a timer with a wrong date that a newer one has replaced", async () => {
  const [old, restored] = [new History(), new History()];
  const nextYear = Math.floor(Date.now() / 1000) + 365 * 86_400;
  await old.add(having(stamp(nextYear), from("bob", 1, { type: "timer", seconds: 60 })));
  await old.add(from("bob", 2, { type: "timer", seconds: 0 }));
  const passed = replay([...old.messages.values()], () => "", { user: "me", chatOf: (id) => old.chats.get(id) });
  await record(
    restored,
    passed.map((message) => ({ type: "message", message })),
    "import",
  );
  await restored.add(having(stamp(nextYear + 1), said(3)));
  assert.equal(restored.message("m3").expiresAt, undefined);
  assert.deepEqual(restored.shown(), ["m2", "m3"]);
});

await test("the server names a group's earlier timer once, and not for older messages", async () => {
  const history = new History();
  await record(history, [from("ann", 3, text("imported"))], "import");
  await history.add(
    from("ann", 5, text("during")),
    from("ann", 6, { type: "timer", seconds: 0 }),
    from("ann", 7, text("after")),
  );
  const chat = await history.chat("g_1");
  const timers = [
    { seconds: 5, ...stamp(1) },
    { seconds: 60, ...stamp(2) },
    { seconds: 0, ...stamp(6) },
  ];
  await adoptTimers(history, chat, missingTimers(chat, chat.timerOwed ?? "", timers), [...history.messages.values()]);
  assert.deepEqual(
    history.shown().map((id) => history.message(id).expiresAt),
    [undefined, undefined, 65_000, undefined, undefined],
  );
  Object.assign(chat, { timerOwed: undefined, timerKnown: true });
  await history.add(from("ann", 8, text("later")));
  assert.equal(chat.timerOwed, undefined);
});

await test("a device without the history gets the timer, which does not undo a later change", async () => {
  const [old, fresh] = [new History(), new History()];
  await old.add(from("ann", 1, { type: "timer", seconds: 60 }));
  const chats = [await old.chat("g_1")];
  assert.deepEqual(replayTimers(chats, [...old.messages.values()]), []);
  await fresh.add(from("ann", 3, { type: "timer", seconds: 0 }));
  await record(
    fresh,
    replayTimers(chats, []).map((message) => ({ type: "message", message })),
    "import",
  );
  await fresh.add(from("ann", 2, text("during")), from("ann", 4, text("after")));
  assert.deepEqual(
    fresh.shown().map((id) => fresh.message(id).expiresAt),
    [undefined, 62_000, undefined, undefined],
  );
});

await test("the user's messages do not pass the server's timer on as a member's, also not from another device", async () => {
  const [old, fresh] = [new History(), new History()];
  await adoptTimers(old, await old.chat("g_1"), [{ seconds: 1, ...stamp(9) }], []);
  const passed = replay([...old.messages.values()], () => "");
  await record(
    fresh,
    passed.map((message) => ({ type: "message", message })),
    "import",
  );
  for (const history of [old, fresh]) assert.deepEqual(lifetimeAt(await history.chat("g_1")), { seconds: 1 });
});

await test("a history passes on when an adopted timer was set", async () => {
  const old = new History();
  const lifetime = { seconds: 60, clock: stamp(2).clock };
  await old.add(having({ lifetime }, said(5)));
  for (const passed of [replay([...old.messages.values()], () => ""), replayTimers([await old.chat("g_1")], [])]) {
    const fresh = new History();
    await record(
      fresh,
      passed.map((message) => ({ type: "message", message })),
      "import",
    );
    assert.deepEqual(lifetimeAt(await fresh.chat("g_1")), lifetime);
  }
});

await test("a backdated joining brings no timer for the encrypted messages that are here", async () => {
  const history = new History();
  await history.add(having({ protection: "encrypted" }, said(5)));
  const chat = await history.chat("g_1");
  Object.assign(chat, { timerOwed: undefined, timerKnown: true });
  oweTimerOnJoining(chat, stamp(2).clock);
  await adoptTimers(
    history,
    chat,
    missingTimers(chat, chat.timerOwed ?? assert.fail(), [{ seconds: 1, ...stamp(1) }]),
    [...history.messages.values()],
  );
  assert.equal(history.message("m5").expiresAt, undefined);
});
