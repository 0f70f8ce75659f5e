import { signal } from "@preact/signals";

/** The ids of the open conversation's selected messages, while the user is selecting. */
export const selection = signal<string[] | undefined>(undefined);

export function toggleSelected(id: string): void {
  const ids = selection.value ?? [];
  selection.value = ids.includes(id) ? ids.filter((other) => other !== id) : [...ids, id];
}

export function endSelection(): void {
  selection.value = undefined;
}
