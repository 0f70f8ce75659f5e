// Tells the page what happens in the user's conversations.
import { computed } from "@preact/signals";
import { isAmendment, isSuspect, waitsForRecipient } from "../../../client/src/internal";
import { chatList } from "../state/chats";
import { client } from "../state/session";
import type { Host } from "./contract";

export function forwardEvents({ emit }: Host): void {
  client().onAny((event) => {
    if (event.type === "group") {
      emit("group", { conversation: event.group, change: event.change });
    } else if (event.type === "failed" && !waitsForRecipient(event.message, event.error)) {
      emit("failed", { id: event.message.id, conversation: event.message.conversation, code: event.error.reason === "encrypted" ? "encrypted" : event.error.code, message: event.error.message });
    } else if (event.type === "message" || event.type === "sent") {
      const { id, conversation, from, content, protection } = event.message;
      if (content.type !== "raw" && !isAmendment(content) && !isSuspect(protection)) emit(event.type, { id, conversation, from: from.user, content });
    }
  });
  computed(() => chatList.value.reduce((sum, { unread }) => sum + unread.length, 0)).subscribe((count) => emit("unread", { count }));
}
