import { storableProblem } from "../../../../client/src/internal";
import { saveBlob } from "../../chat/files";
import { showRecovery } from "../../recovery/banners";
import { vault } from "../../recovery/state";
import { site } from "../../site";
import { openPanel } from "../../state/navigation";
import { nameOf, refreshProfile } from "../../state/people";
import { client, may, me, serverHistory } from "../../state/session";
import { language, languages, t } from "../../text/language";
import { rich } from "../../text/rich";
import { Avatar } from "../../ui/Avatar";
import { chooseLanguage } from "../../ui/chooseLanguage";
import { showDialog } from "../../ui/Dialog";
import { Panel } from "../../ui/Panel";
import { attempt, toast } from "../../ui/toast";
import { ActionRow, Field, Form, Pending, PictureEditor, useLoad } from "../parts";
import { MyLinkRow } from "../userLinks";
import { DeleteAccount, Devices, Password } from "./account";
import { Notifications } from "./Notifications";
import { Privacy } from "./Privacy";

async function exportData(): Promise<void> {
  toast(t("Preparing your data…"));
  try {
    saveBlob(await client().history.export(), `rookery-${me()}.zip`);
  } catch (cause) {
    // The server ends the response when it cannot read a file, which looks like a network fault.
    if (storableProblem(cause).code !== "network") throw cause;
    throw new Error(t("The export broke off. Your connection or the server's file storage may be down. Try again later."), { cause });
  }
}

export function Settings() {
  const profile = useLoad(() => client().account.profile());
  const save = async (change: { name?: string; about?: string; picture?: string }) => {
    await client().account.update(change);
    profile.reload();
    await refreshProfile(me());
  };
  return (
    <Panel title={t("Profile and settings")}>
      <Pending of={profile} />
      {!may("edit-profile") && <div class="hero"><Avatar id={me()} size={112} /><h3><bdi>{nameOf(me())}</bdi></h3><p class="muted">{me()}</p></div>}
      {profile.value && may("edit-profile") && (
        <>
          <div class="hero">
            <PictureEditor id={me()} present={profile.value.picture !== ""} save={(picture) => save({ picture })} />
            <p class="muted">{rich("Others find you as {user}", { user: <b>{me()}</b> })}</p>
          </div>
          <Form class="padded" action={t("Save profile")} submit={(field) => save({ name: field("name").trim(), about: field("about").trim() }).then(() => toast(t("Profile saved")))}>
            <Field label={t("Display name")} name="name" defaultValue={profile.value.name} maxBytes={128} />
            <Field label={t("in a profile|About")} name="about" defaultValue={profile.value.about} maxBytes={512} />
          </Form>
        </>
      )}
      <div class="rows divided">
        <MyLinkRow />
        <Notifications />
        <ActionRow icon="globe" label={t("Language")} hint={languages[language]} run={chooseLanguage} />
        <ActionRow icon="eye" label={t("Privacy")} hint={t("Last seen, blocked users")} run={() => openPanel(<Privacy />)} />
        <ActionRow icon="devices" label={t("Linked devices")} run={() => openPanel(<Devices />)} />
        {(may("encrypt") || vault.value?.exists) && <ActionRow icon="key" label={t("Recovery key")} hint={t("Get your chats back on a new device")} run={showRecovery} />}
        {!site.login && <ActionRow icon="lock" label={t("Change password")} run={() => showDialog(<Password />)} />}
        <ActionRow icon="download" label={t("Export my data")} hint={t("A zip file of what the server holds about you")} run={() => attempt(exportData())} />
        <ActionRow icon="trash" label={t("Delete account")} danger run={() => showDialog(<DeleteAccount />)} />
      </div>
      {serverHistory.value && <p class="hint padded">{t("This server keeps your history. A new login gets the chats that are not encrypted. Encrypted ones need another device of yours, or a recovery key.")}</p>}
    </Panel>
  );
}
