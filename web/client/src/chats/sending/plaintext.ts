// Refuses at once what the client would refuse later, in a chat that is known as encrypted. ../rules/plaintext.ts decides.
import { encryptedProblem, RookeryError } from "../../errors.js";
import type { Content } from "../../types.js";
import type { Model } from "../model.js";
import { isCiphertext, noteEncryptedSince, refusesContent } from "../rules/plaintext.js";
import { chatStart, clockOf } from "../rules/positions.js";

/** Rejects if this device must not send the content to the chat. */
export async function checkPlaintext(model: Model, id: string, content: Content): Promise<void> {
  if (model.plaintext === "checked") return;
  if (refusesContent(await model.storedChat(id), model, content)) {
    throw new RookeryError(encryptedProblem.code, encryptedProblem.message, encryptedProblem);
  }
}

/** Up to release 0.6, a chat's row did not note that it has ciphertext. */
export async function noteStoredCiphertext(model: Model): Promise<void> {
  if (model.plaintext === "checked" || model.notes.get("ciphertextNoted")) return;
  for (const id of model.chats.keys()) {
    const messages = await model.storage.read((tables) => tables.since(id, chatStart));
    const first = messages.find(({ body }) => isCiphertext(body));
    if (first) await model.update(id, (chat) => noteEncryptedSince(chat, clockOf(first.position)));
  }
  model.notes.set("ciphertextNoted", "yes");
}
