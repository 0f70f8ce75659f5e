// Passes marks between the user's devices.
import type { Model } from "../model.js";
import { encodeMarks, markEntries, marksId, noteShared } from "../rules/marks.js";
import { refusesPlaintext } from "../rules/plaintext.js";
import { coalesce, isFinal } from "../tasks.js";

const retryMs = 10_000;

/** Returns a function that shares marks while `ready` allows it. After a final refusal, they wait for its next call. */
export function markSharer(model: Model, ready: () => boolean): () => void {
  const share = coalesce(async () => {
    if (!ready()) return;
    await shareMarks(model).catch((error: unknown) => isFinal(error) || model.later("marks", retryMs, share));
  });
  return () => void share();
}

/** Sends the user's other devices the marks that this one has changed, or all if one has asked. */
async function shareMarks(model: Model): Promise<void> {
  const { client, me } = model;
  if (refusesPlaintext(await model.storedChat(me), model)) return;
  const chats = await model.storage.read((tables) => tables.chats());
  const asked = chats.find(({ id }) => id === me)?.marksAsked;
  const entries = chats.flatMap((chat) => markEntries(chat, asked !== undefined));
  if (entries.length === 0 && !asked) return;

  // A device that is linked later asks for all marks.
  if ((await client.account.devices()).length > 1) {
    const options = { replyTo: marksId, allowPlaintext: model.plaintext === "allowed" };
    for (const content of encodeMarks(entries)) await client.send(me, content, options);
  }
  await model.update(me, async (own, writer) => {
    await noteShared(writer, entries);
    if (own.marksAsked === asked) own.marksAsked = undefined;
  });
}
