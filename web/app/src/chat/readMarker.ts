import { canBeUnread, type Message } from "../../../client/src/internal";

/**
 * Decides up to which message a chat is marked as read while the view is not scrolled to the end. A read mark also
 * covers all earlier messages. So the mark advances only while the user scrolls on from the first unread message, and
 * not after a jump beyond that message.
 */
export class ReadMarker {
  #following = false;

  noteJump(): void {
    this.#following = false;
  }

  /**
   * Returns the order up to which the chat is read, if that order has increased. `unread` has the orders of the unread
   * messages, lowest first.
   */
  advance(inView: Message[], unread: number[], me: string): number | undefined {
    const orders = inView.filter((message) => canBeUnread(message, me)).map(({ order }) => order);
    const [firstUnread = 0] = unread;
    this.#following ||= orders.some((order) => order <= firstUnread);
    return this.#following ? unread.findLast((order) => orders.includes(order)) : undefined;
  }
}
