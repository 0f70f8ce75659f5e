import { useComputed } from "@preact/signals";
import { askForKey } from "../recovery/beginRestore";
import { recoveredBesideOthers, vault } from "../recovery/state";
import { chatOf } from "../state/chats";
import { closePanel, openPanel } from "../state/navigation";
import { may, me } from "../state/session";
import { describeDeviceProblem } from "../text/errors";
import { plural, t } from "../text/language";
import { rich } from "../text/rich";
import { receivings, sendings } from "../transfer/state";
import { Action, Dismissible } from "../ui/banner";
import { closeDialog, showDialog } from "../ui/Dialog";
import { lazy } from "../ui/Panel";
import { deviceStatus, keylessDevices } from "./state";
import "./encryption.css";

export const ThisDevice = lazy(() => import("./dialogs").then((m) => m.ThisDevice), closeDialog);
const NewDevice = lazy(() => import("./dialogs").then((m) => m.NewDevice), closeDialog);
const Devices = lazy(() => import("../panels/settings/account").then((m) => m.Devices), closePanel);
const TransferBanners = lazy(() => import("../transfer/views").then((m) => m.TransferBanners));

/** Asks for this device's approval, or for that of a new one. */
export function DeviceBanner() {
  const { approved, code, problem, waiting = [] } = (may("encrypt") ? deviceStatus.value : undefined) ?? {};
  const replaced = chatOf(me())?.trustNotices?.certificateReplaced;
  const transferring = useComputed(() => [...sendings.all(), ...receivings.all()].some(({ closed }) => !closed)).value;
  const showDevices = <Action label={t("Show devices")} run={() => openPanel(<Devices />)} />;
  return (
    <div role="status" aria-label={t("Devices")}>
      {(code || (approved === false && !problem)) && (
        <div class="banner wrapping">
          {code ? <span>{rich("Approve this device on another of yours. Its code is {code}", { code: <b class="code">{code}</b> })}</span> : <span>{t("This device cannot read your encrypted chats yet.")}</span>}
          {(vault.value?.exists ?? !code) && <Action label={t("Enter your recovery key")} run={askForKey} />}
          {code && <Action label={t("QR code")} run={() => showDialog(<ThisDevice />)} />}
          <Action label={t("Help")} run={() => showDialog(<ThisDevice help />)} />
        </div>
      )}
      {waiting.slice(0, 1).map((device) => (
        <div key={device.device} class="banner">
          <span>{plural(waiting.length, "A new device waits for your approval.", "{count} new devices wait for your approval.")}</span>
          <Action label={t("Review")} run={() => showDialog(<NewDevice {...device} />)} />
        </div>
      ))}
      {transferring && <TransferBanners />}
      {approved && problem && <Dismissible name="encryption" cases={[problem]} text={describeDeviceProblem(problem)}>{showDevices}</Dismissible>}
      {replaced && (
        <Dismissible name="certificate" cases={[replaced.time]} text={t("Someone with access to your account replaced this device's certificate. The device has put it back. Unlink devices that you do not know, and change your password.")}>
          {showDevices}
        </Dismissible>
      )}
      {recoveredBesideOthers.value && (
        <Dismissible name="recovered" cases={[recoveredBesideOthers.value]} text={t("A device that you have lost stays linked, and can read new messages until you unlink it.")}>
          {showDevices}
        </Dismissible>
      )}
      <Dismissible name="keyless" cases={may("encrypt") ? keylessDevices.value : []} text={t("A device without encryption keys is linked to your account. It cannot read encrypted chats. If it is not yours, unlink it.")}>
        {showDevices}
      </Dismissible>
    </div>
  );
}
