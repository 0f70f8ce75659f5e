// A crash repeats events, and a page may overtake them. Neither may change what the user sees in the end.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Content, IncomingEvent, StoredEvent } from "../../src/index.js";
import { FakeClient } from "./fake-client.js";
import { stamp, text } from "./testing.js";

/** Returns a whole number below `n`. */
type Random = (n: number) => number;

const seeds = process.env.ROOKERY_TORTURE ? 1500 : 100;
const length = 40;

function seeded(seed: number): Random {
  let state = Math.imul(seed, 0x9e3779b1);
  return (n) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * n);
  };
}

/** One event a second. Anyone may try to change any message. */
function makeEvents(random: Random, conversation: string, users: string[]): StoredEvent[] {
  const pick = <T>(values: T[]) => values[random(values.length)] as T;
  const orders = new Map<string, number>();
  const counterOf = (user: string) => (users.includes(conversation) ? user : conversation);
  const texts: string[] = [];

  return Array.from({ length }, (_, i): StoredEvent => {
    if (random(8) === 0) {
      const by = pick(["me", conversation]);
      const upTo = random(1 + (orders.get(counterOf(by === "me" ? conversation : "me")) ?? 0));
      const undelivered = upTo > 0 && random(3) === 0 ? [{ first: upTo, last: upTo }] : [];
      return { type: "receipt", conversation, by, deliveredUpTo: upTo, readUpTo: random(upTo + 1), undelivered };
    }

    const user = pick(users);
    const order = (orders.get(counterOf(user)) ?? 0) + 1;
    orders.set(counterOf(user), order);
    const base = { conversation, id: `m${i}`, from: { user, device: 2 }, order, ...stamp(i + 1) };
    if (texts.length === 0 || random(3) === 0) {
      const replyTo = pick([undefined, texts.at(-1)]);
      texts.push(base.id);
      return { type: "message", message: { ...base, replyTo, content: text(`text ${i}`) } };
    }
    if (random(10) === 0)
      return { type: "message", message: { ...base, content: { type: "timer", seconds: pick([0, 20, 600]) } } };

    const reaction: Content = { type: "reaction", emoji: pick(["👍", "🎉", ""]) };
    const content = pick<Content>([reaction, reaction, { type: "edit", text: `edit ${i}` }, { type: "delete" }]);
    return { type: "message", message: { ...base, replyTo: pick(texts), content } };
  });
}

/** The newest page of a server that has these events. Changes follow their target, and a deletion stands in its place. */
function pageOf(events: StoredEvent[], size: number): IncomingEvent[] {
  const all = events.filter((event) => event.type === "message");
  const targets = all.filter(({ message }) => ["text", "timer"].includes(message.content.type));
  return targets.slice(-size).flatMap((target) => {
    const { id, from } = target.message;
    const changes = all
      .filter((event) => event.message.replyTo === id && !targets.includes(event))
      .filter(({ message }) => message.content.type === "reaction" || message.from.user === from.user);
    return changes.find(({ message }) => message.content.type === "delete") ?? [target, ...changes];
  });
}

async function shownAfter(conversation: string, play: (client: FakeClient) => Promise<void>) {
  const client = new FakeClient();
  try {
    const chats = await client.open();
    const timeline = chats.timeline(conversation);
    await play(client);
    client.server.time = length * 1000;
    await client.setState({});
    return [chats.list.getSnapshot(), timeline.getSnapshot().messages];
  } finally {
    await client.close();
  }
}

/** Each runs after the first `done` events. */
const disturbances = {
  "repeating events": (client: FakeClient, events: StoredEvent[], done: number, random: Random) =>
    client.deliver(...events.slice(0, done).filter(() => random(3) === 0)),
  "getting some by a page first": (client: FakeClient, events: StoredEvent[], _done: number, random: Random) =>
    client.deliverPage(pageOf(events.slice(0, 1 + random(length)), 1 + random(10))),
};

for (const [name, disturb] of Object.entries(disturbances)) {
  test(`${name} gives the same chat`, async () => {
    for (let seed = 1; seed <= seeds; seed++) {
      const random = seeded(seed);
      const [conversation, users] = seed % 2 ? ["g_1", ["me", "ann", "ben"]] : ["ann", ["me", "ann"]];
      const events = makeEvents(random, conversation, users);

      const expected = await shownAfter(conversation, (client) => client.deliver(...events));
      const shown = await shownAfter(conversation, async (client) => {
        for (let done = 0; done < length;) {
          const batch = events.slice(done, done + random(12));
          await client.deliver(...batch);
          done += batch.length;
          await disturb(client, events, done, random);
        }
      });
      assert.deepEqual(
        shown,
        expected,
        `seed ${seed}\ngot  ${JSON.stringify(shown)}\nwant ${JSON.stringify(expected)}`,
      );
    }
  });
}
