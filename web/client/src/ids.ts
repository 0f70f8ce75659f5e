import { invalid } from "./errors.js";
import type { Conversation } from "./types.js";

export function toHex(bytes: Uint8Array): string {
  return Array.from(bytes, (b) => b.toString(16).padStart(2, "0")).join("");
}

/** Returns a new message id: a UUID of version 7. */
export function newId(): string {
  const random = toHex(crypto.getRandomValues(new Uint8Array(10)));
  const time = Date.now().toString(16).padStart(12, "0");
  const variant = (8 + (parseInt(random.charAt(3), 16) % 4)).toString(16);
  return `${time.slice(0, 8)}-${time.slice(8)}-7${random.slice(0, 3)}-${variant}${random.slice(4, 7)}-${random.slice(7, 19)}`;
}

/** When an id of `newId` was made. */
export function timeOfId(id: string): number | undefined {
  return /^[\da-f]{8}-[\da-f]{4}-7/.test(id) ? parseInt(id.slice(0, 8) + id.slice(9, 13), 16) : undefined;
}

/** Reports whether a conversation is a group or a channel. */
export function isGroup(conversation: Conversation): boolean {
  return conversation.startsWith("g_");
}

/** Checks the id of a user or a group. */
export function checkName(field: string, id: unknown): string {
  if (typeof id !== "string") throw invalid(`${field}: must be a string, not ${id === null ? "null" : typeof id}`);
  if (!/^[\w+.@-]{1,64}$/.test(id)) {
    throw invalid(`${field}: must be 1 to 64 of the characters A-Z a-z 0-9 + - _ . @`);
  }
  return id;
}

/** Checks a message id, and returns it in lower case as the server does. */
export function checkMessageId(field: string, id: string): string {
  if (!/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(id) || /^[0-]+$/.test(id)) throw invalid(`${field}: must be a UUID`);
  return id.toLowerCase();
}

export function checkCount(field: string, n: number, most = Number.MAX_SAFE_INTEGER): number {
  if (!Number.isInteger(n) || n < 0 || n > most) throw invalid(`${field}: must be a whole number from 0 to ${most}`);
  return n;
}

/** Refuses an option that would be ignored, such as a misspelt one, unless it has no value. */
export function checkOptionNames<T extends object>(options: T, names: (keyof T & string)[]): void {
  const unknown = Object.entries(options).find(([name, value]) => value !== undefined && value !== null && !(names as string[]).includes(name));
  if (unknown) throw invalid(`${unknown[0]}: is not an option of this call, which takes ${names.join(", ")}`);
}

/** Escapes one segment of a path. It refuses dots, which a URL would resolve to another path. */
export function segment(field: string, id: string): string {
  if (/^\.{0,2}$/.test(id)) throw invalid(`${field}: must not be empty or dots`);
  return encodeURIComponent(id);
}

export function userSegment(user: string): string {
  return /^\.\.?$/.test(checkName("user", user)) ? `user:${user}` : encodeURIComponent(user);
}
