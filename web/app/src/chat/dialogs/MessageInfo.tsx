import { useEffect, useState } from "preact/hooks";
import { isGroup, type Message } from "../../history/model";
import { countReactions, tickOf } from "../../history/rules";
import { chatOf, isChannel } from "../../state/chats";
import { nameOf } from "../../state/people";
import { client, me } from "../../state/session";
import { describeError } from "../../text/errors";
import { formatDay, formatTime, isolate } from "../../text/format";
import { Dialog } from "../../ui/Dialog";

const maxNames = 30;
const states = { waiting: "Waiting", failed: "Not sent", sent: "Sent", undelivered: "Not delivered", unconfirmed: "May not have arrived", unreadable: "Could not be decrypted", delivered: "Delivered", read: "Read" };

function names(users: string[]): string {
  const shown = users.slice(0, maxNames).map((user) => (user === me() ? "You" : isolate(nameOf(user))));
  return (shown.join(", ") || "No one") + (users.length > maxNames ? ` and ${users.length - maxNames} more` : "");
}

export function MessageInfo({ message }: { message: Message }) {
  const { chat, from, order, time, expiresAt, unreadableFor = [] } = message;
  const [receipts, setReceipts] = useState<{ delivered: string[]; read: string[] }>();
  const [error, setError] = useState("");
  useEffect(() => {
    if (from !== me() || !order || !isGroup(chat) || isChannel(chat)) return;
    client().groups.receipts(chat, order).then(setReceipts, (error: unknown) => setError(describeError(error)));
  }, []);

  const when = (time: number) => `${formatDay(time)}, ${formatTime(time)}`;
  const facts = [["From", `${isolate(nameOf(from))} (${from})`], ["Time", when(time)]];
  if (from === me()) facts.push(["Status", states[tickOf(message, chatOf(chat))]]);
  if (expiresAt) facts.push(["Disappears", when(expiresAt)]);
  if (unreadableFor.length > 0) facts.push(["Could not read it", names(unreadableFor)]);
  const readers = (users: string[]) => names(users.filter((user) => !unreadableFor.includes(user)));
  if (receipts) facts.push(["Read by", readers(receipts.read)], ["Delivered to", readers(receipts.delivered)]);
  for (const { emoji, users } of countReactions(message)) facts.push([isolate(emoji), names(users)]);
  return (
    <Dialog title="Message details">
      <dl class="facts">
        {facts.map(([name, value], i) => (
          <div key={i}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      {error && <p class="error-text">Who has read this is unknown. {error}</p>}
    </Dialog>
  );
}
