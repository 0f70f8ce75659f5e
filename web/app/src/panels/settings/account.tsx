import type { Group, LinkedDevice } from "@rookery/client";
import { useEffect } from "preact/hooks";
import { client, forgetAccount, me } from "../../state/session";
import { formatDay, formatTime } from "../../text/format";
import { closeDialog, confirm, Dialog } from "../../ui/Dialog";
import { Icon } from "../../ui/Icon";
import { Panel } from "../../ui/Panel";
import { attempt, toast } from "../../ui/toast";
import { Check, Field, Form, LongList, Pending, useLoad } from "../parts";

export function Devices() {
  const devices = useLoad(() => client().account.devices());
  useEffect(() => client().on("devices", devices.reload), []);
  const title = (device: LinkedDevice) => device.name || `Device ${device.device}`;
  const unlink = async (device: LinkedDevice) => {
    if (!(await confirm(`Unlink ${title(device)}?`, "That device is logged out, and gets no more messages.", "Unlink"))) return;
    await client().account.unlink(device.device);
    devices.reload();
  };
  return (
    <Panel title="Linked devices">
      <Pending of={devices} />
      <LongList
        label="Devices" items={devices.value ?? []}
        row={(device) => (
          <li key={device.device} class="row">
            <span class="row-icon"><Icon name="devices" /></span>
            <span class="row-text">
              <bdi class="ellipsis">{title(device)}</bdi>
              <span class="hint">{formatDay(device.linkedAt)}, {formatTime(device.linkedAt)}</span>
            </span>
            {device.current ? (
              <span class="tag">This device</span>
            ) : (
              <button type="button" class="button" aria-label={`Unlink ${title(device)}`} onClick={() => attempt(unlink(device))}>Unlink</button>
            )}
          </li>
        )}
      />
      <p class="hint note">To link another device, log in on it. You can have up to 10.</p>
    </Panel>
  );
}

/** Tells a password manager which account a password belongs to. */
function Account() {
  return <input hidden readOnly autocomplete="username" value={me()} />;
}

export function Password() {
  const submit = async (field: (name: string) => string) => {
    if (field("new") !== field("again")) throw new Error("The two new passwords differ.");
    await client().account.changePassword(field("old"), field("new"), { logoutOthers: field("others") !== "" });
    closeDialog();
    toast("Password changed");
  };
  return (
    <Dialog title="Change password">
      <Form action="Change password" submit={submit}>
        <Account />
        <Field label="Current password" name="old" type="password" autocomplete="current-password" required autofocus />
        <Field label="New password" name="new" type="password" autocomplete="new-password" required minLength={8} maxBytes={256} />
        <Field label="New password again" name="again" type="password" autocomplete="new-password" required />
        <Check label="Log out my other devices" name="others" />
      </Form>
    </Dialog>
  );
}

/** The user's channels that have no admin to take over. */
async function endingChannels(): Promise<Group[]> {
  return (await client().groups.list()).filter(({ type, role, adminCount }) => type === "CHANNEL" && role === "OWNER" && !adminCount);
}

export function DeleteAccount() {
  const ending = useLoad(endingChannels);
  return (
    <Dialog title="Delete your account?">
      <Form action="Delete account" danger submit={(field) => client().account.delete(field("password")).then(() => forgetAccount())}>
        <p>This logs out all your devices, removes you from your groups and frees your username. Others keep the messages that you sent. It cannot be undone.</p>
        {!ending.value && <p>Your channels are deleted too, unless they have another admin.</p>}
        {!!ending.value?.length && (
          <>
            <p>These channels are deleted too, with their posts. To keep one, appoint an admin first.</p>
            <ul aria-label="Channels that are deleted">
              {ending.value.map(({ group, name }) => <li key={group}><bdi>{name.trim() || "Channel"}</bdi></li>)}
            </ul>
          </>
        )}
        <Account />
        <Field label="Password" name="password" type="password" autocomplete="current-password" required autofocus />
      </Form>
    </Dialog>
  );
}
