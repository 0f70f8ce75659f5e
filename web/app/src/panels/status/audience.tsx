// Who can read the user's status posts.
import { useEffect } from "preact/hooks";
import { isQuiet, statusAudience } from "../../../../client/src/internal";
import { onChange } from "../../history/database";
import { messagesFrom, positionBefore } from "../../history/queries";
import { summaryOf } from "../../state/chats";
import { nameOf } from "../../state/people";
import { formatWhen } from "../../text/format";
import { t } from "../../text/language";
import { attempt } from "../../ui/toast";
import { setContact } from "../lists";
import { LongList, Person, useLoad } from "../parts";

const maxNotices = 200;

/** The changes of the audience, warnings first and then the newest. */
export function AudienceNotices() {
  const notices = useLoad(async () => messagesFrom(statusAudience, await positionBefore(statusAudience, undefined, maxNotices - 1), maxNotices));
  useEffect(() => onChange((chats) => chats.includes(statusAudience) && notices.reload()), []);
  const sorted = [...(notices.value ?? [])].reverse().sort((a, b) => Number(isQuiet(a.body)) - Number(isQuiet(b.body)));
  if (sorted.length === 0) return null;
  return (
    <>
      <h3 class="section-title">{t("Who can read your posts")}</h3>
      <LongList
        label={t("Who can read your posts")} items={sorted}
        row={(notice) => <li key={notice.id} class={isQuiet(notice.body) ? "hint note" : "hint note error-text"}>{summaryOf(notice)} · {formatWhen(notice.time)}</li>}
      />
    </>
  );
}

/** Warns of contacts that none of the user's approved devices added. */
export function UnannouncedContacts({ users, changed }: { users: string[]; changed: () => void }) {
  if (users.length === 0) return null;
  const decide = (user: string, keep: boolean) => () => attempt(setContact(user, keep).then(changed));
  return (
    <div class="caution" role="alert">
      <p>{t("These contacts would read this post, but none of your approved devices is known to have added them. Remove any that you did not add, and change your password.")}</p>
      <LongList
        label={t("Unconfirmed contacts")} items={users}
        row={(user) => (
          <li key={user} class="row">
            <Person user={user} />
            <button type="button" class="link-button" aria-label={t("Keep {name}", { name: nameOf(user) })} onClick={decide(user, true)}>{t("Keep")}</button>
            <button type="button" class="link-button error-text" aria-label={t("Remove {name}", { name: nameOf(user) })} onClick={decide(user, false)}>{t("Remove")}</button>
          </li>
        )}
      />
    </div>
  );
}
