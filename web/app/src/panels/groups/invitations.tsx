import { type GroupPreview, RookeryError } from "@rookery/client";
import { useState } from "preact/hooks";
import { appUrl } from "../../site";
import { refreshGroup } from "../../state/chats";
import { openChat } from "../../state/navigation";
import { nameOf } from "../../state/people";
import { client } from "../../state/session";
import { countMembers, formatUnit } from "../../text/format";
import { locale, t } from "../../text/language";
import { rich } from "../../text/rich";
import { Avatar } from "../../ui/Avatar";
import { closeDialog, Dialog } from "../../ui/Dialog";
import { attempt, toast } from "../../ui/toast";
import { Choices, copy, Field, Form, Pending, useLoad } from "../parts";
import { QrCode } from "../QrCode";
import { type Invitation, inviteLink, parseInvitation } from "./links";

const DAY_SECONDS = 86_400;
const days = { day: 1, week: 7, quarter: 90 };

export function InviteDialog({ group }: { group: string }) {
  const [life, setLife] = useState<keyof typeof days>("week");
  const [invite, setInvite] = useState<{ code: string; token: string; expiresAt: number }>();
  if (!invite) {
    return (
      <Dialog title={t("Invite with a link")}>
        <Form action={t("Create link")} submit={() => client().groups.invite(group, days[life] * DAY_SECONDS).then(setInvite)}>
          <Choices legend={t("Anyone with the link and an account can join, for")} value={life} choose={setLife} options={{ day: formatUnit(1, "day"), week: formatUnit(1, "week"), quarter: formatUnit(90, "day") }} />
        </Form>
        <details>
          <summary>{t("Revoke a link")}</summary>
          <Form action={t("Revoke link")} danger submit={(field) => revoke(group, invitationIn(field("link"), group).code)}>
            <Field label={t("Link to revoke")} name="link" required />
          </Form>
        </details>
      </Dialog>
    );
  }
  const link = inviteLink(appUrl, { group, code: invite.token });
  return (
    <Dialog title={t("Invite with a link")}>
      <QrCode link={link} />
      <Field label={t("Invite link")} dir="ltr" readOnly value={link} onFocus={(event) => event.currentTarget.select()} />
      <p class="hint">{t("It works until {time}. It is shown only now.", { time: new Date(invite.expiresAt).toLocaleString(locale, { dateStyle: "medium", timeStyle: "short" }) })}</p>
      <div class="actions">
        <button type="button" class="button" onClick={() => attempt(revoke(group, invite.code))}>{t("Revoke link")}</button>
        <button type="button" class="button primary" ref={(button) => button?.focus()} onClick={() => void copy(link)}>{t("Copy link")}</button>
      </div>
    </Dialog>
  );
}

async function revoke(group: string, code: string): Promise<void> {
  await client().groups.revokeInvite(group, code);
  closeDialog();
  toast(t("The link no longer works."));
}

function invitationIn(text: string, group?: string): Invitation {
  const invitation = parseInvitation(text);
  if (!invitation) throw new Error(t("That is not an invite link. Paste the whole link."));
  if (group && group !== invitation.group) throw new Error(t("That link belongs to another group."));
  return invitation;
}

function explainRefusal(error: unknown): never {
  const invalid = error instanceof RookeryError && error.reason !== "banned" && ["permission_denied", "not_found", "invalid_argument"].includes(error.code);
  throw invalid ? new Error(t("This link has expired, was revoked, or is for another server. Ask for a new one.")) : error;
}

function Preview({ of }: { of: GroupPreview }) {
  const channel = of.type === "CHANNEL";
  const visibility = channel ? t("If you join, its admins will see your name and picture.") : t("If you join, its members will see your name and picture.");
  return (
    <div class="hero" role="status">
      <Avatar id={of.group} size={96} preview={of} />
      <h3><bdi>{of.name.trim() || (channel ? t("Channel") : t("Group"))}</bdi></h3>
      <p class="muted">{countMembers(of.memberCount, channel)}</p>
      {of.description && <p class="about" dir="auto">{of.description}</p>}
      {of.by && <p>{rich("{name} ({user}) invites you.", { name: <b><bdi>{nameOf(of.by)}</bdi></b>, user: <bdi>{of.by}</bdi> })}</p>}
      <p class="hint">{of.member ? t("You have joined already.") : visibility}</p>
    </div>
  );
}

/** Asks before joining, because opening a link must not reveal the user to a group. */
export function JoinDialog({ link }: { link?: string }) {
  const [text, setText] = useState(link ?? "");
  const [tried, setTried] = useState<string>();
  const invitation = parseInvitation(text);
  const loaded = useLoad(async () => {
    if (!invitation && !link) return undefined;
    const { group, code } = invitationIn(text);
    return { ...(await client().groups.preview(group, code).catch(explainRefusal)), code };
  }, [invitation?.group, invitation?.code]);
  const preview = loaded.value?.group === invitation?.group && loaded.value?.code === invitation?.code ? loaded.value : undefined;
  // Joining does not wait for the preview, which may be slow or fail.
  const submit = async () => {
    setTried(text);
    const { group, code } = invitationIn(text);
    if (!preview?.member) await client().groups.join(group, code).catch(explainRefusal);
    await refreshGroup(group);
    closeDialog();
    openChat(group);
  };
  return (
    <Dialog title={t("Join with a link")}>
      <Form action={preview?.member ? t("Open chat") : t("Join")} submit={submit}>
        {!link && <div onInput={({ target }) => setText((target as HTMLInputElement).value)}><Field label={t("Invite link")} name="link" dir="ltr" required autofocus /></div>}
        {preview && <Preview of={preview} />}
        {invitation && !loaded.error && <Pending of={loaded} />}
        {loaded.error && tried !== text && <p class="error-text" role="alert">{loaded.error}</p>}
      </Form>
    </Dialog>
  );
}
