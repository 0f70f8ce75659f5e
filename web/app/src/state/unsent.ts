// The work that only this browser has, because it was never sent.
import { marksId } from "../../../client/src/internal";
import { findMessages, storedChats } from "../history/queries";
import { isolate, locale, plural, t } from "../text/language";
import { holdsInput } from "../ui/Dialog";
import { chatTitle } from "./chats";
import { draftOf } from "./drafts";
import { recordings } from "./recordings";
import { isStoring } from "./sending";
import { client, isLeaving } from "./session";

const chatsNamed = 5;

/** Says what a logout would destroy. It is empty if everything has been sent. */
export async function describeUnsent(): Promise<string> {
  // Work moves between the outbox and the history, so the outbox is read before and after that.
  const queued = client().outbox;
  const [bubbles, chats] = await Promise.all([findMessages((store) => store.index("state").getAll()), storedChats()]);
  const changes = chats.flatMap(({ heldChanges = [], refusedChanges = [] }) => [...heldChanges, ...refusedChanges]);
  const outgoing = [...queued, ...client().outbox, ...changes].filter(({ replyTo }) => replyTo !== marksId);
  const messages = new Map([...bubbles.map(({ id, chat }) => [id, chat] as const), ...outgoing.map(({ id, conversation }) => [id, conversation] as const)]);
  const drafts = chats.map(({ id }) => id).filter((id) => draftOf(id).text.trim() || draftOf(id).edit);
  const recorded = recordings.peek().map(({ chat }) => chat);

  const affected = [...new Set([...messages.values(), ...drafts, ...recorded])];
  if (affected.length === 0) return "";
  const names = affected.slice(0, chatsNamed).map((chat) => isolate(chatTitle(chat)));
  if (affected.length > chatsNamed) names.push("…");
  return [
    messages.size > 0 && plural(messages.size, "{count} message will not be sent.", "{count} messages will not be sent."),
    drafts.length > 0 && plural(drafts.length, "{count} draft will be deleted.", "{count} drafts will be deleted."),
    recorded.length > 0 && t("Your recording will be deleted."),
    t("Nothing brings back what is unsent. See: {names}", { names: new Intl.ListFormat(locale, { type: "unit" }).format(names) }),
  ].filter(Boolean).join(" ");
}

/** Makes the browser ask before it closes or reloads a tab with work that is not stored. Drafts, uploads and the outbox are. */
export function guardUnload(): void {
  addEventListener("beforeunload", (event) => {
    const entered = [...document.querySelectorAll("dialog, .layer")].some(holdsInput);
    const recording = recordings.peek().length > 0;
    if (!isLeaving() && (entered || recording || isStoring())) event.preventDefault();
  });
}
