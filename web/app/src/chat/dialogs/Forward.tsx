import { useState } from "preact/hooks";
import type { Message } from "../../../../client/src/internal";
import { chatTitle, whyReadOnly } from "../../state/chats";
import { openChat, openChatId } from "../../state/navigation";
import { forward } from "../../state/sending";
import { describeError } from "../../text/errors";
import { formatList } from "../../text/format";
import { plural, t } from "../../text/language";
import { closeDialog, Dialog } from "../../ui/Dialog";
import { IconButton } from "../../ui/Icon";
import { toast } from "../../ui/toast";
import { endSelection } from "../selection";
import { Picker } from "./Picker";

/** Each chat may need an upload of its own. */
const mostChats = 5;

/** `onSend` closes what covers the conversation. */
export function Forward({ messages, onSend }: { messages: Message[]; onSend?: () => void }) {
  const [chosen, setChosen] = useState<string[]>([]);
  const toggle = (chat: string) => setChosen(chosen.includes(chat) ? chosen.filter((other) => other !== chat) : [...chosen, chat]);
  const names = formatList(chosen.map(chatTitle), "short");

  const send = () => {
    for (const chat of chosen) {
      forward(messages, chat).catch((error: unknown) => toast(t("Nothing was forwarded to {name}. {reason}", { name: chatTitle(chat), reason: describeError(error) }), true));
    }
    closeDialog();
    onSend?.();
    endSelection();
    const only = chosen.length === 1 ? chosen[0] : undefined;
    if (only) openChat(only);
    // An element that is bound to one conversation opens no other.
    if (!only || openChatId.value !== only) toast(t("Forwarding to {names}.", { names }));
  };
  return (
    <Dialog title={plural(messages.length, "Forward message to", "Forward {count} messages to")} class="forward">
      <Picker filter={(id) => !whyReadOnly(id)} empty={t("There is no chat to forward to.")} onPick={toggle} chosen={chosen} full={chosen.length >= mostChats} />
      <div class="forward-bar">
        <p class="row-text">
          {chosen.length > 0 && <span data-chosen>{names}</span>}
          <span class="hint">{plural(mostChats, "Choose up to {count} chat.", "Choose up to {count} chats.")}</span>
        </p>
        <IconButton class="primary" icon="send" label={t("Send")} disabled={chosen.length === 0} onClick={send} />
      </div>
    </Dialog>
  );
}
