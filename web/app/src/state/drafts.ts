// Drafts are in localStorage, whose writes are synchronous, so a reload cannot lose a keystroke.
import { keyedSignals } from "./keyed";
import { accountPrefix } from "./session";

export interface Draft {
  text: string;
  replyTo?: string;
  /** An edit in progress. It leaves `text` as it is. */
  edit?: { id: string; text: string };
}

export const draftPrefix = `${accountPrefix}draft.`;
const drafts = keyedSignals<Draft>((chat) => parse(localStorage.getItem(draftPrefix + chat)));

function parse(stored: string | null): Draft {
  return stored ? (JSON.parse(stored) as Draft) : { text: "" };
}

addEventListener("storage", ({ key, newValue }) => {
  if (key?.startsWith(draftPrefix)) drafts(key.slice(draftPrefix.length)).value = parse(newValue);
});

export function draftOf(chat: string): Draft {
  return drafts(chat).value;
}

function persist(chat: string): void {
  const draft = drafts(chat).peek();
  if (draft.text || draft.replyTo || draft.edit) localStorage.setItem(draftPrefix + chat, JSON.stringify(draft));
  else localStorage.removeItem(draftPrefix + chat);
}

export function updateDraft(chat: string, change: Partial<Draft>): void {
  drafts(chat).value = { ...drafts(chat).peek(), ...change };
  persist(chat);
}

/**
 * Empties the composer at once, but keeps the stored draft until `send` reports that the message is saved. A reload
 * then finds either the draft or the message. A failure before that restores the draft. An edit in progress stays.
 */
export async function sendDraft(chat: string, send: (draft: Draft, onSaved: () => void) => Promise<unknown>): Promise<void> {
  const { edit, ...draft } = drafts(chat).peek();
  drafts(chat).value = { text: "", edit };
  let saved = false;
  const onSaved = () => {
    saved = true;
    persist(chat);
  };
  try {
    await send(draft, onSaved);
  } finally {
    if (!saved) updateDraft(chat, { ...draft, text: draft.text + drafts(chat).peek().text });
  }
}

/** Returns the message that the draft replies to, for an attachment that answers it instead. */
export function takeReply(chat: string): string | undefined {
  const { replyTo } = drafts(chat).peek();
  updateDraft(chat, { replyTo: undefined });
  return replyTo;
}
