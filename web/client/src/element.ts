// <rookery-chat> for a page that a bundler builds. docs/reference/element.md describes the element.
import type { Credentials, Data } from "./index.js";

/** Asks the application's backend to link a device, and returns the server's answer. */
export type GetToken = (request: { user: string }) => Promise<Credentials>;

export interface Custom {
  type: string;
  data?: Data;
  /** For the list of chats, and for clients that do not know the type. */
  text: string;
}

export interface CustomMessage extends Custom {
  id: string;
  conversation: string;
  from: string;
}

/** The signal ends when the result is no longer shown. */
export type Renderer = (message: CustomMessage, signal: AbortSignal) => Node | string | null | undefined;
export type Renderers = Record<string, Renderer>;

export interface LoggedOut {
  /** The device that may still be linked, if any. Its tokens are erased. */
  linkedDevice?: number;
}

/** The members of the element that are not attributes. */
export interface ChatElement extends HTMLElement {
  getToken?: GetToken;
  renderers?: Renderers;
  /** Resolves with the message's id once it is stored for sending. */
  send(content: string | Custom, conversation?: string): Promise<string>;
  /** Replaces one of the user's custom messages. Resolves once the edit is stored for sending. */
  edit(id: string, content: Custom, conversation?: string): Promise<void>;
  /**
   * Sends what waits, unlinks the device, and erases the user's data from this browser. If something is still unsent, it rejects with the reason `unsent`.
   * `discard` drops the unsent messages instead. `force` drops them too, also erases if the server cannot be reached, and needs only `user`.
   */
  logout(options?: { discard?: boolean; force?: boolean }): Promise<LoggedOut>;
}

/** The element, with the properties that mirror its attributes. */
export interface RookeryChatElement extends ChatElement {
  user: string;
  /** Empty for the inbox. */
  conversation: string;
  encrypt: boolean;
  stylesheet: string;
}

declare global {
  /** The node's address, for the element's script. Only defineElement sets it. */
  var rookeryChatServer: string | undefined;

  interface HTMLElementTagNameMap {
    "rookery-chat": RookeryChatElement;
  }
}

/**
 * Defines <rookery-chat> from the package's copy of its script, so that users can log out while the node is down.
 * The chat itself comes from the node at `server`. A page has one node: a later call does nothing.
 */
export async function defineElement(server: string): Promise<void> {
  if (typeof server !== "string" || !server) throw new TypeError("defineElement needs the node's address, such as https://chat.example.org");

  globalThis.rookeryChatServer ??= new URL(server, document.baseURI).href;
  await import("./rookery-chat.js");
}
