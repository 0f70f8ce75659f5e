import { setBlocked } from "../panels/lists";
import { showReport } from "../panels/showReport";
import { nameOf } from "../state/people";
import { accept, acceptsAsContact, isRequest } from "../state/requests";
import { t } from "../text/language";
import { attempt } from "../ui/toast";

export function RequestBar({ chat }: { chat: string }) {
  if (!isRequest(chat)) return null;
  return (
    <div class="request" role="group" aria-label={t("Message request")}>
      <p>
        {t("Until you accept or answer, {name} cannot call you or see that you have read this.", { name: nameOf(chat) })}{" "}
        {acceptsAsContact(chat) && t("Accepting adds them to your contacts.")}
      </p>
      <div class="actions">
        <button type="button" class="button" onClick={() => showReport(chat, chat)}>{t("verb|Report")}</button>
        <button type="button" class="button" onClick={() => attempt(setBlocked(chat, true))}>{t("Block")}</button>
        <button type="button" class="button primary" onClick={() => attempt(accept(chat))}>{t("Accept")}</button>
      </div>
    </div>
  );
}
