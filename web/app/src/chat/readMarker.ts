import { canBeUnread, type Message } from "../../../client/src/internal";

/**
 * Decides up to which message a chat is marked as read while the view is not scrolled to the end. A read mark also
 * covers all earlier messages. So the mark advances only while the user scrolls down from the first unread message, and
 * not after a jump beyond that message.
 */
export class ReadMarker {
  #following = false;

  noteJump(): void {
    this.#following = false;
  }

  /**
   * Returns the `order` of the last unread message in view, or undefined if the read mark must not advance. `unread`
   * lists the `order` of each unread message, lowest first.
   */
  advance(inView: Message[], unread: number[], me: string): number | undefined {
    const orders = inView.filter((message) => canBeUnread(message, me)).map(({ order }) => order);
    const [firstUnread = 0] = unread;
    this.#following ||= orders.some((order) => order <= firstUnread);
    return this.#following ? unread.findLast((order) => orders.includes(order)) : undefined;
  }
}
