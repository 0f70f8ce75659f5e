// The SDK's window of a conversation, as signals.
import { signal } from "@preact/signals";
import { MessageWindow, windowStep, type Slice } from "../../../client/src/chats/window";
import { model } from "../history/database";

export function openWindow(chat: string) {
  const slice = signal<Slice | undefined>(undefined);
  const fetching = signal<"running" | "done" | "failed">("running");
  const view = new MessageWindow(model(), chat, {
    capacity: 3 * windowStep,
    onSlice: (loaded) => (slice.value = loaded),
    onFetch: (state) => (fetching.value = state),
  });
  return Object.assign(view, { slice, fetching });
}
