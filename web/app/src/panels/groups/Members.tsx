import type { Group, Member, Role } from "@rookery/client";
import { useState } from "preact/hooks";
import { openChat } from "../../state/navigation";
import { nameOf } from "../../state/people";
import { client, may, me } from "../../state/session";
import { t } from "../../text/language";
import { closeDialog, confirm, Dialog } from "../../ui/Dialog";
import { MenuButton, type MenuItem } from "../../ui/Menu";
import { attempt } from "../../ui/toast";
import { Form, LongList, Person } from "../parts";
import { knownUsers, PeoplePicker } from "../people";
import { showReport } from "../showReport";
import { NotAdded, type Refusal } from "./NotAdded";

/** The server's limit. */
const addedPerCall = 256;

const rank: Record<Role, number> = { MEMBER: 0, ADMIN: 1, OWNER: 2 };

/** What the user's role allows it to do to a member. */
function actions(group: Group, { user, role }: Member, changed: () => void): MenuItem[] {
  const { groups } = client();
  const name = nameOf(user);
  const change = (work: () => Promise<unknown>, question?: [string, string, string]) => () => {
    attempt((question ? confirm(...question) : Promise.resolve(true)).then((agreed) => (agreed ? work().then(changed) : undefined)));
  };
  const setRole = (to: Role) => () => groups.setRole(group.group, user, to);
  if (user === me()) return role === "ADMIN" ? [{ label: t("Step down as admin"), icon: "user", run: change(setRole("MEMBER")) }] : [];
  const items: MenuItem[] = may("start-chats") || knownUsers().includes(user) ? [{ label: t("Send a message"), icon: "chat", run: () => openChat(user) }] : [];
  items.push({ label: t("verb|Report"), icon: "alert", run: () => showReport(user, group.group) });
  if (rank[group.role] <= rank[role]) return items;
  items.push(role === "MEMBER" ? { label: t("Make admin"), icon: "settings", run: change(setRole("ADMIN")) } : { label: t("Dismiss as admin"), icon: "user", run: change(setRole("MEMBER")) });
  if (group.role === "OWNER") {
    items.push({ label: t("Make owner"), icon: "lock", run: change(setRole("OWNER"), [t("Make {name} the owner?", { name }), t("You become an admin, and cannot undo this."), t("Make owner")]) });
  }
  const remove = change(() => groups.remove(group.group, user), [t("Remove {name}?", { name }), t("A removed user can return with a valid invite link."), t("Remove")]);
  const ban = change(() => groups.ban(group.group, user), [t("Ban {name}?", { name }), t("A banned user is removed, and cannot return until an admin allows it."), t("verb|Ban")]);
  return [...items, { label: t("Remove"), icon: "trash", danger: true, run: remove }, { label: t("verb|Ban"), icon: "block", danger: true, run: ban }];
}

export function Members({ group, members, changed }: { group: Group; members: Member[]; changed: () => void }) {
  const weight = (member: Member) => (member.user === me() ? 3 : rank[member.role]);
  return (
    <LongList
      label={group.type === "CHANNEL" ? t("Subscribers") : t("Members")} items={[...members].sort((a, b) => weight(b) - weight(a))}
      row={(member) => (
        <li key={member.user}>
          <div class="row">
            <Person user={member.user} />
            {member.role !== "MEMBER" && <span class="tag">{member.role === "OWNER" ? t("Owner") : t("Admin")}</span>}
          </div>
          {(member.user !== me() || member.role === "ADMIN") && <MenuButton label={t("Options for {name}", { name: nameOf(member.user) })} items={() => actions(group, member, changed)} />}
        </li>
      )}
    />
  );
}

export function AddMembers({ group, members, changed }: { group: string; members: string[]; changed: () => void }) {
  const [chosen, setChosen] = useState<string[]>([]);
  const [refusals, setRefusals] = useState<Refusal[]>([]);
  const submit = async () => {
    const refused: Refusal[] = [];
    try {
      const newcomers = chosen.filter((user) => !members.includes(user));
      for (let i = 0; i < newcomers.length; i += addedPerCall) {
        const users = newcomers.slice(i, i + addedPerCall);
        const notAdded = await client().groups.addMany(group, users); // after an error the rest stay chosen, for another try
        refused.push(...notAdded);
        const added = users.filter((user) => !notAdded.some((refusal) => refusal.user === user));
        setChosen((rest) => rest.filter((user) => !added.includes(user)));
      }
    } finally {
      changed();
    }
    if (refused.length > 0) setRefusals(refused);
    else closeDialog();
  };
  if (refusals.length > 0) return <NotAdded group={group} refusals={refusals} />;
  return (
    <Dialog title={t("Add members")}>
      <Form class="tall" action={t("Add")} disabled={chosen.length === 0} submit={submit}>
        <PeoplePicker chosen={chosen} change={setChosen} except={members} />
      </Form>
    </Dialog>
  );
}
