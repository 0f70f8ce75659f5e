// Tells the server what the user has read, and which unread messages are gone.
import { hasCode } from "../errors.js";
import type { Model } from "./model.js";
import { isChannel, isStranger } from "./rules/kinds.js";
import { markSeen } from "./rules/unread.js";
import { checkOwner } from "./sync/owners.js";
import { coalesce } from "./tasks.js";

const retryMs = 3000;

/**
 * Marks a chat's messages as read, up to the message whose `order` is `upTo`. Without `upTo`, marks all messages. Does
 * nothing in a chat with a stranger, who must not learn that their messages were read.
 */
export async function markRead(model: Model, id: string, upTo = Infinity): Promise<void> {
  const unchecked = model.chats.get(id);
  if (unchecked?.newDevice && model.online) await checkOwner(model, unchecked).catch(() => undefined);
  const chat = model.chats.get(id);
  if (!chat || chat.newDevice) return;
  const order = Math.min(upTo, chat.received);
  if (order <= chat.seen || isStranger(id, chat, model.me)) return;
  await model.update(id, (stored) => markSeen(stored, order));
  // This comes second, so that it covers a placeholder that was replaced before the write.
  if (!isChannel(chat) && !chat.left) model.client.read(id, order);
}

/** Keeps the server's counts, and so the badges, equal to the list's. */
export function startDismissing(model: Model): void {
  const dismissAll = coalesce(async () => {
    if (!model.client.state.synced) return;
    try {
      for (const { id, gone } of model.chats.values()) if (gone?.length) await dismiss(model, id, gone);
    } catch {
      model.later("dismiss", retryMs, dismissAll);
    }
  });
  model.loaded.add(() => void dismissAll());
  model.client.on("state", () => void dismissAll());
  void dismissAll();
}

async function dismiss(model: Model, id: string, orders: number[]): Promise<void> {
  await model.client.conversations.dismiss(id, orders).catch((error: unknown) => {
    if (!hasCode(error, "not_found")) throw error;
  });
  await model.update(id, (chat) => (chat.gone = chat.gone?.filter((order) => !orders.includes(order))));
  await model.refresh();
}
