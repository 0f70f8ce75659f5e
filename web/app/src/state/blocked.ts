import { signal } from "@preact/signals";

/** The users whom this user has blocked. panels/lists.ts keeps the list up to date. */
export const blocked = signal<string[]>([]);
