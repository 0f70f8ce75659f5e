// Tells the user of an element without keys that a conversation is encrypted. The client refuses plaintext there.
import { computed, effect, untracked } from "@preact/signals";
import { hasCode, plaintextChecks } from "../../../client/src/internal";
import { chatOf } from "../state/chats";
import { keyedSignals } from "../state/keyed";
import { openChatId } from "../state/navigation";
import { client, online } from "../state/session";
import { t } from "../text/language";

export const encryptedNotice = t("This chat is encrypted, and this page cannot read it or write to it.");

/** A conversation that was once encrypted stays so. */
export const knownEncrypted = keyedSignals(() => false);

function note(chat: string, error: { reason: string }): void {
  if (error.reason === "encrypted") knownEncrypted(chat).value = true;
}

/** Finds out that the open conversation is encrypted before the user has written in vain, and at the latest then. */
export function watchEncryption(): void {
  const unreadable = computed(() => chatOf(openChatId.value ?? "")?.last?.body.type === "raw");
  effect(() => {
    const [chat] = [openChatId.value, unreadable.value];
    if (!chat || !online.value) return;
    const checked = untracked(() => plaintextChecks.get(client())?.(chat));
    checked?.catch((error: unknown) => hasCode(error, "failed_precondition") && note(chat, error));
  });
  client().on("failed", ({ message, error }) => note(message.conversation, error));
}
