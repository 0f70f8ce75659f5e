// Imports the history that another device of the user sends, and confirms what is stored.
import { decodeHistory, RookeryError, type Message as Accepted } from "@rookery/client";
import { applyTimers, hasCode, pointTo } from "../../../client/src/internal";
import { model, storage, write } from "../history/database";
import { getFile, getMessage } from "../history/queries";
import { spaceLeft } from "../state/fetching";
import { coalesce } from "../state/keyed";
import { client, online } from "../state/session";
import { describeError } from "../text/errors";
import { t } from "../text/language";
import { toast } from "../ui/toast";
import { completeImport, importMessages, timersFile, type History } from "./history";
import { afterPart, receiptMark, type Part, type Pointer, type Receiving } from "./parts";
import { isStopped, pointers, receivings, unfinishedReceivings } from "./state";
import { shareMark } from "./stored";

const retryMs = 60_000;
/** Release 0.4 and `rookery chat` send one file, and silently drop the oldest messages at these sizes. */
const oneFileLimits = [32 << 20, 64 << 20];
const longestLine = 128 << 10;

const isLost = (error: unknown) => hasCode(error, "not_found", "media_damaged", "invalid_argument");
const seemsCut = ({ size }: Pointer) => oneFileLimits.some((limit) => size <= limit && size > limit - longestLine);

export const receiveAll: () => Promise<void> = coalesce(() =>
  storage.lock("receiving-history", async () => {
    for (const pointer of pointers.all().sort((a, b) => (a.turn ?? 0) - (b.turn ?? 0))) {
      if (!online.peek()) return;
      const { device = 0 } = pointer;
      try {
        await receive(pointer, device);
      } catch (error) {
        if (!isLost(error)) {
          receivings.update(device, { problem: describeError(error) });
          return model().later("receiving-history", retryMs, receiveAll);
        }
        receivings.update(device, { incomplete: true, finished: true, closed: false });
      }
      pointers.set(pointer.id, undefined);
    }
    await endAbandoned().catch(() => model().later("receiving-history", retryMs, receiveAll));
  }),
);

/** A part that is still on its way opens the transfer again. */
async function endAbandoned(): Promise<void> {
  for (const receiving of unfinishedReceivings()) {
    const goesOn = !isStopped(receiving) && (await client().account.devices()).some(({ device }) => device === receiving.device);
    if (!goesOn) receivings.update(receiving.device, { abandoned: true, incomplete: true, finished: true, closed: false });
  }
}

async function receive(pointer: Pointer, device: number): Promise<void> {
  const known: Receiving = receivings.get(device) ?? { id: 0, device, whole: 0 };
  receivings.set(device, { ...known, problem: undefined, abandoned: false, finished: false, closed: known.closed && !known.finished });
  const file = await client().media.download({ ...pointer, key: pointer.key && Uint8Array.from(pointer.key) });
  const text = await file.text();
  const history = decodeHistory(text);
  const part = partOf(text, history);

  const continues = part.transfer === known.id && part.number > 1;
  const before = continues ? known : { id: part.transfer, device, whole: 0 };
  if (!continues) receivings.set(device, before);
  const intact = (await importPart(history, part, device)) && !seemsCut(pointer);

  const after = afterPart(before, part, intact);
  if (part.transfer) await shareMark(receiptMark(part.transfer), after.whole ?? 0);
  receivings.update(device, after);
  if (!part.last) return;

  const complete = !after.incomplete && !part.leftovers?.length;
  receivings.update(device, { closed: complete });
  if (complete && pointer.name !== timersFile) toast(t("Your chat history has arrived."));
}

function partOf(text: string, { messages: { length } }: History): Part {
  const [header = ""] = text.trimStart().split("\n", 1);
  const { part } = JSON.parse(header) as { part?: Part };
  return part ?? { transfer: 0, number: 1, stage: "messages", done: 0, count: length, total: length, last: true };
}

/** Reports whether all of the part is stored. */
async function importPart(history: History, { stage, done, count, total }: Part, device: number): Promise<boolean> {
  const report = (fraction: number) => receivings.update(device, { progress: { stage, total, done: done + Math.floor(fraction * count) } });
  let intact = history.skipped === 0;
  if (stage === "files") {
    for (const [i, message] of history.messages.entries()) {
      report(i / history.messages.length);
      await importFile(message).catch((error: unknown) => {
        if (!isLost(error)) throw error;
        intact = false;
      });
    }
    return intact;
  }

  await importMessages(history, report);
  if (done === 0) await catchUpTimers();
  if (done + count === total) await completeImport();
  return intact;
}

/** Messages may have overtaken the file that has their timer. */
function catchUpTimers(): Promise<void> {
  return write(async (writer) => {
    for (const chat of await writer.tables.chats()) {
      const last = chat.timers.at(-1);
      if (last?.seconds) await applyTimers(writer, chat, await writer.since(chat.id, last.position));
    }
  });
}

async function importFile({ conversation, id, from, content }: Accepted): Promise<void> {
  if (!("media" in content)) return;
  const message = await getMessage(conversation, id);
  if (message?.from !== from.user || (await getFile(conversation, id))) return;
  if (content.media.size > (await spaceLeft())) throw new RookeryError("store", "no space is left for files", { reason: "storage_full" });

  const file = await client().media.download(content.media);
  await write(async (writer) => {
    if (await pointTo(writer, message, content.media)) writer.tables.putFile(conversation, id, file);
  });
}
