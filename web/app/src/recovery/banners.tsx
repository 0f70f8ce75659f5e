// The offers and warnings about the recovery key in the shell. Their dialogs load on first use.
import type { VaultStatus } from "@rookery/client";
import { deviceStatus } from "../encryption/state";
import { chatList, chatOf } from "../state/chats";
import { me } from "../state/session";
import { t } from "../text/language";
import { Action, Dismissible } from "../ui/banner";
import { closeDialog, showDialog } from "../ui/Dialog";
import { lazy } from "../ui/Panel";
import { askForKey } from "./beginRestore";
import { RestoreProgress } from "./RestoreProgress";
import { keyBegun, keyUnsaved, replacementShown, restoreUnfinished, restoring, vault } from "./state";

const RecoverySettings = lazy(() => import("./Settings").then((m) => m.RecoverySettings), closeDialog);

export function showRecovery(): void {
  showDialog(<RecoverySettings />);
}

const changes = {
  created: t("A recovery key was made, but not on this device."),
  replaced: t("Your recovery key was replaced, but not on this device."),
  deleted: t("Your recovery key was deleted, but not on this device."),
};

/** Reports a recovery that is not finished, and what others have done to the key. */
export function RecoveryBanner() {
  const { change, time } = chatOf(me())?.vaultChange ?? {};
  return (
    <div role="status" aria-label={t("Recovery")}>
      {restoring.value && <div class="banner"><span class="spinner" /> {t("Restoring your chats…")} <RestoreProgress /></div>}
      {restoreUnfinished.value && !restoring.value && (
        <div class="banner">
          <span>{t("Your chats are not fully restored yet.")}</span>
          <Action label={t("Continue")} run={askForKey} />
        </div>
      )}
      {keyUnsaved.value && vault.value?.exists && (
        <Dismissible name="unsaved" cases={[keyBegun.value || "unknown"]} text={t("You may not have saved your newest recovery key, and no earlier key works.")}>
          <Action label={t("Show backup")} run={showRecovery} />
        </Dismissible>
      )}
      {replacementShown.value && vault.value?.exists && (
        <Dismissible name="replacing" cases={[replacementShown.value]} text={t("Replacing your recovery key is not finished. Keep the old key, because the new one may not work.")}>
          <Action label={t("Show backup")} run={showRecovery} />
        </Dismissible>
      )}
      {change && time && (
        <Dismissible name="vault" cases={[time]} text={`${changes[change]} ${t("If that was not you, check your linked devices and make a new key.")}`}>
          <Action label={t("Show backup")} run={showRecovery} />
        </Dismissible>
      )}
    </div>
  );
}

/** The vault's status, if the user can act on it here. */
function statusForPrompts(): VaultStatus | undefined {
  const status = vault.value;
  const isKnown = status && !status.offline;
  return isKnown && !restoreUnfinished.value && deviceStatus.value?.approved ? status : undefined;
}

function prompt(name: string, text: string, label = t("Show backup"), about = name) {
  return <Dismissible key={name} name={name} cases={[about]} text={text} class="prompt"><Action label={label} run={showRecovery} /></Dismissible>;
}

/** A line below the list of chats, while there is no vault. */
export function RecoveryOffer() {
  if (statusForPrompts()?.exists !== false || chatList.value.length === 0) return null;
  return prompt("offer", t("Get your chats back if you lose this device."), t("Set up recovery"));
}

/** A line below the list of chats, while the vault does not protect them. */
export function RecoveryWarning() {
  const status = statusForPrompts();
  if (!status?.exists) return null;
  if (!status.active) return prompt("locked", t("This device does not save its chats in your backup."));
  return status.problem ? prompt("problem", t("Your backup has a problem."), undefined, status.problem) : null;
}
