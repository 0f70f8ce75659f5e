// Reads all that this device stores.
import { markSharer, type Message } from "../../../client/src/internal";
import { model, request } from "../history/database";
import { findMessages } from "../history/queries";
import { chatOf, everyChat } from "../state/chats";
import { me, online } from "../state/session";
import { Tally, type IsKept, type Leftover } from "./leftovers";
import { receiptMark, type Sending } from "./parts";

const pageSize = 1000;

let shareMarks: (() => void) | undefined;

export async function eachMessage(visit: (message: Message, hasFile: boolean) => void): Promise<void> {
  const files = new Set((await request<string[][]>("files", (store) => store.getAllKeys())).map(String));
  for (let rest: IDBKeyRange | undefined; ; ) {
    const page = await findMessages((store) => store.getAll(rest, pageSize));
    for (const message of page) visit(message, files.has(String([message.chat, message.id])));
    const last = page[pageSize - 1];
    if (!last) return;
    rest = IDBKeyRange.lowerBound([last.chat, last.id], true);
  }
}

export async function findLeftovers(isKept: IsKept): Promise<Leftover[]> {
  const tally = new Tally(isKept);
  await eachMessage((message, hasFile) => tally.addMessage(message, chatOf(message.chat), hasFile));
  for (const chat of everyChat()) tally.addChat(chat);
  return tally.leftovers;
}

export function confirmedParts({ id }: Sending): number {
  return chatOf(me())?.marks?.[receiptMark(id)] ?? 0;
}

/** Tells the user's other devices, once this one is online. */
export async function shareMark(name: string, value: number): Promise<void> {
  await model().update(me(), (own) => {
    own.marks = { ...own.marks, [name]: value };
    own.unshared = [...new Set(own.unshared).add(name)];
  });
  shareMarks ??= markSharer(model(), () => online.peek());
  shareMarks();
}
