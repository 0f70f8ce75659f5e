import assert from "node:assert/strict";
import { test } from "node:test";
import { Conversations } from "../src/contacts.js";
import type { CipherPort } from "../src/encryption.js";
import type { Login } from "../src/login.js";

const row = (user: string, time: number) => ({ conversation: { user }, time: String(time) });

// Cleo writes after the first page, so her chat moves ahead of the second page.
test("a list has a conversation that moves meanwhile", async () => {
  const pages = [
    { conversations: [row("ann", 4), row("ben", 3)], next: "a", end: false },
    { conversations: [row("dan", 1)], next: "b", end: true },
    { conversations: [row("cleo", 5), row("ann", 4)], next: "c", end: false },
  ];
  const login = { json: () => Promise.resolve(pages.shift()) } as unknown as Login;
  const { conversations } = await new Conversations(login, {} as CipherPort).inbox();
  assert.deepEqual(conversations.map(({ conversation }) => conversation), ["cleo", "ann", "ben", "dan"]);
});
