// The link that leads to a user.
import { appUrl } from "../site";
import { nameOf, refreshProfile } from "../state/people";
import { may, me } from "../state/session";
import { describeError } from "../text/errors";
import { t } from "../text/language";
import { Avatar } from "../ui/Avatar";
import { closeDialog, Dialog, showDialog } from "../ui/Dialog";
import { ActionRow, copy, Field, Pending, useLoad } from "./parts";
import { knownUsers, startChat } from "./people";
import { QrCode } from "./QrCode";
import { linkedUser, userLink } from "./userIds";

export function MyLinkRow() {
  return may("start-chats") ? <ActionRow icon="qr" label={t("My QR code and link")} run={() => showDialog(<MyLink />)} /> : null;
}

function MyLink() {
  const link = userLink(appUrl, me());
  return (
    <Dialog title={t("My QR code and link")}>
      <QrCode link={link} />
      <p class="hint">{t("Anyone with an account here can scan this with a phone's camera, and write to you.")}</p>
      <Field label={t("Your link")} dir="ltr" readOnly value={link} onFocus={(event) => event.currentTarget.select()} />
      <div class="actions"><button type="button" class="button primary" autofocus onClick={() => void copy(link)}>{t("Copy link")}</button></div>
    </Dialog>
  );
}

export function UserLink({ escaped }: { escaped: string }) {
  const user = linkedUser(escaped);
  const exists = useLoad(async () => user !== undefined && !(await refreshProfile(user)).missing);
  return (
    <Dialog title={t("Start a chat")}>
      <Pending of={exists} />
      {exists.value === false && <p role="alert">{t("This link leads to no user of this server.")}</p>}
      {exists.value && user && (
        <>
          <div class="hero">
            <Avatar id={user} size={96} />
            <h3><bdi>{nameOf(user)}</bdi></h3>
            <p class="muted"><bdi>{user}</bdi></p>
          </div>
          {may("start-chats") || knownUsers().includes(user) ? (
            <div class="actions"><button type="button" class="button primary" onClick={() => (closeDialog(), startChat(user))}>{t("Send a message")}</button></div>
          ) : (
            <p>{describeError({ reason: "start_chats" })}</p>
          )}
        </>
      )}
    </Dialog>
  );
}
