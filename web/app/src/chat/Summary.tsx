import { useEffect, useState } from "preact/hooks";
import { whoCouldNotRead } from "../encryption/reports";
import { onChange } from "../history/database";
import { isPlaceholder, isSuspect, type Body, type Message, type Tick } from "../history/model";
import { getMessage } from "../history/queries";
import { summaryOf } from "../state/chats";
import { nameOf } from "../state/people";
import { me, serverHistory } from "../state/session";
import { describeWarning } from "../text/describe";
import { colorOf } from "../text/format";
import { t } from "../text/language";
import { Icon, type IconName } from "../ui/Icon";
import { attempt } from "../ui/toast";

const bodyIcons: Partial<Record<Body["type"], IconName>> = {
  image: "image",
  video: "video",
  audio: "mic",
  document: "file",
  location: "location",
  contact: "user",
  deleted: "block",
  timer: "timer",
};

/** A message in one line, with an icon for its kind. */
export function Summary({ message }: { message: Message }) {
  const icon = isPlaceholder(message) ? "lock" : bodyIcons[message.body.type];
  return (
    <>
      {isSuspect(message.protection) && <Icon name="alert" size={16} label={describeWarning(message.protection)} />}
      {icon && <Icon name={icon} size={16} />}
      <bdi>{summaryOf(message)}</bdi>
    </>
  );
}

const ticks: Record<Exclude<Tick, "unreadable">, [IconName, string]> = {
  waiting: ["clock", t("Waiting")],
  failed: ["alert", t("Not sent")],
  sent: ["check", t("Sent")],
  undelivered: ["alert", t("Not delivered")],
  unconfirmed: ["alert", t("May not have arrived")],
  delivered: ["checks", t("Delivered")],
  read: ["checks", t("state of a message|Read")],
};

export function Ticks({ tick, message }: { tick: Tick; message: Message }) {
  const [icon, label]: [IconName, string] = tick === "unreadable" ? ["alert", whoCouldNotRead(message)] : ticks[tick];
  return (
    <span class={`ticks ${tick}`} title={label}>
      <Icon name={icon} size={16} label={label} />
    </span>
  );
}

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
    return onChange((chats) => chats.includes(chat) && load());
  }, [chat, id]);
  if (typeof message !== "object") return <span class="quote">{message && <span class="muted">{serverHistory.value ? t("An earlier message") : t("The original message is not on this device")}</span>}</span>;
  return (
    <span class={`quote color-${colorOf(message.from)}`}>
      <bdi class="sender ellipsis">{message.from === me() ? t("You") : nameOf(message.from)}</bdi>
      <span class="muted ellipsis">
        <Summary message={message} />
      </span>
    </span>
  );
}
