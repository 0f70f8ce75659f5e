import type { Tick } from "@rookery/client/chats";
import { isPlaceholder, isSuspect, type Body, type Message } from "../../../client/src/internal";
import { whoCouldNotRead } from "../encryption/reports";
import { summaryOf } from "../state/chats";
import { describeWarning } from "../text/describe";
import { t } from "../text/language";
import { Icon, type IconName } from "../ui/Icon";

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

/** A message in one line, with an icon for its kind. `count` is the size of the album that it begins. */
export function Summary({ message, count }: { message: Message; count?: number }) {
  const icon = isPlaceholder(message) ? "lock" : bodyIcons[message.body.type];
  return (
    <>
      {isSuspect(message.protection) && <Icon name="alert" size={16} label={describeWarning(message.protection)} />}
      {icon && <Icon name={icon} size={16} />}
      <bdi>{summaryOf(message, count)}</bdi>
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
