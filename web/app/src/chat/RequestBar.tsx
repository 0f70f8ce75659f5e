import { hasMark, isGroup } from "../../../client/src/internal";
import { setBlocked } from "../panels/lists";
import { showReport } from "../panels/showReport";
import { chatOf } from "../state/chats";
import { closeChat } from "../state/navigation";
import { nameOf } from "../state/people";
import { accept, acceptsAsContact, isRequest } from "../state/requests";
import { client } from "../state/session";
import { t } from "../text/language";
import { attempt } from "../ui/toast";

export function RequestBar({ chat }: { chat: string }) {
  if (!isRequest(chat)) return null;
  const group = isGroup(chat);
  const stranger = group ? chatOf(chat)?.addedBy : chat;
  const mayLeave = group && !chatOf(chat)?.left;
  const leave = async () => {
    await client().groups.leave(chat);
    closeChat();
  };
  const block = async (user: string) => {
    await setBlocked(user, true);
    if (mayLeave) await leave();
  };
  return (
    <div class="request" role="group" aria-label={t("Message request")}>
      {group ? (
        <p>
          {stranger && t("{name} added you, and is not among your contacts.", { name: nameOf(stranger) })}{" "}
          {t("Until you accept or answer, the members cannot see that you have read this.")}{" "}
          {t("Links work once you accept.")}
        </p>
      ) : (
        <p>
          {hasMark(chatOf(chat), "owner") && <strong>{t("This is not the person whom you knew under this username.")} </strong>}
          {t("Until you accept or answer, {name} cannot call you or see that you have read this.", { name: nameOf(chat) })}{" "}
          {t("Links work once you accept.")}{" "}
          {acceptsAsContact(chat) && t("Accepting adds them to your contacts.")}
        </p>
      )}
      <div class="actions">
        {stranger && <button type="button" class="button" onClick={() => showReport(stranger, chat)}>{t("verb|Report")}</button>}
        {stranger && <button type="button" class="button" onClick={() => attempt(block(stranger))}>{mayLeave ? t("Block and leave") : t("Block")}</button>}
        {mayLeave && <button type="button" class="button" onClick={() => attempt(leave())}>{t("Leave")}</button>}
        <button type="button" class="button primary" onClick={() => attempt(accept(chat))}>{t("Accept")}</button>
      </div>
    </div>
  );
}
