// What the loader of <rookery-chat> and its frame share. The types that a page uses belong to the npm package.
// Sites and browsers keep copies of the loader, so it may be older or newer than the app. Add only optional members to Host and Embedded.
import type { ChatElement, Custom } from "../../../client/src/element.js";
import type { Credentials } from "../../../client/src/index.js";

export type { ChatElement, Custom, CustomMessage, GetToken, LoggedOut, Renderer, Renderers } from "../../../client/src/element.js";

/** The element, as the app in its frame sees it. */
export interface Host {
  element: ChatElement;
  /** The server's address, with a slash at the end. */
  url: string;
  user: string;
  encrypt: boolean;
  language: string | undefined;
  /** Empty for the inbox. */
  conversation: string;
  /** The app sets this to the answer of `getToken`, until the store has the device. A logout meanwhile unlinks that device. */
  linking?: Promise<Credentials | undefined>;
  attach: (app: Embedded) => void;
  emit: (name: string, detail: unknown) => void;
  /** Tells the page of an error. */
  report: (error: unknown) => void;
  /** Replaces the frame with an error. */
  fail: (error: unknown) => void;
  restart: () => void;
}

/** The app, as the element sees it. */
export interface Embedded {
  /** Applies the element's conversation, renderers and style sheet. */
  update(): void;
  send(content: string | Custom, conversation: string): Promise<string>;
  edit(id: string, content: Custom, conversation: string): Promise<void>;
  /** Unlinks the device, and removes its login from the store. The loader erases what is left. */
  logout(options?: LogoutOptions): Promise<void>;
  logoutNotice: Notice;
}

export interface LogoutOptions {
  discard: boolean;
  /** The app awaits this when it has nothing more to send, before it asks the server to unlink the device. */
  beforeUnlink?: () => Promise<void>;
}

/** What the element shows in place of its frame. */
export interface Notice {
  lang: string;
  text: string;
  /** The label of the button. */
  retry: string;
}

export interface HostedFrame extends HTMLIFrameElement {
  rookery?: Host;
}
