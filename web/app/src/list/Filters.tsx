import { hasMark } from "../../../client/src/internal";
import { chatList } from "../state/chats";
import { plural, t } from "../text/language";
import { filter, isUnread, setFilter } from "./arrange";

export function Filters() {
  if (chatList.value.length === 0) return null;
  const archived = chatList.value.filter((chat) => hasMark(chat, "archive"));
  const unread = archived.filter(isUnread).length;
  const choice = (value: typeof filter.value) => ({ "aria-pressed": filter.value === value, onClick: () => setFilter(value) });
  return (
    <div class="filters" role="group" aria-label={t("Filter the list")}>
      <button type="button" {...choice("all")}>{t("chats|All")}</button>
      <button type="button" {...choice("unread")}>{t("chats|Unread")}</button>
      {(archived.length > 0 || filter.value === "archived") && (
        <button type="button" {...choice("archived")}>
          {t("chats|Archived")}
          {unread > 0 && <span class="badge quiet">{unread}<span class="visually-hidden"> {plural(unread, "after a number|unread", "after a number|unread")}</span></span>}
        </button>
      )}
    </div>
  );
}
