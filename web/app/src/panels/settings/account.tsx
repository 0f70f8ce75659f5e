import { RookeryError, type Group, type LinkedDevice } from "@rookery/client";
import { useEffect, useState } from "preact/hooks";
import { deviceStatus } from "../../encryption/state";
import { visit } from "../../login/provider";
import { confirmLoss, mayHaveOnlyCopy } from "../../recovery/erasure";
import { recoveredBesideOthers } from "../../recovery/state";
import { site } from "../../site";
import { client, deleteAccount, may, me } from "../../state/session";
import { formatMoment } from "../../text/format";
import { t } from "../../text/language";
import { receivings } from "../../transfer/state";
import { closeDialog, confirm, Dialog, showDialog } from "../../ui/Dialog";
import { Icon, IconButton } from "../../ui/Icon";
import { Panel } from "../../ui/Panel";
import { attempt, toast } from "../../ui/toast";
import { ActionRow, Check, Field, Form, LongList, Pending, useLoad } from "../parts";

function unlinkWarning(device: number): string {
  const warning = `${t("A device that is logged out erases its chats.")} ${t("To see first what only it has, log out there.")}`;
  const transfer = receivings.get(device);
  const lacking = transfer && (!transfer.finished || transfer.incomplete);
  return lacking ? `${t("A part of your chat history has not arrived. Keep your other device.")} ${warning}` : warning;
}

async function unlinkEvicted(): Promise<void> {
  const warning = t("Every device that the server has logged out will erase its chats. To keep the chats of a device, log in on it first.");
  if (!(await confirm(t("Erase chats on logged-out devices"), warning, t("Delete")))) return;
  await client().account.unlinkEvicted();
  toast(t("The devices will erase their chats when they next connect."));
}

export function Devices() {
  const devices = useLoad(() => client().account.devices());
  useEffect(() => client().on("devices", devices.reload), []);
  const title = (device: LinkedDevice) => device.name || t("Device {device}", { device: device.device });
  const unlink = async (device: LinkedDevice) => {
    const question = mayHaveOnlyCopy([device], devices.value ?? []) ? confirmLoss() : confirm(t("Unlink {name}?", { name: title(device) }), unlinkWarning(device.device), t("Unlink"));
    if (!(await question)) return;
    await client().account.unlink(device.device);
    recoveredBesideOthers.value = "";
    devices.reload();
  };
  const status = may("encrypt") ? deviceStatus.value : undefined;
  const awaitsApproval = ({ device, current }: LinkedDevice) => (current ? status?.approved === false : status?.waiting.some((waiting) => waiting.device === device));
  return (
    <Panel title={t("Linked devices")}>
      <Pending of={devices} />
      <LongList
        label={t("Devices")} items={devices.value ?? []}
        row={(device) => (
          <li key={device.device} class="row">
            <span class="row-icon"><Icon name="devices" /></span>
            <span class="row-text">
              <bdi>{title(device)}</bdi>
              {device.current && <span><span class="tag">{t("This device")}</span></span>}
              {awaitsApproval(device) && <span><span class="tag">{t("Waits for approval")}</span></span>}
              {device.lastSeen && <span class="hint">{t("Last used: {time}", { time: formatMoment(device.lastSeen) })}</span>}
              <span class="hint">{t("Linked: {time}", { time: formatMoment(device.linkedAt) })}</span>
            </span>
            <IconButton icon="edit" label={t("Rename {name}", { name: title(device) })} onClick={() => showDialog(<Rename device={device.device} name={title(device)} done={devices.reload} />)} />
            {!device.current && (
              <button type="button" class="button" aria-label={t("Unlink {name}", { name: title(device) })} onClick={() => attempt(unlink(device))}>{t("Unlink")}</button>
            )}
          </li>
        )}
      />
      <ActionRow icon="trash" label={t("Erase chats on logged-out devices")} hint={t("For a lost device that is not in this list")} run={() => attempt(unlinkEvicted())} />
      <p class="hint note">{t("To link another device, log in on it. You can have up to 10.")}</p>
    </Panel>
  );
}

function Rename({ device, name, done }: { device: number; name: string; done: () => void }) {
  const submit = async (field: (name: string) => string) => {
    await client().account.renameDevice(device, field("name").trim() || name);
    done();
    closeDialog();
  };
  return (
    <Dialog title={t("Rename {name}", { name })}>
      <Form action={t("Save")} submit={submit}>
        <Field label={t("Name")} name="name" defaultValue={name} required autofocus maxBytes={64} />
      </Form>
    </Dialog>
  );
}

/** Tells a password manager which account a password belongs to. */
function Account() {
  return <input hidden readOnly autocomplete="username" value={me()} />;
}

export function Password() {
  const submit = async (field: (name: string) => string) => {
    if (field("new") !== field("again")) throw new Error(t("The two new passwords differ."));
    const logoutOthers = field("others") !== "";
    const devices = logoutOthers ? await client().account.devices() : [];
    if (mayHaveOnlyCopy(devices.filter(({ current }) => !current), devices) && !(await confirmLoss())) return;
    await client().account.changePassword(field("old"), field("new"), { logoutOthers });
    closeDialog();
    toast(t("Password changed"));
  };
  return (
    <Dialog title={t("Change password")}>
      <Form action={t("Change password")} submit={submit}>
        <Account />
        <Field label={t("Current password")} name="old" type="password" autocomplete="current-password" required autofocus />
        <Field label={t("New password")} name="new" type="password" autocomplete="new-password" required minLength={8} maxBytes={256} />
        <Field label={t("New password again")} name="again" type="password" autocomplete="new-password" required />
        <Check label={t("Log out my other devices")} name="others" />
        <p class="hint">{t("A device that is logged out erases its chats.")} {t("So do devices that the server has already logged out.")}</p>
      </Form>
    </Dialog>
  );
}

/** The user's channels that have no admin to take over. */
async function endingChannels(): Promise<Group[]> {
  return (await client().groups.list()).filter(({ type, role, adminCount }) => type === "CHANNEL" && role === "OWNER" && !adminCount);
}

/** With an identity provider, the user logs in there, and comes back to this dialog with a token. */
export function DeleteAccount({ issuerToken }: { issuerToken?: string }) {
  const ending = useLoad(endingChannels);
  const [token, setToken] = useState(issuerToken);
  const provider = token ? undefined : site.login;
  const submit = async (field: (name: string) => string) => {
    if (provider) return visit(provider, "delete");
    await deleteAccount(token ? { issuerToken: token } : field("password")).catch((error: unknown) => {
      if (!token || !(error instanceof RookeryError && error.reason === "wrong_password")) throw error;
      setToken(undefined);
      throw new Error(t("That login was for another account, or has expired. Nothing was deleted."));
    });
  };
  return (
    <Dialog title={t("Delete your account?")}>
      <Form action={provider ? t("Log in again to continue") : t("Delete account")} danger={!provider} submit={submit}>
        <p>{t("This logs out all your devices, removes you from your groups and frees your username. Others keep the messages that you sent. It cannot be undone.")}</p>
        {!ending.value && <p>{t("Your channels are deleted too, unless they have another admin.")}</p>}
        {!!ending.value?.length && (
          <>
            <p>{t("These channels are deleted too, with their posts. To keep one, appoint an admin first.")}</p>
            <ul aria-label={t("Channels that are deleted")}>
              {ending.value.map(({ group, name }) => <li key={group}><bdi>{name.trim() || t("Channel")}</bdi></li>)}
            </ul>
          </>
        )}
        <Account />
        {!site.login && <Field label={t("Password")} name="password" type="password" autocomplete="current-password" required autofocus />}
      </Form>
    </Dialog>
  );
}
