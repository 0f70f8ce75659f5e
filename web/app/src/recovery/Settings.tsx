import type { VaultStatus } from "@rookery/client";
import { useEffect } from "preact/hooks";
import { deviceStatus } from "../encryption/state";
import { Pending, useLoad } from "../panels/parts";
import { client, requireConnection } from "../state/session";
import { formatMoment, formatSize } from "../text/format";
import { plural, t } from "../text/language";
import { confirm, Dialog } from "../ui/Dialog";
import { attempt, toast } from "../ui/toast";
import { askForKey } from "./beginRestore";
import { MakeKey } from "./create";
import { describeVaultProblem } from "./problem";
import { keyUnsaved, refreshVault, vault } from "./state";

export function RecoverySettings() {
  const loaded = useLoad(() => client().recovery.status(), [vault.value]);
  const status = loaded.value;
  useEffect(() => {
    if (!status?.pending) return;
    const timer = setTimeout(() => void refreshVault(), 2000);
    return () => clearTimeout(timer);
  }, [status]);
  return (
    <Dialog title={t("Recovery key")}>
      <Pending of={loaded} />
      {status && <Vault status={status} />}
    </Dialog>
  );
}

function Vault({ status }: { status: VaultStatus }) {
  const { exists, active, offline, problem } = status;
  return (
    <>
      <p>{t("A recovery key brings back your chats, their files and your safety number if you lose all devices, or log out of the only one. Your devices keep them in an encrypted backup, which the server cannot read.")}</p>
      {active ? <Facts status={status} /> : <p>{exists ? t("You have a backup, but this device cannot open it, and saves nothing in it.") : t("You have no recovery key.")}</p>}
      {exists && keyUnsaved.value && <p class="error-text">{t("You have not confirmed that you saved the key. If you do not have it, replace it.")}</p>}
      {problem && <p class="error-text" role="alert">{describeVaultProblem(problem)}</p>}
      {offline && <p class="hint">{t("The server did not answer, so this may be out of date.")}</p>}
      {deviceStatus.value?.approved ? <MakeKey exists={exists} /> : <p class="hint">{t("Only an approved device can make a key.")}</p>}
      {exists && (
        <div class="actions spread">
          <button type="button" class="link-button" onClick={askForKey}>{active ? t("Restore from the backup") : t("Enter your recovery key")}</button>
          <button type="button" class="link-button error-text" onClick={() => attempt(deleteVault())}>{t("Delete the key")}</button>
        </div>
      )}
    </>
  );
}

function Facts({ status: { pending, messages, size, limit, dropped, savedAt } }: { status: VaultStatus }) {
  const facts = [[t("Backup"), pending > 0 ? plural(pending, "{count} change to save", "{count} changes to save") : t("Up to date")], [t("Contents"), plural(messages, "{count} message, {size} of {limit}", "{count} messages, {size} of {limit}", { size: formatSize(size), limit: formatSize(limit) })]];
  if (savedAt) facts.push([t("Last saved"), formatMoment(savedAt)]);
  if (dropped > 0) facts.push([t("No longer in it"), plural(dropped, "{count} message, because of its limits or of damage", "{count} messages, because of its limits or of damage")]);
  return <dl class="facts">{facts.map(([name, value]) => <div key={name}><dt>{name}</dt><dd>{value}</dd></div>)}</dl>;
}

async function deleteVault(): Promise<void> {
  if (!(await confirm(t("Delete your recovery key?"), t("This deletes the backup from the server. Your devices then have the only copies of your chats."), t("Delete")))) return;
  requireConnection();
  await client().recovery.deleteVault();
  keyUnsaved.value = false;
  await refreshVault();
  toast(t("The recovery key and the backup are deleted."));
}
