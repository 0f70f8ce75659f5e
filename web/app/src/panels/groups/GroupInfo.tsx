import type { Group, GroupSettings } from "@rookery/client";
import { chatOf, chatTitle, isChannel, refreshGroup } from "../../state/chats";
import { closePanel } from "../../state/navigation";
import { client, serverHistory } from "../../state/session";
import { countMembers } from "../../text/format";
import { t } from "../../text/language";
import { Avatar } from "../../ui/Avatar";
import { closeDialog, confirm, Dialog, showDialog } from "../../ui/Dialog";
import { IconButton } from "../../ui/Icon";
import { Empty, Panel } from "../../ui/Panel";
import { RichText } from "../../ui/RichText";
import { attempt } from "../../ui/toast";
import { MuteRow } from "../Mute";
import { ActionRow, Check, Field, Form, Pending, PictureEditor, useLoad } from "../parts";
import { InviteDialog } from "./invitations";
import { AddMembers, Members } from "./Members";
import { ActiveLinks, Bans } from "./moderation";

async function fetchGroup(id: string) {
  const group = await client().groups.get(id);
  const hidden = group.type === "CHANNEL" && group.role === "MEMBER";
  return { group, members: hidden ? [] : await client().groups.members(id) };
}

export function GroupInfo({ id }: { id: string }) {
  const chat = chatOf(id);
  if (!chat?.left) return <Details id={id} />;
  return (
    <Panel title={isChannel(id) ? t("Channel info") : t("Group info")}>
      {chat.ended === "closed" ? <Empty icon="group" title={t("This group is closed.")} /> : <Empty icon="group" title={t("You are no longer a member")}>{t("Its messages stay on this device until you delete the chat.")}</Empty>}
    </Panel>
  );
}

function Details({ id }: { id: string }) {
  const summary = chatOf(id)?.group;
  const loaded = useLoad(() => fetchGroup(id), [summary]);
  const channel = isChannel(id);
  const title = channel ? t("Channel info") : t("Group info");
  if (!loaded.value) return <Panel title={title}><Pending of={loaded} /></Panel>;

  const { group, members } = loaded.value;
  const admin = group.role !== "MEMBER";
  const changed = () => {
    loaded.reload();
    attempt(refreshGroup(id));
  };
  const save = (settings: Partial<GroupSettings>) => client().groups.update(id, settings).then(changed);
  const leave = async () => {
    if (channel && group.role === "OWNER" && group.memberCount > 1 && !members.some(({ role }) => role === "ADMIN")) {
      throw new Error(t("Make a subscriber an admin before you leave, or delete the channel."));
    }
    const last = channel ? t("You are the last subscriber, so the channel will be deleted.") : t("You are the last member, so the group will be deleted.");
    const text = group.memberCount === 1 ? last : t("You will get no new messages. To return, you need to be added or invited.");
    if (!(await confirm(t("Leave {name}?", { name: chatTitle(id) }), text, t("Leave")))) return;
    await client().groups.leave(id);
    closePanel("details");
  };
  const remove = async () => {
    if (!(await confirm(t("Delete {name}?", { name: chatTitle(id) }), channel ? t("This ends the channel for everyone, and cannot be undone.") : t("This ends the group for everyone, and cannot be undone."), t("Delete")))) return;
    await client().groups.delete(id);
    closePanel("details");
  };
  return (
    <Panel title={title} actions={admin && <IconButton icon="edit" label={channel ? t("Edit channel") : t("Edit group")} onClick={() => showDialog(<EditGroup group={group} save={save} />)} />}>
      <div class="hero">
        {admin ? <PictureEditor id={id} present={group.icon !== ""} save={(icon) => save({ icon })} /> : <Avatar id={id} size={112} />}
        <h3><bdi>{group.name || chatTitle(id)}</bdi></h3>
        <p class="muted">{countMembers(group.memberCount, channel)}</p>
        {group.description && <p class="about"><RichText text={group.description} /></p>}
      </div>
      <div class="rows divided">
        {!channel && <MuteRow chat={id} />}
        {(admin || group.whoMayAdd === "EVERYONE") && (
          <>
            <ActionRow icon="userPlus" label={t("Add members")} run={() => showDialog(<AddMembers group={id} members={members.map(({ user }) => user)} changed={changed} />)} />
            <ActionRow icon="link" label={t("Invite with a link")} run={() => showDialog(<InviteDialog group={id} />)} />
            <ActionRow icon="clock" label={t("Active links")} run={() => showDialog(<ActiveLinks group={id} />)} />
          </>
        )}
        {admin && <ActionRow icon="block" label={t("Banned users")} run={() => showDialog(<Bans group={id} />)} />}
      </div>
      <div class="divided"><Members group={group} members={members} changed={changed} /></div>
      <div class="rows divided">
        <ActionRow icon="logout" label={channel ? t("Leave channel") : t("Leave group")} danger run={() => attempt(leave())} />
        {group.role === "OWNER" && <ActionRow icon="trash" label={channel ? t("Delete channel") : t("Delete group")} danger run={() => attempt(remove())} />}
      </div>
    </Panel>
  );
}

function EditGroup({ group, save }: { group: Group; save: (settings: Partial<GroupSettings>) => Promise<void> }) {
  const channel = group.type === "CHANNEL";
  const hasPast = !channel && serverHistory.value;
  const submit = async (field: (name: string) => string) => {
    const who = (name: string) => (field(name) ? "EVERYONE" : "ADMINS");
    await save({ name: field("name").trim(), description: field("description").trim(), whoMaySend: who("send"), whoMayAdd: who("add"), ...(hasPast && { pastVisible: field("past") !== "" }) });
    closeDialog();
  };
  return (
    <Dialog title={channel ? t("Edit channel") : t("Edit group")}>
      <Form action={t("Save")} submit={submit}>
        <Field label={t("Name")} name="name" defaultValue={group.name} required pattern=".*\S.*" maxBytes={128} autofocus />
        <Field label={t("Description")} name="description" defaultValue={group.description} maxBytes={2048} />
        {!channel && <Check label={t("All members may send messages")} name="send" checked={group.whoMaySend === "EVERYONE"} />}
        <Check label={t("All members may add and invite others")} name="add" checked={group.whoMayAdd === "EVERYONE"} />
        {hasPast && <Check label={t("New members may read earlier messages, except encrypted ones")} name="past" checked={group.pastVisible} />}
      </Form>
    </Dialog>
  );
}
