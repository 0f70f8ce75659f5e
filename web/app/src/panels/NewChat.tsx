import { useState } from "preact/hooks";
import { openPanel } from "../state/navigation";
import { nameOf } from "../state/people";
import { may, mayFindPeople, me } from "../state/session";
import { t } from "../text/language";
import { rich } from "../text/rich";
import { showDialog } from "../ui/Dialog";
import { IconButton } from "../ui/Icon";
import { Empty, Panel } from "../ui/Panel";
import { attempt } from "../ui/toast";
import { JoinDialog } from "./groups/invitations";
import { NewGroup } from "./groups/NewGroup";
import { contacts, setContact } from "./lists";
import { ActionRow, LongList, Person } from "./parts";
import { Finder, knownUsers, matches, startChat } from "./people";
import { MyLinkRow } from "./userLinks";

export function NewChat() {
  const [query, setQuery] = useState("");
  const users = knownUsers().filter((user) => matches(user, query));
  const saved = new Set(contacts.value);
  const section = (title: string, items: string[]) =>
    items.length > 0 && (
      <>
        <h3 class="section-title">{title}</h3>
        <LongList
          label={title} items={items}
          row={(user) => (
            <li key={user}>
              <button type="button" class="row" onClick={() => startChat(user)}><Person user={user} /></button>
              {!saved.has(user) && <IconButton icon="userPlus" label={t("Add {name} to contacts", { name: nameOf(user) })} onClick={() => attempt(setContact(user, true))} />}
            </li>
          )}
        />
      </>
    );
  return (
    <Panel title={t("New chat")}>
      <Finder query={query} change={setQuery} found={startChat}>
        {query === "" && (
          <div class="rows">
            {may("create-groups") && <ActionRow icon="group" label={t("New group")} run={() => openPanel(<NewGroup channel={false} />)} />}
            {may("create-groups") && <ActionRow icon="channel" label={t("New channel")} run={() => openPanel(<NewGroup channel />)} />}
            <ActionRow icon="link" label={t("Join with a link")} run={() => showDialog(<JoinDialog />)} />
            <MyLinkRow />
          </div>
        )}
        {section(t("Contacts"), users.filter((user) => saved.has(user)))}
        {section(t("Other chats"), users.filter((user) => !saved.has(user)))}
        {query === "" && users.length === 0 && (
          <Empty icon="userPlus" title={t("No contacts yet")}>
            {mayFindPeople() && <p>{rich("Type a username above to start a chat. Others find you as {user}.", { user: <b>{me()}</b> })}</p>}
          </Empty>
        )}
      </Finder>
    </Panel>
  );
}
