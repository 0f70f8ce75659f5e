import { signal } from "@preact/signals";

/** The users whom this user has blocked. panels/lists.ts keeps it current. */
export const blocked = signal<string[]>([]);
