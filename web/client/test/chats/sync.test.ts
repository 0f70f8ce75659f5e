// The first sync asks the server while events arrive, so either may be first.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { GroupChange } from "../../src/index.js";
import { FakeClient } from "./fake-client.js";
import { from, stamp, text } from "./testing.js";

test("a stranger's group that the first sync finds before its events is a request, and gives no blue ticks", async (t) => {
  const settings = {
    name: "Prizes",
    description: "",
    icon: "",
    whoMaySend: "EVERYONE",
    whoMayAdd: "EVERYONE",
  } as const;
  const change: GroupChange = { type: "created", settings, members: [{ user: "me", role: "MEMBER" }] };
  const created = { type: "group", group: "g_1", channel: false, order: 1, by: "eve", change, ...stamp(1) } as const;
  const client = new FakeClient();
  t.after(() => client.close());
  client.server.groups = [{ ...settings, group: "g_1", type: "GROUP", memberCount: 2, order: 2, role: "MEMBER" }];
  client.server.entries = [created, from("eve", 2, text("you have won"))];

  const chats = await client.open();
  await client.setState({ synced: true, history: false });
  assert.equal(chats.list.getSnapshot()[0]?.last?.text, "you have won");
  await client.deliver(...client.server.entries);
  await chats.timeline("g_1").markRead();
  const [chat] = chats.list.getSnapshot();
  assert.deepEqual([chat?.request, chat?.unread, client.server.read], [true, 1, 0]);

  await chats.timeline("g_1").accept();
  assert.equal(client.server.read, 2);
});
