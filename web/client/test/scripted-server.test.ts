import assert from "node:assert/strict";
import { test } from "node:test";
import { setUp } from "./scripted-server.js";

test("clearing a timer of an earlier test leaves the timers of the current test", async (t) => {
  let leftOver: NodeJS.Timeout | undefined;
  await t.test("the earlier test", (t) => {
    setUp(t);
    leftOver = setTimeout(() => undefined, 1000);
  });

  const script = setUp(t);
  const fired: string[] = [];
  setTimeout(() => fired.push("kept"), 20);
  clearTimeout(setTimeout(() => fired.push("cleared"), 30));
  clearTimeout(leftOver);
  await script.pass(30);
  assert.deepEqual(fired, ["kept"]);
});
