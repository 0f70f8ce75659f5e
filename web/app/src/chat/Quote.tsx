import { useEffect, useState } from "preact/hooks";
import { isFile, type Message } from "../../../client/src/internal";
import { onChange } from "../history/database";
import { getMessage } from "../history/queries";
import { nameIn } from "../state/people";
import { me, serverHistory } from "../state/session";
import { colorOf } from "../text/format";
import { t } from "../text/language";
import { attempt } from "../ui/toast";
import { useThumbnail } from "./files";
import { Summary } from "./Summary";

/** The message that a reply answers. It follows edits and deletions. */
export function Quote({ chat, id }: { chat: string; id: string }) {
  const [message, setMessage] = useState<Message | "missing">();
  useEffect(() => {
    let revision: number | undefined = -1;
    const show = (found: Message | undefined) => {
      if (found?.revision !== revision) setMessage(found ?? "missing");
      revision = found?.revision;
    };
    const load = () => attempt(getMessage(chat, id).then(show));
    load();
    return onChange((chats) => chats.includes(chat) && (chats.messages?.get(chat)?.includes(id) ?? true) && load());
  }, [chat, id]);
  const thumbnail = useThumbnail(typeof message === "object" && isFile(message.body) ? message.body.media : undefined);
  if (typeof message !== "object") return <span class="quote">{message && <span class="muted">{serverHistory.value ? t("An earlier message") : t("The original message is not on this device")}</span>}</span>;
  return (
    <span class={`quote color-${colorOf(message.from)}`}>
      <bdi class="sender ellipsis">{message.from === me() ? t("You") : nameIn(message)}</bdi>
      <span class="muted ellipsis">
        <Summary message={message} />
      </span>
      {thumbnail && <img src={thumbnail} alt="" />}
    </span>
  );
}
