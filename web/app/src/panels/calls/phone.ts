// Connects calls to the browser and the server.
import { effect, untracked } from "@preact/signals";
import { newId } from "@rookery/client";
import type { CallRecord } from "../../../../client/src/internal";
import { serverTime } from "../../history/clock";
import { blocked } from "../../state/blocked";
import { nameOf } from "../../state/people";
import { client } from "../../state/session";
import { t } from "../../text/language";
import { notify, tellWorker } from "../notifications";
import { type Call, Phone } from "./call";
import { logCall } from "./log";
import type { CallSignal } from "./signals";

/** A request on a network that is gone must leave time for another before the call's deadline. */
const serversMs = 8000;

async function media(video: boolean): Promise<MediaStream> {
  const audio = { echoCancellation: true, noiseSuppression: true };
  const voice = () => navigator.mediaDevices.getUserMedia({ audio });
  // Without a camera, the user can still talk and see the other side.
  return video ? navigator.mediaDevices.getUserMedia({ audio, video: { facingMode: "user" } }).catch(voice) : voice();
}

function send(user: string, signal: CallSignal): void {
  try {
    client().signal(user, JSON.stringify(signal), { wake: signal.type === "ring" });
  } catch {
    // Offline. The call repeats its signals until its deadline.
  }
}

export const phone = new Phone({
  send,
  media,
  camera: async (facing) => (await navigator.mediaDevices.getUserMedia({ video: { facingMode: { exact: facing } } })).getVideoTracks()[0],
  servers: () => client().request<RTCConfiguration>("GET", "/v1/ice", undefined, { signal: AbortSignal.timeout(serversMs) }),
  connection: (servers) => new RTCPeerConnection(servers),
  missed(user, video) {
    if (!blocked.peek().includes(user)) client().queue(user, `📞 Missed ${video ? "video" : "voice"} call`).catch(() => undefined);
  },
  newId,
});

effect(() => {
  const call = phone.call.value;
  if (call?.phase.value !== "ringing") return;
  notify({ type: "call", chat: call.peer, title: untracked(() => nameOf(call.peer)), body: call.video ? t("Incoming video call") : t("Incoming voice call") });
  return () => tellWorker({ dismiss: call.peer, type: "call" });
});

// Hang up when the peer is blocked. The server drops a blocked user's signalling messages, but an established call
// would continue without them.
effect(() => {
  const call = phone.call.value;
  if (call && blocked.value.includes(call.peer)) untracked(() => call.hangUp());
});

function resultOf({ startedAt, outcome, phase }: Call): CallRecord["result"] {
  if (startedAt !== undefined) return "answered";
  if (outcome === "declined" || outcome === "elsewhere") return outcome;
  return outcome === "failed" || outcome === "media" || phase.peek() === "connecting" ? "failed" : "missed";
}

// A closing page cannot write, so each phase stores the result that would then hold. While calling, the id may still change.
effect(() => {
  const call = phone.call.value;
  if (!call || call.phase.value === "calling") return;
  const { id, video, caller, outcome, startedAt } = call;
  logCall(call.peer, { id, video, time: serverTime(), outgoing: caller, result: resultOf(call), durationMs: outcome && startedAt && Date.now() - startedAt });
});

// A tab that only rings leaves the call to the user's other tabs and devices.
addEventListener("pagehide", () => {
  if (phone.call.value?.phase.value !== "ringing") phone.call.value?.hangUp();
});
addEventListener("beforeunload", (event) => {
  if (phone.call.value?.phase.value === "active") event.preventDefault();
});
