import { canBeUnread, type Message } from "../../../client/src/internal";

/**
 * Decides how far a chat counts as read while the view is not at its end. A read mark also covers all earlier messages. The mark
 * therefore follows the view only from the first unread message onwards, and not after a jump beyond that message.
 */
export class ReadMarker {
  #following = false;

  noteJump(): void {
    this.#following = false;
  }

  /** Returns the order up to which the chat is read, if that order has increased. `unread` has the unread orders, lowest first. */
  advance(inView: Message[], unread: number[], me: string): number | undefined {
    const orders = inView.filter((message) => canBeUnread(message, me)).map(({ order }) => order);
    const [firstUnread = 0] = unread;
    this.#following ||= orders.some((order) => order <= firstUnread);
    return this.#following ? unread.findLast((order) => orders.includes(order)) : undefined;
  }
}
