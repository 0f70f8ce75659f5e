// Vue puts a Proxy around what a program keeps in `ref` or `reactive`, and private fields throw behind one.
import assert from "node:assert/strict";
import { test } from "node:test";
import { reactive, ref } from "@vue/reactivity";
import { openChats } from "../src/chats/index.js";
import { setUp } from "./scripted-server.js";

test("a client, its parts, its chats and a timeline work in Vue's ref", async (t) => {
  const { open, pass } = setUp(t);
  await pass(1000);
  const opened = await open();
  t.after(() => opened.close());
  const client = ref(opened);
  assert.equal(client.value.state.status, "connecting");
  assert.deepEqual(await reactive({ account: opened.account }).account.profile("bob"), await opened.account.profile("bob"));

  const chats = ref(await openChats(client.value));
  const timeline = ref(chats.value.timeline("bob"));
  await timeline.value.send("hello");
  assert.equal(timeline.value.getSnapshot().messages[0]?.text, "hello");
  assert.equal(chats.value.list.getSnapshot()[0]?.last?.text, "hello");
  assert.equal(await openChats(opened), await openChats(client.value));
});

test("content from Vue's reactive is stored as plain data, which IndexedDB can clone", async (t) => {
  const { open, pass } = setUp(t);
  await pass(1000);
  const client = await open();
  t.after(() => client.close());
  const timeline = (await openChats(client)).timeline("bob");
  const queue = t.mock.method(client, "queue");

  const place = { type: "location", latitude: 1, longitude: 2 } as const;
  await timeline.send(reactive({ ...place }));
  assert.deepEqual(structuredClone(queue.mock.calls[0]?.arguments[1]), place);
});
