// Stores the list of calls. It is part of the first load, because a message can report a call.
import { type CallRecord, isGroup, isSuspect, type Message, textOf } from "../../../../client/src/internal";
import { write } from "../../history/database";
import { attempt } from "../../ui/toast";
import { withCall } from "./records";

export function logCall(user: string, call: CallRecord): void {
  attempt(write(async (writer) => {
    const chat = await writer.chat(user);
    chat.calls = withCall(chat.calls ?? [], call);
  }));
}

/** Lists a call that came while the app was closed. A disappearing message must leave no trace. */
export function logReportedCall({ chat, id, time, body, protection, expiresAt }: Message): void {
  const kind = /^📞 Missed (voice|video) call$/.exec(textOf(body))?.[1];
  if (kind && !isGroup(chat) && !isSuspect(protection) && !expiresAt) logCall(chat, { id, time, video: kind === "video", outgoing: false, result: "reported" });
}
