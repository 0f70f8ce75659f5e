import { excerpt } from "../text/search";

/** Within this many pixels of the end, the user counts as being at the end. */
const endSlack = 32;

/** A message is in view once it is this many pixels inside the view's edges. */
const edgeMargin = 24;

/** A message, and its distance in pixels from the top of the view. */
export interface Place {
  id: string;
  offset: number;
}

/** Keeps what the user looks at in place while messages come, go and change size. Safari has no scroll anchoring of its own. */
export class Scroller {
  /** Whether the view stays at the end. */
  pinned = true;
  readonly #box: HTMLElement;
  #scrollTop = 0;
  /** The first visible messages with their offsets. The later ones stand in if the first is deleted. */
  #anchors: [HTMLElement, number][] = [];

  constructor(box: HTMLElement) {
    this.#box = box;
  }

  get toTop(): number {
    return this.#box.scrollTop;
  }

  get toEnd(): number {
    return this.#box.scrollHeight - this.#box.clientHeight - this.#box.scrollTop;
  }

  get visible(): boolean {
    return this.#box.clientHeight > 0;
  }

  /** What the user last looked at, unless that was the end. */
  get place(): Place | undefined {
    const [anchor] = this.#anchors;
    if (this.pinned || !anchor) return undefined;
    return { id: anchor[0].dataset["id"] ?? "", offset: anchor[1] - this.#scrollTop };
  }

  /** The ids of the messages that are on screen. */
  get idsInView(): string[] {
    const [top, bottom] = [this.toTop + edgeMargin, this.toTop + this.#box.clientHeight - edgeMargin];
    return [...this.#box.querySelectorAll<HTMLElement>(".message")]
      .filter(({ offsetTop, offsetHeight }) => offsetTop < bottom && offsetTop + offsetHeight > top)
      .flatMap(({ dataset }) => (dataset["album"] ?? dataset["id"] ?? "").split(" "));
  }

  /** Notes a scroll. Only moving up leaves the end: content that grows does not. */
  scrolled(hasNewer: boolean): void {
    if (!this.visible) return;
    this.pinned = (!hasNewer && this.toEnd < endSlack) || (this.pinned && this.toTop >= this.#scrollTop);
    this.remember();
  }

  remember(): void {
    if (!this.visible) return;
    const top = (this.#scrollTop = this.#box.scrollTop);
    const messages = this.pinned ? [] : [...this.#box.querySelectorAll<HTMLElement>(".message")];
    const first = messages.findIndex((message) => message.offsetTop >= top);
    this.#anchors = messages.slice(first).slice(0, 3).map((message) => [message, message.offsetTop]);
  }

  restore(): void {
    if (!this.visible) return;
    const shift = this.#anchorShift();
    if (this.pinned) this.#box.scrollTop = this.#box.scrollHeight;
    else if (shift !== 0) this.#box.scrollTop = this.#scrollTop + shift;
    this.remember();
  }

  /** An album gets a new element when its first photo changes. */
  #anchorShift(): number {
    for (const [remembered, offset] of this.#anchors) {
      const element = remembered.isConnected ? remembered : this.#find(remembered.dataset["id"] ?? "");
      if (element) return element.offsetTop - offset;
    }
    return 0;
  }

  #find(id: string): HTMLElement | null {
    const value = CSS.escape(id);
    return this.#box.querySelector<HTMLElement>(`.message:is([data-id="${value}"], [data-album~="${value}"])`);
  }

  /** Scrolls a message into view, by default to its upper part. */
  reveal(id: string, hasNewer: boolean, offset = this.#box.clientHeight / 3): HTMLElement | undefined {
    const element = this.#find(id);
    if (!element) return undefined;
    this.#box.scrollTop = element.offsetTop - offset;
    this.pinned = false;
    this.scrolled(hasNewer);
    return element;
  }

  /** Scrolls on from a message's start, if its first match of a folded word is below the view. */
  revealWord(message: HTMLElement, word: string): void {
    const texts = document.createTreeWalker(message.querySelector(".text") ?? message, NodeFilter.SHOW_TEXT);
    for (let node = texts.nextNode(); node; node = texts.nextNode()) {
      const [, match] = excerpt(node.textContent ?? "", word);
      if (!match) continue;
      const range = new Range();
      range.selectNodeContents(node);
      range.setStart(node, node.textContent?.indexOf(match) ?? 0);
      const [line] = range.getClientRects();
      const view = this.#box.getBoundingClientRect();
      if (line && line.bottom > view.bottom) this.#box.scrollTop += line.top - view.top - view.height / 2;
      return this.remember();
    }
  }
}
