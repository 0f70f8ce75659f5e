import { showEncryption } from "../encryption/marks";
import { isGroup } from "../history/model";
import { nameOf, presenceText, profileOf } from "../state/people";
import { me } from "../state/session";
import { Avatar } from "../ui/Avatar";
import { confirm } from "../ui/Dialog";
import { Panel } from "../ui/Panel";
import { RichText } from "../ui/RichText";
import { attempt } from "../ui/toast";
import { GroupInfo } from "./groups/GroupInfo";
import { blocked, contacts, setBlocked, setContact } from "./lists";
import { MuteRow } from "./Mute";
import { ActionRow } from "./parts";

export function Info({ chat }: { chat: string }) {
  return isGroup(chat) ? <GroupInfo key={chat} id={chat} /> : <UserInfo key={chat} user={chat} />;
}

function UserInfo({ user }: { user: string }) {
  const { about } = profileOf(user);
  const isContact = contacts.value.includes(user);
  const block = async () => {
    const text = "You will get no messages or calls from this user, who is not told. You still see each other in groups.";
    if (await confirm(`Block ${nameOf(user)}?`, text, "Block")) await setBlocked(user, true);
  };
  return (
    <Panel title="Contact info">
      <div class="hero">
        <Avatar id={user} size={112} />
        <h3><bdi>{nameOf(user)}</bdi></h3>
        <p class="muted">{[user, presenceText(user)].filter(Boolean).join(" · ")}</p>
        {about && <p class="about"><RichText text={about} /></p>}
      </div>
      {user !== me() && (
        <div class="rows divided">
          <ActionRow
            icon={isContact ? "user" : "userPlus"} label={isContact ? "Remove from contacts" : "Add to contacts"} hint="Contacts can see your status posts"
            run={() => attempt(setContact(user, !isContact))}
          />
          <ActionRow icon="lock" label="Safety number" hint="Check that no one else can read this chat" run={() => showEncryption(user)} />
          <MuteRow chat={user} />
          {blocked.value.includes(user) ? (
            <ActionRow icon="block" label="Unblock" run={() => attempt(setBlocked(user, false))} />
          ) : (
            <ActionRow icon="block" label="Block" danger run={() => attempt(block())} />
          )}
        </div>
      )}
    </Panel>
  );
}
