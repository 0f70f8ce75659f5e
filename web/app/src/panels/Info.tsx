import { isGroup } from "../../../client/src/internal";
import { showEncryption } from "../encryption/marks";
import { nameOf, presenceText, profileOf } from "../state/people";
import { client, may, me } from "../state/session";
import { t } from "../text/language";
import { Avatar } from "../ui/Avatar";
import { confirm } from "../ui/Dialog";
import { Panel } from "../ui/Panel";
import { RichText } from "../ui/RichText";
import { attempt } from "../ui/toast";
import { GroupInfo } from "./groups/GroupInfo";
import { blocked, contacts, setBlocked, setContact } from "./lists";
import { MuteRow } from "./Mute";
import { ActionRow } from "./parts";
import { showReport } from "./showReport";

export function Info({ chat }: { chat: string }) {
  return isGroup(chat) ? <GroupInfo key={chat} id={chat} /> : <UserInfo key={chat} user={chat} />;
}

function UserInfo({ user }: { user: string }) {
  const { about, bot } = profileOf(user);
  const isContact = contacts.value.includes(user);
  const block = async () => {
    const text = t("You will get no messages or calls from this user, who is not told. You still see each other in groups.");
    if (await confirm(t("Block {name}?", { name: nameOf(user) }), text, t("Block"))) await setBlocked(user, true);
  };
  return (
    <Panel title={t("Contact info")}>
      <div class="hero">
        <Avatar id={user} size={112} />
        <h3><bdi>{nameOf(user)}</bdi></h3>
        <p class="muted">{[bot && t("Bot"), user, presenceText(user)].filter(Boolean).join(" · ")}</p>
        {about && <p class="about"><RichText text={about} /></p>}
      </div>
      {user !== me() && (
        <div class="rows divided">
          <ActionRow
            icon={isContact ? "user" : "userPlus"} label={isContact ? t("Remove from contacts") : t("Add to contacts")} hint={t("Contacts can see your status posts")}
            run={() => attempt(setContact(user, !isContact))}
          />
          {may("encrypt") && client().encryption.enabled && <ActionRow icon="lock" label={t("Safety number")} hint={t("Check that no one else can read this chat")} run={() => showEncryption(user)} />}
          <MuteRow chat={user} />
          {blocked.value.includes(user) ? (
            <ActionRow icon="block" label={t("Unblock")} run={() => attempt(setBlocked(user, false))} />
          ) : (
            <ActionRow icon="block" label={t("Block")} danger run={() => attempt(block())} />
          )}
          <ActionRow icon="alert" label={t("verb|Report")} danger run={() => showReport(user, user)} />
        </div>
      )}
    </Panel>
  );
}
