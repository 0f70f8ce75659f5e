import { isGroup, isSuspect } from "../../../client/src/internal";
import { getMessage } from "../history/queries";
import { onArrival } from "../state/arrivals";
import { chatTitle, isChannel, isMuted, isStranger, summaryOf } from "../state/chats";
import { openChatId } from "../state/navigation";
import { loadNames, nameOf } from "../state/people";
import { describeWarning } from "../text/describe";
import { t } from "../text/language";
import { announce } from "../ui/announce";
import { attempt } from "../ui/toast";

async function announceMessage(chat: string, id: string): Promise<void> {
  const open = chat === openChatId.value;
  if (document.hidden || (!open && (isMuted(chat) || isChannel(chat)))) return;
  const message = await getMessage(chat, id);
  if (!message || message.body.type === "deleted") return;
  await loadNames([message.from, ...(message.mentions ?? [])]);
  const name = isChannel(chat) ? chatTitle(chat) : nameOf(message.from);
  const text = (isSuspect(message.protection) ? `(${describeWarning(message.protection)}) ` : "") + summaryOf(message);
  if (!open && isStranger(chat)) announce(t("New message from {name}", { name }));
  else announce(!open && isGroup(chat) ? t("{name} in {group}: {text}", { name, group: chatTitle(chat), text }) : `${name}: ${text}`);
}

/** Has a screen reader say the messages that arrive. */
export function startAnnouncements(): void {
  // One that waits for a name must not be overtaken.
  let last = Promise.resolve();
  onArrival(({ chat, id }) => {
    const next = () => announceMessage(chat, id);
    attempt((last = last.then(next, next)));
  });
}
