import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import type { CallRecord } from "../../../../client/src/internal";
import { Phone } from "./call";
import { withCall } from "./records";
import { DescriptionJoiner, parseSignal } from "./signals";

/** Longer than one signal, and full of characters that JSON escapes. */
const SDP = "a=rtpmap\r\n".repeat(1200);

/** Connects once both sides have both descriptions and a candidate. */
class FakeConnection {
  localDescription?: { sdp: string };
  remoteDescription?: { sdp: string };
  signalingState = "have-local-offer";
  connectionState = "new";
  onconnectionstatechange?: () => void;
  addTrack = () => undefined;
  restarts: string[] = [];
  getConfiguration = () => ({});
  setConfiguration = () => this.restarts.push("new servers");
  restartIce = () => this.restarts.push("restart");
  close = () => (this.connectionState = "closed");
  onicecandidate?: (event: object) => void;
  candidate?: object;
  addIceCandidate = (candidate: object) => this.set({ candidate });
  setRemoteDescription = (remoteDescription: { sdp: string }) => this.set({ remoteDescription, signalingState: "stable" });

  constructor(private readonly all: FakeConnection[]) {
    all.push(this);
  }

  setLocalDescription(): Promise<void> {
    void turn().then(() => this.onicecandidate?.({ candidate: { candidate: "host" } }));
    return this.set({ localDescription: { sdp: SDP } });
  }

  private set(description: object): Promise<void> {
    Object.assign(this, description);
    const ready = this.all.filter((pc) => pc.connectionState === "new" && pc.localDescription && pc.remoteDescription?.sdp === SDP && pc.candidate);
    for (const pc of ready.length === 2 ? ready : []) {
      pc.connectionState = "connected";
      pc.onconnectionstatechange?.();
    }
    return Promise.resolve();
  }
}

/** Devices that exchange signals as through the server. */
function network(t: TestContext) {
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
  const devices: { user: string; phone: Phone; online: boolean }[] = [];
  const missed: string[] = [];
  const connections: FakeConnection[] = [];
  let [ids, inFlight] = [0, 0];
  const add = (user: string, { hasMicrophone = true } = {}) => {
    const track = { live: false, stop: () => (track.live = false) };
    const phone = new Phone({
      send(to, signal) {
        const bytes = new TextEncoder().encode(JSON.stringify(signal));
        const parsed = parseSignal(bytes);
        assert.ok(parsed && bytes.length <= 8192);
        if (!device.online || device.signalsLeft-- <= 0) return;
        inFlight++;
        void turn().then(() => {
          for (const other of devices) if (other.user === to && other.online) other.phone.receive(user, parsed);
          inFlight--;
        });
      },
      media() {
        track.live = hasMicrophone;
        return hasMicrophone ? Promise.resolve({ getTracks: () => [track] } as unknown as MediaStream) : Promise.reject(new Error("denied"));
      },
      camera: () => Promise.reject(new Error("no camera")),
      servers: (): Promise<RTCConfiguration> => (device.online ? Promise.resolve({ iceServers: [] }) : Promise.reject(new Error("offline"))),
      connection: () => new FakeConnection(connections) as unknown as RTCPeerConnection,
      missed: (callee) => missed.push(callee),
      newId: () => `id${++ids}`,
    });
    const device = { user, phone, online: true, signalsLeft: Infinity, track, state: () => phone.call.value?.outcome ?? phone.call.value?.phase.value };
    devices.push(device);
    return device;
  };
  /** Delivers all signals, during each of the given seconds too. */
  const settle = async (seconds = 0) => {
    do await turn();
    while (inFlight > 0);
    await turn();
    if (inFlight > 0) await settle(seconds);
    else if (seconds > 0) {
      t.mock.timers.tick(1000);
      await settle(seconds - 1);
    }
  };
  return { add, settle, missed, connections };
}

void test("of two devices that answer at once, one gets the call, and hanging up frees the microphones", async (t) => {
  const { add, settle, missed } = network(t);
  const all = [add("alice"), add("bob"), add("bob"), add("bob")] as const;
  const [alice, phone, laptop] = all;
  alice.phone.dial("bob", false);
  await settle();
  assert.deepEqual(all.map((d) => [d.state(), d.track.live]), [["calling", true], ["ringing", false], ["ringing", false], ["ringing", false]]);
  phone.phone.call.value?.accept();
  laptop.phone.call.value?.accept();
  await settle(60);
  assert.deepEqual(all.map((d) => d.state()), ["active", "active", "elsewhere", "elsewhere"]);
  phone.phone.call.value?.hangUp();
  await settle();
  assert.equal(alice.state(), "hangup");
  assert.deepEqual([all.filter((d) => d.track.live), missed], [[], []]);
});

void test("a caller who has lost the network restarts once it has a new TURN credential", async (t) => {
  const { add, settle, connections } = network(t);
  const [alice, bob] = [add("alice"), add("bob")];
  alice.phone.dial("bob", false);
  await settle();
  bob.phone.call.value?.accept();
  await settle();

  const [pc] = connections;
  assert.ok(pc);
  alice.online = false;
  pc.connectionState = "disconnected";
  pc.onconnectionstatechange?.();
  await settle(10);
  assert.deepEqual([alice.state(), pc.restarts], ["connecting", []]);
  alice.online = true;
  await settle(2);
  assert.deepEqual(pc.restarts, ["new servers", "restart"]);
});

void test("declining on one device silences the others", async (t) => {
  const { add, settle, missed } = network(t);
  const [alice, phone, laptop] = [add("alice"), add("bob"), add("bob")];
  alice.phone.dial("bob", false);
  await settle();
  phone.phone.call.value?.hangUp();
  await settle();
  assert.deepEqual([alice.state(), laptop.state(), missed], ["declined", "hangup", []]);
});

void test("a third user hears busy, and cannot end the call", async (t) => {
  const { add, settle, missed } = network(t);
  const [alice, bob, carol] = [add("alice"), add("bob"), add("carol")];
  alice.phone.dial("bob", false);
  await settle();
  bob.phone.call.value?.accept();
  carol.phone.dial("bob", false);
  await settle();
  bob.phone.receive("carol", { call: bob.phone.call.value?.id ?? "", type: "end", reason: "hangup" });
  assert.deepEqual([alice.state(), bob.state(), carol.state(), missed], ["active", "active", "busy", ["bob"]]);
});

void test("a device that connects late rings, and an unanswered call is reported once", async (t) => {
  const { add, settle, missed } = network(t);
  const alice = add("alice");
  alice.phone.dial("bob", false);
  await settle(10);
  const bob = add("bob");
  await settle(20);
  assert.equal(bob.state(), "ringing");
  await settle(20);
  assert.deepEqual([alice.state(), bob.state(), missed], ["unanswered", "hangup", ["bob"]]);
});

void test("the ringing stops when the caller vanishes", async (t) => {
  const { add, settle } = network(t);
  const [alice, bob] = [add("alice"), add("bob")];
  alice.phone.dial("bob", false);
  await settle();
  alice.online = false;
  await settle(8);
  assert.equal(bob.state(), "unanswered");
});

void test("two users who call each other at once are connected", async (t) => {
  const { add, settle } = network(t);
  const [alice, bob] = [add("alice"), add("bob")];
  alice.phone.dial("bob", false);
  bob.phone.dial("alice", false);
  await settle(60);
  assert.deepEqual([alice.state(), bob.state()], ["active", "active"]);
});

void test("a device without a microphone leaves the call to the others", async (t) => {
  const { add, settle } = network(t);
  const [alice, desktop, phone] = [add("alice"), add("bob", { hasMicrophone: false }), add("bob")];
  alice.phone.dial("bob", false);
  await settle();
  desktop.phone.call.value?.accept();
  await settle();
  assert.deepEqual([alice.state(), desktop.state(), phone.state()], ["calling", "media", "ringing"]);
});

void test("a call connects wherever an outage cuts either side's signals", async (t) => {
  const { add, settle } = network(t);
  const [alice, bob] = [add("alice"), add("bob")];
  for (const side of [alice, bob]) {
    for (let passed = 0; passed <= 6; passed++) {
      alice.phone.dial("bob", false);
      await settle();
      side.signalsLeft = passed;
      bob.phone.call.value?.accept();
      await settle(20);
      side.signalsLeft = Infinity;
      await settle(60);
      assert.deepEqual([alice.state(), bob.state()], ["active", "active"], `${side.user} after ${passed}`);
      alice.phone.call.value?.hangUp();
      await settle();
    }
  }
});

void test("a call rings again after a long outage, and can be accepted during another", async (t) => {
  const { add, settle } = network(t);
  const [alice, bob] = [add("alice"), add("bob")];
  alice.phone.dial("bob", false);
  await settle();
  alice.online = false;
  await settle(12);
  alice.online = true;
  await settle(2);
  bob.online = false;
  bob.phone.call.value?.accept();
  await settle(10);
  bob.online = true;
  await settle(2);
  assert.deepEqual([alice.state(), bob.state()], ["active", "active"]);
});

void test("the other side learns of an end during an outage", async (t) => {
  const { add, settle } = network(t);
  const [alice, bob] = [add("alice"), add("bob")];
  for (const [side, outcome] of [[bob, "declined"], [alice, "hangup"]] as const) {
    alice.phone.dial("bob", false);
    await settle();
    side.online = false;
    side.phone.call.value?.hangUp();
    side.online = true;
    bob.phone.call.value?.accept();
    await settle(2);
    assert.deepEqual([alice.state(), bob.state()], [outcome, outcome]);
  }
});

void test("devices that missed the offer do not end the call of another", async (t) => {
  const { add, settle } = network(t);
  const all = [add("alice"), add("bob"), add("bob"), add("bob")] as const;
  const [alice, phone, laptop, tablet] = all;
  alice.phone.dial("bob", false);
  await settle();
  laptop.signalsLeft = tablet.signalsLeft = 0;
  for (const late of [laptop, tablet]) late.phone.call.value?.accept();
  await settle();
  laptop.online = tablet.online = false;
  phone.phone.call.value?.accept();
  await settle();
  for (const late of [laptop, tablet]) Object.assign(late, { online: true, signalsLeft: Infinity });
  tablet.phone.call.value?.hangUp();
  await settle(60);
  assert.deepEqual(all.map((d) => d.state()), ["active", "active", "elsewhere", "hangup"]);
});

void test("a call is listed once, whatever other tabs and the caller's text say", () => {
  const list = (...calls: [string, CallRecord["result"]][]) =>
    calls.map(([id, result]) => ({ id, result, time: 0, video: false, outgoing: false })).reduce(withCall, []).map(({ result }) => result);
  assert.deepEqual(list(["a", "missed"], ["a", "answered"], ["a", "elsewhere"], ["b", "reported"]), ["answered", "reported"]);
  assert.deepEqual(list(["a", "missed"], ["b", "reported"]), ["missed"]);
});

void test("foreign and damaged signals are ignored", () => {
  const texts = ["", "\xff", "null", "7", '{"type":"ring"}', '{"call":"a","type":"accept"}', '{"call":"a","type":"sdp","endpoint":"e","text":"x","part":0,"parts":1e9}'];
  for (const text of texts) assert.equal(parseSignal(new TextEncoder().encode(text)), undefined, text);
  const joiner = new DescriptionJoiner();
  assert.deepEqual([0, 2, 0, 1, 2].map((part) => joiner.add({ part, parts: 3, text: `${part}` })), [undefined, undefined, undefined, undefined, "012"]);
});
