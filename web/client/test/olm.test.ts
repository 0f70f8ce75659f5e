// The SDK against libolm, an independent implementation. The libolm side follows docs/internals/encryption.md
// and docs/reference/prekeys.md, and uses the SDK only to carry bytes.

import assert from "node:assert/strict";
import { generateKeyPairSync, sign } from "node:crypto";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { test } from "node:test";
import Olm from "@matrix-org/olm";
import { startNode, until } from "../../test/node.js";
import { Client, memoryStore, newId, register, type Message } from "../src/index.js";

const type = { prekey: 1, olm: 2, megolm: 3 };
const kind = { TEXT: 1, CONTROL: 10 };
const bytes = (base64: string): Buffer => Buffer.from(base64, "base64");
const unpadded = (b: Uint8Array): string => Buffer.from(b).toString("base64").replace(/=+$/, "");
const envelope = (t: number, ...parts: Buffer[]): Buffer => Buffer.concat([Buffer.from([0xe2, 0xee, t]), ...parts]);
const statement = (text: string, key: Buffer): Buffer => Buffer.concat([Buffer.from(text), key]);

function split(plaintext: string): { header: Record<string, unknown>; text: string } {
  const end = plaintext.indexOf("\n");
  return { header: JSON.parse(plaintext.slice(0, end)), text: plaintext.slice(end + 1) };
}

/** A user's only device, which encrypts with libolm. */
class LibolmDevice {
  readonly account = new Olm.Account();
  readonly session = new Olm.Session();
  readonly inbox: Message[] = [];
  identity = "";
  certificate = "";
  #count = 0;

  constructor(readonly client: Client, readonly peer: Client) {
    client.receive((event) => event.type === "message" && this.inbox.push(event.message));
  }

  async publish(): Promise<void> {
    const { account, client } = this;
    account.create();
    account.generate_one_time_keys(1);
    const keys = JSON.parse(account.identity_keys());
    const identity = Buffer.concat([bytes(keys.curve25519), bytes(keys.ed25519)]);
    const { publicKey, privateKey } = generateKeyPairSync("ed25519");
    const signature = sign(null, statement(`rookery device v1\0${client.user}/${client.device}\0`, identity), privateKey);
    this.identity = identity.toString("base64");
    this.certificate = Buffer.concat([publicKey.export({ type: "spki", format: "der" }).subarray(-32), signature]).toString("base64");
    const prekeys = Object.entries<string>(JSON.parse(account.one_time_keys()).curve25519).map(([id, key]) => ({
      ...{ kind: "curve25519", id, key: bytes(key).toString("base64") },
      signature: bytes(account.sign(statement("rookery prekey v1\0", bytes(key)))).toString("base64"),
    }));
    await client.request("PUT", "/v1/prekeys", { suite: "rookery.olm.v1", identity: this.identity, certificate: this.certificate, prekeys });
  }

  async startSession(): Promise<void> {
    type Claimed = { devices: { identity: string; prekeys: { key: string; signature: string }[] }[] };
    const [{ identity, prekeys }] = (await this.client.request<Claimed>("POST", `/v1/users/${this.peer.user}/prekeys/claim`, {})).devices;
    const [curve, ed, key] = [bytes(identity).subarray(0, 32), bytes(identity).subarray(32), bytes(prekeys[0].key)];
    new Olm.Utility().ed25519_verify(unpadded(ed), statement("rookery prekey v1\0", key), unpadded(bytes(prekeys[0].signature)));
    this.session.create_outbound(this.account, unpadded(curve), unpadded(key));
  }

  #header(id: string, to: object, more: object): string {
    return JSON.stringify({ from: { user: this.client.user, device: this.client.device }, to, id: id.replaceAll("-", ""), kind: kind.TEXT, n: ++this.#count, ...more });
  }

  /** The peer has one device, so one payload serves. */
  async sendOlm(text: string, control = false): Promise<void> {
    const [id, { user, device }] = [newId(), this.peer];
    const more = { for: { user, device }, identity: this.identity, certificate: this.certificate, ...(control && { kind: kind.CONTROL, control }) };
    const sealed = this.session.encrypt(`${this.#header(id, { user }, more)}\n${text}`);
    await this.client.send(user, { type: "raw", kind: control ? "CONTROL" : "ENCRYPTED", payload: envelope(sealed.type === 0 ? type.prekey : type.olm, bytes(sealed.body)) }, { id });
  }

  async sendMegolm(group: string, session: Olm.OutboundGroupSession, text: string): Promise<void> {
    const id = newId();
    const sealed = session.encrypt(`${this.#header(id, { group }, {})}\n${text}`);
    await this.client.send(group, { type: "raw", kind: "ENCRYPTED", payload: envelope(type.megolm, bytes(session.session_id()), bytes(sealed)) }, { id });
  }

  /** Takes the next envelope of a conversation that has a body. */
  async next(conversation: string): Promise<{ type: number; body: Buffer }> {
    const hasBody = (m: Message): boolean => m.conversation === conversation && m.content.type === "raw" && m.content.payload.length > 3;
    const message = await until("an envelope", () => this.inbox.find(hasBody));
    this.inbox.splice(this.inbox.indexOf(message), 1);
    const payload = Buffer.from(message.content.type === "raw" ? message.content.payload : []);
    assert.equal(payload.toString("hex", 0, 2), "e2ee");
    return { type: payload[2], body: payload.subarray(3) };
  }

  async receiveOlm(startsSession = false): Promise<ReturnType<typeof split> & { type: number }> {
    const e = await this.next(this.peer.user);
    if (startsSession) this.session.create_inbound(this.account, unpadded(e.body));
    return { type: e.type, ...split(this.session.decrypt(e.type === type.prekey ? 0 : 1, unpadded(e.body))) };
  }
}

test("Olm and Megolm messages interoperate with libolm", async (t) => {
  await Olm.init({ wasmBinary: readFileSync(createRequire(import.meta.url).resolve("@matrix-org/olm/olm.wasm")) });
  const node = await startNode({ args: ["--shards", "2", "--rate-login", "1000/1000"] });
  t.after(() => node.stop());
  const signUp = async (user: string, encrypt: boolean): Promise<Client> => {
    const account = { url: node.url, user, password: "correct horse" };
    await register(account);
    const client = await Client.open({ ...account, encrypt, store: memoryStore() });
    t.after(() => client.close());
    return client;
  };
  const ours = await signUp("ours", true);
  const received: Message[] = [];
  ours.receive((event) => event.type === "message" && received.push(event.message));
  const expectText = async (text: string): Promise<void> => {
    const { protection, content } = await until(`the message ${text}`, () => received.shift());
    assert.deepEqual([protection, content], ["encrypted", { type: "text", text }]);
  };
  await ours.encryption.status();
  const [caller, callee] = [new LibolmDevice(await signUp("caller", false), ours), new LibolmDevice(await signUp("callee", false), ours)];
  await Promise.all([caller.publish(), callee.publish()]);

  await t.test("libolm starts a session, and both ratchets advance", async () => {
    await caller.startSession();
    for (const text of ["one", "two 👋", "three"]) {
      await caller.sendOlm(text);
      await expectText(text);
      await ours.send("caller", `re: ${text}`);
      const reply = await caller.receiveOlm();
      assert.deepEqual([reply.type, reply.text, reply.header.for], [type.olm, `re: ${text}`, { user: "caller", device: 1 }]);
    }
  });

  await t.test("the SDK starts a session", async () => {
    await ours.send("callee", "hello");
    const first = await callee.receiveOlm(true);
    assert.deepEqual([first.type, first.text], [type.prekey, "hello"]);
    await callee.sendOlm("hello to you");
    await expectText("hello to you");
  });

  await t.test("each reads the other's group messages", async () => {
    const { group } = await ours.groups.create({ members: ["callee"] });
    for (const text of ["0", "1", "2"]) await ours.send(group, text);
    const inbound = new Olm.InboundGroupSession();
    inbound.create(JSON.parse((await callee.receiveOlm()).text).senderKey.key);
    for (const index of [0, 1, 2]) {
      const { body } = await callee.next(group);
      const { plaintext, message_index } = inbound.decrypt(unpadded(body.subarray(32)));
      assert.deepEqual([unpadded(body.subarray(0, 32)), message_index, split(plaintext).text], [inbound.session_id(), index, String(index)]);
    }

    // The messages come before their key, and wait for it.
    const outbound = new Olm.OutboundGroupSession();
    outbound.create();
    const key = outbound.session_key();
    for (const text of ["a", "b"]) await callee.sendMegolm(group, outbound, text);
    await callee.sendOlm(JSON.stringify({ senderKey: { group, key } }), true);
    for (const text of ["a", "b"]) await expectText(text);
  });
});
