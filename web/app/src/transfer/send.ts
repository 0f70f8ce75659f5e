// Sends this device's history to another device of the user.
import { encodeHistory, type Message as Accepted } from "@rookery/client";
import { hasCode, historyLine, isFile, keepOnServer, markEntries, tickEntries, type Message } from "../../../client/src/internal";
import { serverTime } from "../history/clock";
import { model, storage } from "../history/database";
import { everyChat } from "../state/chats";
import { coalesce } from "../state/keyed";
import { client, online } from "../state/session";
import { describeError } from "../text/errors";
import { attempt } from "../ui/toast";
import { byTime, exported, otherTimers, timersFile } from "./history";
import type { Stage } from "./leftovers";
import { placeOf, type Part, type Sending } from "./parts";
import { sendings } from "./state";
import { eachMessage, findLeftovers } from "./stored";

/** A part ends at either limit, and an interruption repeats one part. For files, the bytes are those of the files. */
const partLimits = { messages: { count: 2000, bytes: 1 << 20 }, files: { count: 50, bytes: 16 << 20 } };
const retryMs = 60_000;

interface Item {
  chat: string;
  id: string;
  place: string;
}

/** All that there is to send, in order. */
interface Plan extends Record<Stage, Item[]> {
  /** Each part has them all. A reader that knew only the start of a timer would delete later messages. */
  timers: Accepted[];
}

interface Batch {
  lines: { time: number; text: string }[];
  count: number;
  missed: string[];
}

/** The new device also asks for the marks, but this one may be closed by then. */
const allMarks = () => everyChat().flatMap((chat) => markEntries(chat, true));
const linesOf = (messages: Accepted[]) => messages.map((message) => ({ time: message.time, text: historyLine(message) }));

export function beginSending(device: number): void {
  sendings.set(device, { id: Math.floor(serverTime()), device, ends: [], missed: [] });
  attempt(sendAll());
}

/** A device that gets no history still needs the disappearing timers and the marks. */
export async function sendTimers(device: number): Promise<void> {
  const [timers, marks] = [otherTimers([]), allMarks()];
  if (timers.length + marks.length > 0) await sendFile(device, encodeHistory(timers, undefined, marks), timersFile);
}

async function sendFile(device: number, history: Blob, name = "history.jsonl"): Promise<void> {
  const { media } = await client().media.upload(history, { type: "document", name });
  await client().encryption.sendHistory(device, media);
}

export const sendAll: () => Promise<void> = coalesce(() =>
  storage.lock("sending-history", async () => {
    for (const sending of sendings.all()) {
      if (sending.closed || !online.peek()) continue;
      await resume(sending).catch((error: unknown) => {
        save(sending, { problem: describeError(error) });
        model().later("sending-history", retryMs, sendAll);
      });
    }
  }),
);

/** Any tab may stop a transfer, or begin it again. */
function isWanted({ id, device }: Sending): boolean {
  const stored = sendings.get(device);
  return stored?.id === id && !stored.closed;
}

function save(sending: Sending, change: Partial<Sending>): void {
  Object.assign(sending, change);
  if (sendings.get(sending.device)?.id === sending.id) sendings.update(sending.device, change);
}

async function resume(sending: Sending): Promise<void> {
  const linked = await client().account.devices();
  if (!linked.some(({ device }) => device === sending.device)) return sendings.set(sending.device, undefined);
  save(sending, { problem: undefined });

  let plan: Plan | undefined;
  while (!sending.finished && isWanted(sending)) await sendPart(sending, (plan ??= await makePlan()));
}

async function makePlan(): Promise<Plan> {
  const items: Record<Stage, Item[]> = { messages: [], files: [] };
  const timers: Message[] = [];
  await eachMessage((message, hasFile) => {
    if (exported([message]).length === 0) return;
    const add = (stage: Stage) => items[stage].push({ chat: message.chat, id: message.id, place: placeOf(stage, message) });
    if (message.body.type === "timer") timers.push(message);
    else add("messages");
    if (hasFile) add("files");
  });
  for (const list of Object.values(items)) list.sort((a, b) => (a.place < b.place ? -1 : 1));
  return { ...items, timers: [...otherTimers(timers), ...exported(timers)] };
}

async function sendPart(sending: Sending, plan: Plan): Promise<void> {
  const sent = sending.ends.at(-1) ?? "";
  const isDue = ({ place }: Item) => place > sent;
  const stage = !sent || plan.messages.some(isDue) ? "messages" : "files";
  const due = plan[stage].filter(isDue);
  const total = plan[stage].length;
  const done = total - due.length;

  const report = (count: number) => save(sending, { progress: { stage, done: done + count, total } });
  const batch = await takeBatch(sending, stage, due.slice(0, partLimits[stage].count), report);
  if (!isWanted(sending)) return;

  const { count } = batch;
  const ends = [...sending.ends, due[count - 1]?.place ?? sent];
  const missed = [...sending.missed, ...batch.missed];
  const last = count === due.length && (stage === "files" || plan.files.length === 0);
  const part: Part = { transfer: sending.id, number: ends.length, stage, done, count, total, last, files: plan.files.length };
  if (last) part.leftovers = await findLeftovers((stage, message) => !missed.includes(placeOf(stage, message)));

  await sendFile(sending.device, encodePart(part, batch, plan));
  save(sending, { ends, missed, finished: last });
  report(count);
}

function encodePart(part: Part, batch: Batch, plan: Plan): Blob {
  const marks = part.number === 1 ? [...everyChat().flatMap(tickEntries), ...allMarks()] : undefined;
  const lines = [...linesOf(plan.timers), ...batch.lines].sort(byTime);
  return new Blob([`${JSON.stringify({ history: 1, marks, part })}\n`, ...lines.map(({ text }) => text)]);
}

/** Reads the messages afresh, because they may have been changed or deleted since the plan. */
async function takeBatch(sending: Sending, stage: Stage, items: Item[], report: (count: number) => void): Promise<Batch> {
  const batch: Batch = { lines: [], count: 0, missed: [] };
  let bytes = 0;
  const add = async (row: Message) => {
    const message = stage === "files" ? await keepOnServer(model(), row) : row;
    const lines = linesOf(exported(message ? [message] : []));
    batch.lines.push(...lines);
    for (const { text } of lines) bytes += text.length;
    if (stage === "files" && isFile(row.body)) bytes += row.body.media.size;
  };

  const rows = await storage.read((tables) => Promise.all(items.map(({ chat, id }) => tables.message(chat, id))));
  for (const row of rows) {
    if (stage === "files" || batch.count === 0) {
      if (!isWanted(sending)) break;
      report(batch.count);
    }
    try {
      if (row) await add(row);
    } catch (error) {
      if (row && isUnsendable(error)) batch.missed.push(placeOf(stage, row));
      else if (batch.count > 0) break; // what is ready need not wait for tomorrow's quota
      else throw error;
    }
    batch.count++;
    if (bytes >= partLimits[stage].bytes) break;
  }
  return batch;
}

/** The server would never take it, or the browser has lost its bytes. */
function isUnsendable(error: unknown): boolean {
  if (error instanceof DOMException) return ["NotFoundError", "NotReadableError"].includes(error.name);
  return hasCode(error, "payload_too_large", "invalid_argument");
}
