// What the entries of the gallery and of the starred messages have in common.
import type { Message } from "../../../../client/src/internal";
import { openChat, uncoverChat } from "../../state/navigation";
import { nameIn } from "../../state/people";
import { me } from "../../state/session";
import { t } from "../../text/language";

export function goTo({ chat, id }: Message): void {
  uncoverChat();
  openChat(chat, id);
}

export function sender(message: Message): string {
  return message.from === me() ? t("You") : nameIn(message);
}
