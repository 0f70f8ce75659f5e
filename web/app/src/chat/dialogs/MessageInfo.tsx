import { useEffect, useState } from "preact/hooks";
import { choicesIn, countReactions, countVotes, isGroup, pollOf, tickOf, type Message } from "../../../../client/src/internal";
import { chatOf, isChannel } from "../../state/chats";
import { knownName, nameIn, nameOf } from "../../state/people";
import { client, me } from "../../state/session";
import { describeError } from "../../text/errors";
import { formatList, formatMoment } from "../../text/format";
import { isolate, t } from "../../text/language";
import { Dialog } from "../../ui/Dialog";
import { messagesById, useStored } from "../collections/stored";
import { MissingVotes } from "../MissingVotes";

/** Each name costs a request for its profile, so further users are shown as they are known. */
const maxNames = 30;
/** No event reports the receipt of one member. */
const refreshMs = 3000;
const states = { waiting: t("Waiting"), failed: t("Not sent"), sent: t("Sent"), undelivered: t("Not delivered"), unconfirmed: t("May not have arrived"), unreadable: t("Could not be read"), delivered: t("Delivered"), read: t("state of a message|Read") };

function names(users: string[]): string {
  return formatList(users.map((user, i) => (user === me() ? t("You") : isolate(i < maxNames ? nameOf(user) : knownName(user) || user))), "short") || t("No one");
}

export function MessageInfo({ message: opened }: { message: Message }) {
  const stored = useStored(opened.chat, () => messagesById(opened.chat, [opened.id])) ?? [opened];
  const message: Message = stored[0] ?? { ...opened, body: { type: "deleted" }, reactions: undefined };
  const { chat, from, order, time, expiresAt, unreadableFor = [] } = message;
  const [receipts, setReceipts] = useState<{ delivered: string[]; read: string[] }>();
  const [error, setError] = useState("");
  useEffect(() => {
    if (from !== me() || !order || !isGroup(chat) || isChannel(chat)) return;
    const load = () => void client().groups.receipts(chat, order).then(setReceipts, (error: unknown) => setError(describeError(error)));
    load();
    const timer = setInterval(load, refreshMs);
    return () => clearInterval(timer);
  }, [order]);

  const when = (time: number) => formatMoment(time);
  const facts = [[t("From"), `${isolate(nameIn(message))} (${from})`], [t("Time"), when(time)]];
  if (from === me()) facts.push([t("of a message|Status"), states[tickOf(message, chatOf(chat))]]);
  if (expiresAt) facts.push([t("Disappears"), when(expiresAt)]);
  if (unreadableFor.length > 0) facts.push([t("Could not read it"), names(unreadableFor)]);
  const readers = (users: string[]) => names(users.filter((user) => !unreadableFor.includes(user)));
  if (receipts) facts.push([t("Read by"), readers(receipts.read)], [t("Delivered to"), readers(receipts.delivered)]);
  const poll = pollOf(message);
  if (poll) facts.unshift(...countVotes(poll, message.reactions).map(({ option, users }) => [isolate(option), names(users)]));
  for (const { emoji, users } of countReactions(message)) {
    if (!poll || choicesIn(poll, emoji).length === 0) facts.push([isolate(emoji), names(users)]);
  }
  return (
    <Dialog title={t("Message details")}>
      <dl class="facts">
        {facts.map(([name, value], i) => (
          <div key={i}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      {poll && <MissingVotes poll={message} />}
      {error && !receipts && <p class="error-text">{t("Who has read this is unknown.")} {error}</p>}
    </Dialog>
  );
}
