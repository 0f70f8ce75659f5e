// Who can read the user's status posts.
import { useEffect } from "preact/hooks";
import { changeMark, hasMark, isQuiet, statusAudience } from "../../../../client/src/internal";
import { onChange, write } from "../../history/database";
import { messagesFrom, positionBefore } from "../../history/queries";
import { chatOf, everyChat, summaryOf } from "../../state/chats";
import { publishMarks } from "../../state/marks";
import { nameOf } from "../../state/people";
import { me } from "../../state/session";
import { formatWhen } from "../../text/format";
import { t } from "../../text/language";
import { attempt } from "../../ui/toast";
import { setContact } from "../lists";
import { LongList, Person, useLoad } from "../parts";

const maxNotices = 200;

export type Audience = "all" | "except" | "only";
const limited = ["only", "except"] as const;

/** The last post's audience. Marks carry it to the user's other devices: the kind in the user's own chat, and the list in the contacts' chats. */
export function lastAudience(): Audience {
  return limited.find((kind) => hasMark(chatOf(me()), `audience:${kind}`)) ?? "all";
}

/** Each kind has its own list, so that those who were left out do not become the only readers. */
export function lastChosen(audience: Audience): string[] {
  if (audience === "all") return [];
  return everyChat().filter((chat) => chat.id !== me() && hasMark(chat, `audience:${audience}`)).map(({ id }) => id);
}

export async function keepAudience(audience: Audience, chosen: string[]): Promise<void> {
  const listed = [...lastChosen(audience), ...chosen];
  await write(async (writer) => {
    const set = async (id: string, kind: (typeof limited)[number], on: boolean) => {
      const chat = await writer.chat(id);
      if (hasMark(chat, `audience:${kind}`) !== on) changeMark(chat, `audience:${kind}`, on, writer.serverTime());
    };
    if (audience !== "all") for (const user of listed) await set(user, audience, chosen.includes(user));
    for (const kind of limited) await set(me(), kind, kind === audience);
  });
  publishMarks();
}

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
