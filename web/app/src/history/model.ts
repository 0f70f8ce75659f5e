// The parts of the SDK's model of a chat that the views use. The app needs more than its public API, and is built with its source.
export { isGroup } from "../../../client/src/ids";
export type { Tick } from "../../../client/src/chats/api";
export * from "../../../client/src/chats/rules/amend";
export * from "../../../client/src/chats/rules/kinds";
export * from "../../../client/src/chats/rules/marks";
export * from "../../../client/src/chats/rules/markup";
export * from "../../../client/src/chats/rules/mentions";
export * from "../../../client/src/chats/rules/notices";
export * from "../../../client/src/chats/rules/permissions";
export * from "../../../client/src/chats/rules/polls";
export * from "../../../client/src/chats/rules/positions";
export * from "../../../client/src/chats/rules/reports";
export * from "../../../client/src/chats/rules/rows";
export * from "../../../client/src/chats/rules/spans";
export * from "../../../client/src/chats/rules/ticks";
export * from "../../../client/src/chats/rules/timers";
export * from "../../../client/src/chats/rules/unfetched";
export * from "../../../client/src/chats/rules/unread";
export * from "../../../client/src/chats/rules/unsent";

export interface Person {
  user: string;
  name?: string;
  picture?: string;
  about?: string;
  bot?: boolean;
  /** The server has no such user. */
  missing?: boolean;
  fetchedAt?: number;
}
