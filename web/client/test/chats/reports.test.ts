import assert from "node:assert/strict";
import { test } from "node:test";
import type { Content, StoredEvent } from "../../src/index.js";
import { withWaitingChanges } from "../../src/chats/rules/amend.js";
import { record } from "../../src/chats/rules/record.js";
import { replay } from "../../src/chats/rules/replay.js";
import { lostChanges } from "../../src/chats/rules/reports.js";
import { tickOf } from "../../src/chats/rules/ticks.js";
import { endAbsence, waitingMessage } from "../../src/chats/rules/unsent.js";
import { memoryStorage } from "../../src/chats/storage/memory.js";
import { Writer } from "../../src/chats/storage/writer.js";
import { newId } from "../../src/ids.js";
import { from, having, History, receipt, report, text } from "./testing.js";

await test("ticks follow the watermarks, except for what was never delivered", async () => {
  const history = new History();
  await history.add(
    ...[1, 2, 3, 4].map((order) => from("me", order, text("x"))),
    receipt("g_1", 3, 2, [{ first: 1, last: 1 }]),
    receipt("g_1", 2, 1),
  );
  const chat = await history.chat("g_1");
  assert.deepEqual(
    history.shown().map((id) => tickOf(history.message(id), chat)),
    ["undelivered", "read", "delivered", "sent"],
  );
  await history.add(receipt("g_1", 3, 4));
  assert.deepEqual(
    history.shown().map((id) => tickOf(history.message(id), chat)),
    ["undelivered", "read", "read", "sent"],
  );
  await history.add(receipt("g_1", 9, 0, [{ first: 2, last: 8 }])); // after a restore of the server
  assert.deepEqual(
    history.shown().map((id) => tickOf(history.message(id), chat)),
    ["undelivered", "read", "read", "undelivered"],
  );
});

await test("a message that a restored server has forgotten is not called undelivered", async () => {
  const [history, floor] = [new History(), 2 ** 48];
  await history.add(
    ...[1, 2].map((order) => from("me", order, text("x"))),
    receipt("g_1", 1, 0),
    receipt("g_1", floor + 2, 0, [{ first: 1, last: floor + 1 }]),
  );
  const chat = await history.chat("g_1");
  const messages = history.shown().map((id) => history.message(id));
  assert.deepEqual(
    messages.map((message) => tickOf(message, chat)),
    ["delivered", "unconfirmed"],
  );
  assert.deepEqual(
    messages.map((message) => tickOf({ ...message, order: floor + message.order }, chat)),
    ["undelivered", "delivered"],
  );
});

await test("a waiting message stays last until the server accepts or refuses it", async () => {
  const history = new History();
  const outgoing = (id: string) => ({ id, conversation: "g_1", content: text("x"), queuedAt: 1500 });
  for (const id of ["m2", "refused"]) await history.put(waitingMessage(history, outgoing(id)) ?? assert.fail());
  await history.add(from("ann", 1, text("a")), from("ann", 3, text("b")));
  assert.deepEqual(history.shown(), ["m1", "m3", "m2", "refused"]);

  const error = { code: "permission_denied", reason: "", message: "not a member", retryable: false, retryAfterMs: 0 };
  await history.add(
    { ...from("me", 2, text("x")), type: "sent" },
    { type: "failed", message: outgoing("refused"), error },
  );
  assert.deepEqual(history.shown(), ["m1", "refused", "m2", "m3"]);
  assert.equal(history.message("m2").state, undefined);
  assert.deepEqual(
    [history.message("refused").state, history.message("refused").problem?.message],
    ["failed", "not a member"],
  );
});

await test("what nobody could read waits for its recipient, and after a reset for its sender", async () => {
  const error = {
    code: "failed_precondition",
    reason: "no_readable_device",
    message: "logged out",
    retryable: false,
    retryAfterMs: 0,
    safetyNumber: "111",
  };
  const refused = (id: string, content: Content, replyTo?: string): StoredEvent => ({
    type: "failed",
    message: { id, conversation: "ben", content, replyTo, queuedAt: 1500 },
    error,
  });
  const edit = refused("edit", { type: "edit", text: "at nine" }, "earlier");
  for (const [before, after, state, held] of [
    ["111", "111", "held", 1],
    ["", "111", "held", 1],
    ["111", "222", "failed", 0],
  ] as const) {
    const history = new History();
    await history.add(
      refused("kept", text("x")),
      refused("regretted", text("y")),
      edit,
      edit,
      refused("deletion", { type: "delete" }, "regretted"),
    );
    const chat = await history.chat("ben");
    assert.deepEqual([history.shown(), chat.absence], [["kept"], { refusedUnder: "111" }]);

    chat.absence = { number: before };
    await history.add(edit);
    await endAbsence(history, chat, after);
    assert.deepEqual(
      [
        history.message("kept", "ben").state,
        chat.heldChanges?.length ?? 0,
        chat.refusedChanges?.length ?? 0,
        chat.absence,
      ],
      [state, held, 1 - held, undefined],
    );
  }
});

test("a message has no ticks while someone cannot read it, in whichever order the events come", async () => {
  const report = (users: string[], readable: boolean): StoredEvent => ({
    type: "readability",
    id: "m1",
    conversation: "g_1",
    users,
    readable,
  });
  const others: StoredEvent[] = [{ ...from("me", 1, text("x")), type: "sent" }, receipt("g_1", 1, 1)];
  for (const waiting of [false, true]) {
    for (const at of [0, 1, 2]) {
      const history = new History();
      const tick = async () => tickOf(history.message("m1"), await history.chat("g_1"));
      if (waiting)
        await history.put(
          waitingMessage(history, { id: "m1", conversation: "g_1", content: text("x"), queuedAt: 1 }) ?? assert.fail(),
        );
      await history.add(
        ...others.slice(0, at),
        report(["ann"], false),
        report(["ann", "bob"], false),
        ...others.slice(at),
        receipt("g_1", 9, 9),
      );
      assert.deepEqual([await tick(), history.message("m1").unreadableFor], ["unreadable", ["ann", "bob"]]);
      await history.add(report(["ann"], true));
      assert.equal(await tick(), "unreadable");
      await history.add(report(["bob"], true));
      assert.equal(await tick(), "read");
    }
  }
});

await test("the report of a change finds its target, also on a device that got the history later", async () => {
  const changes: Content[] = [{ type: "edit", text: "at nine" }, { type: "reaction", emoji: "👍" }, { type: "delete" }];
  for (const change of changes) {
    const old = new History();
    await old.add(from("me", 1, text("at noon")), from("me", 2, change, "m1"));
    const replayed = replay([...old.messages.values()], () => crypto.randomUUID(), {
      user: "me",
      chatOf: (id) => old.chats.get(id),
    });
    const fresh = new History();
    for (const history of [old, fresh]) await history.add(report("m2"));
    await record(
      fresh,
      replayed.map((message) => ({ type: "message", message })),
      "import",
    );

    for (const history of [old, fresh]) {
      const chat = await history.chat("g_1");
      const lost = () =>
        lostChanges(chat, history.message("m1"), "me").map(({ id, unreadableFor }) => [id, unreadableFor]);
      assert.deepEqual(
        [lost(), chat.openReports],
        [[["m2", ["ben"]]], [{ user: "ben", id: "m2", target: "m1" }]],
        change.type,
      );
      await history.add(from("me", 3, change, "m1"));
      assert.deepEqual([lost(), chat.openReports], [[], []], `${change.type} was sent again`);
      await history.add(receipt("g_1", 3, 0, [{ first: 3, last: 3 }]));
      assert.deepEqual(lost(), [["m3", undefined]], `${change.type} has expired`);
    }
  }
});

await test("a report stays open behind newer messages and a bot's reports, until the message is readable or deleted", async () => {
  const history = new History();
  await history.add(from("me", 1, text("a")), from("me", 2, text("b")), report("m1"), report("m2"));
  for (let order = 3; order < 600; order++)
    await history.add(from("me", order, text("c")), report(`m${order}`, false, "bot"));
  const chat = await history.chat("g_1");
  const open = () => chat.openReports?.filter(({ user }) => user === "ben").map(({ id }) => id);
  assert.deepEqual(open(), ["m1", "m2"]);
  await history.add(report("m1", true), from("me", 600, { type: "delete" }, "m2"));
  assert.deepEqual(open(), []);
});

const reported = async (history: History) =>
  (await history.chat("g_1")).openReports?.map(({ id, target }) => `${id} on ${target}`) ?? [];

await test("the report of a change finds its target behind hundreds of later changes", async (t) => {
  const changes: Content[] = [{ type: "edit", text: "at nine" }, { type: "reaction", emoji: "👍" }, { type: "delete" }];
  for (const change of changes) {
    const [history, id] = [new History(), newId()];
    await history.add(from("me", 1, text("at noon")), having({ id }, from("me", 2, change, "m1")));
    for (let order = 3; order < 603; order += 2)
      await history.add(from("ann", order, text("x")), from("me", order + 1, changes[1], `m${order}`));
    const chat = await history.chat("g_1");
    const lost = () => lostChanges(chat, history.message("m1"), "me").map(({ unreadableFor }) => unreadableFor);
    assert.equal(chat.sentChanges?.length, 256);

    await history.add(report(id), report(id, false, "ann"), report(id, true, "ann"));
    assert.deepEqual([lost(), await reported(history)], [[["ben"]], [`${id} on m1`]], change.type);
    await history.add(from("me", 700, change, "m1"));
    assert.deepEqual([lost(), await reported(history)], [[], []], `${change.type} was sent again`);

    const search = t.mock.method(history, "findLast");
    await history.add(report(`7${newId().slice(1)}`));
    assert.equal(search.mock.callCount(), 0, "an early report of a new message reads no rows");
  }
});

await test("a chat stays marked for a report that later ones have displaced, until it ends or is dismissed", async () => {
  for (const [users, messages] of [
    [1, 40],
    [200, 3],
  ]) {
    const storage = memoryStorage();
    const write = <T>(work: (writer: Writer) => Promise<T>) =>
      storage.write(async (tables) => {
        const writer = new Writer(tables, "me", () => 1e9);
        await work(writer);
        await writer.finish();
        return [...new Set((await writer.chat("g_1")).openReports?.map(({ target }) => target))];
      });
    const add = (events: StoredEvent[]) => write((writer) => record(writer, events, "live"));
    const orders = Array.from({ length: messages }, (_, i) => i + 1);
    const reports = (orders: number[], readable: boolean) =>
      orders.flatMap((order) => Array.from({ length: users }, (_, i) => report(`m${order}`, readable, `user${i}`)));
    await add(orders.map((order) => from("me", order, text("x"))));

    await add(reports(orders, false));
    await add(reports(orders.slice(1), true));
    assert.deepEqual(await add(reports([1], true).slice(1)), ["m1"], "one user still lacks the first message");
    assert.deepEqual(await add(reports([1], true)), []);

    await add(reports(orders, false));
    await write(async (writer) => delete (await writer.chat("g_1")).openReports);
    assert.deepEqual(await add(reports([2], true)), [], "dismissed reports do not return");
  }
});

await test("an expired message or change is reported behind newer messages, until the user acts", async () => {
  const history = new History();
  await history.add(from("me", 1, text("a")), from("me", 2, text("b")), receipt("g_1", 2, 2));
  await history.add(
    from("me", 3, { type: "edit", text: "c" }, "m1"),
    from("me", 4, { type: "delete" }, "m2"),
    from("me", 5, text("d")),
    from("ann", 6, text("e")),
  );
  await history.add(from("me", 7, text("taken back")), from("me", 8, { type: "delete" }, "m7"));
  const expiry = receipt("g_1", 9, 9, [{ first: 3, last: 8 }]);
  await history.add(from("me", 9, text("newer")), expiry);
  assert.deepEqual(await reported(history), ["m5 on m5", "m3 on m1", "m4 on m2"]);

  await history.add(from("me", 10, { type: "edit", text: "c" }, "m1"), from("me", 11, { type: "delete" }, "m5"));
  assert.deepEqual(await reported(history), ["m4 on m2"]);

  delete (await history.chat("g_1")).openReports;
  await history.add(expiry, receipt("g_1", 12, 12, [{ first: 12, last: 12 }]));
  assert.deepEqual(await reported(history), [], "a dismissed report does not return");
});

await test("the report of an expired change ends when a repair has brought it", async () => {
  const history = new History();
  await history.add(
    from("me", 1, text("a")),
    from("me", 2, { type: "edit", text: "b" }, "m1"),
    receipt("g_1", 2, 2, [{ first: 2, last: 2 }]),
  );
  assert.deepEqual(await reported(history), ["m2 on m1"]);
  await history.add(report("m2", true));
  assert.deepEqual(await reported(history), []);
});

await test("a message that was sent as a new one gets no further report", async () => {
  const history = new History();
  await history.add(from("me", 1, text("a")));
  await history.put({ ...history.message("m1"), copied: true });
  await history.add(receipt("g_1", 1, 1, [{ first: 1, last: 1 }]), report("m1"));
  assert.deepEqual(await reported(history), []);
});

await test("a read message has a clock while its change waits, and one tick if the change is lost", async () => {
  for (const change of [{ type: "edit", text: "b" }, { type: "delete" }] as const) {
    const history = new History();
    await history.add(from("me", 1, text("a")), receipt("g_1", 1, 1));
    const chat = await history.chat("g_1");
    const tickWith = (content: Content) =>
      tickOf(
        withWaitingChanges(
          history.message("m1"),
          [{ id: "m2", conversation: "g_1", content, replyTo: "m1", queuedAt: 1 }],
          chat,
          "me",
        ),
        chat,
      );
    assert.deepEqual([tickWith(change), tickWith({ type: "reaction", emoji: "👍" })], ["waiting", "read"], change.type);
    await history.add(from("me", 2, change, "m1"));
    assert.equal(tickWith(change), "read", "the outbox may still list a change that has gone out");
    await history.add(receipt("g_1", 2, 2, [{ first: 2, last: 2 }]));
    assert.equal(tickOf(history.message("m1"), chat), "sent", change.type);
  }
});
