import type { CallRecord } from "../../../../client/src/internal";

const MAX_CALLS_PER_CHAT = 50;
/** The caller's text follows the first ring within this time. */
const REPORTED_WITHIN_MS = 60_000;
/** All tabs ring and write. The result that comes later here knows more. */
const results: CallRecord["result"][] = ["reported", "missed", "failed", "elsewhere", "declined", "answered"];

/** Adds a call to those of a chat, or updates it. */
export function withCall(calls: CallRecord[], call: CallRecord): CallRecord[] {
  const rang = ({ outgoing, result, time }: CallRecord) => !outgoing && result === "missed" && Math.abs(call.time - time) < REPORTED_WITHIN_MS;
  if (call.result === "reported" && calls.some(rang)) return calls;
  const old = calls.find(({ id }) => id === call.id);
  if (!old) return [...calls, call].slice(-MAX_CALLS_PER_CHAT);
  if (results.indexOf(call.result) < results.indexOf(old.result)) return calls;
  return calls.map((other) => (other === old ? { ...call, time: old.time } : other));
}
