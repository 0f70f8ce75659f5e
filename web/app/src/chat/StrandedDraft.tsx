import { copy } from "../panels/parts";
import { draftOf, updateDraft } from "../state/drafts";
import { t } from "../text/language";

/** The draft of a chat to which the user can no longer write. */
export function StrandedDraft({ chat }: { chat: string }) {
  const { text } = draftOf(chat);
  if (!text.trim()) return null;
  return (
    <div class="stranded-draft" role="group" aria-label={t("Draft:")}>
      <p><span class="typing">{t("Draft:")}</span> <bdi>{text}</bdi></p>
      <button type="button" class="link-button" onClick={() => void copy(text)}>{t("Copy")}</button>
      <button type="button" class="link-button" onClick={() => updateDraft(chat, { text: "", replyTo: undefined })}>{t("Discard")}</button>
    </div>
  );
}
