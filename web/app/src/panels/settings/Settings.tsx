import { showRecovery } from "../../recovery/banners";
import { openPanel } from "../../state/navigation";
import { refreshProfile } from "../../state/people";
import { client, me } from "../../state/session";
import { showDialog } from "../../ui/Dialog";
import { Panel } from "../../ui/Panel";
import { toast } from "../../ui/toast";
import { ActionRow, Field, Form, Pending, PictureEditor, useLoad } from "../parts";
import { DeleteAccount, Devices, Password } from "./account";
import { Notifications } from "./Notifications";
import { Privacy } from "./Privacy";

export function Settings() {
  const profile = useLoad(() => client().account.profile());
  const save = async (change: { name?: string; about?: string; picture?: string }) => {
    await client().account.update(change);
    profile.reload();
    await refreshProfile(me());
  };
  return (
    <Panel title="Profile and settings">
      <Pending of={profile} />
      {profile.value && (
        <>
          <div class="hero">
            <PictureEditor id={me()} present={profile.value.picture !== ""} save={(picture) => save({ picture })} />
            <p class="muted">Others find you as <b>{me()}</b></p>
          </div>
          <Form class="padded" action="Save profile" submit={(field) => save({ name: field("name").trim(), about: field("about").trim() }).then(() => toast("Profile saved"))}>
            <Field label="Display name" name="name" defaultValue={profile.value.name} maxBytes={128} />
            <Field label="About" name="about" defaultValue={profile.value.about} maxBytes={512} />
          </Form>
        </>
      )}
      <div class="rows divided">
        <Notifications />
        <ActionRow icon="eye" label="Privacy" hint="Last seen, blocked users" run={() => openPanel(<Privacy />)} />
        <ActionRow icon="devices" label="Linked devices" run={() => openPanel(<Devices />)} />
        <ActionRow icon="key" label="Recovery key" hint="Get your chats back on a new device" run={showRecovery} />
        <ActionRow icon="lock" label="Change password" run={() => showDialog(<Password />)} />
        <ActionRow icon="trash" label="Delete account" danger run={() => showDialog(<DeleteAccount />)} />
      </div>
    </Panel>
  );
}
