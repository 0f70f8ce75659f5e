import { mayLackVotes, type Message } from "../../../client/src/internal";
import { chatOf } from "../state/chats";
import { t } from "../text/language";

/** A hint that accompanies every count or list of a poll's votes. */
export function MissingVotes({ poll }: { poll: Message }) {
  if (!mayLackVotes(poll, chatOf(poll.chat)?.marks?.["outside"])) return null;
  return <span class="hint">{t("Some earlier votes may be missing on this device.")}</span>;
}
