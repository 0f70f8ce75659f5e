import type { VaultStatus } from "@rookery/client";
import { useEffect } from "preact/hooks";
import { deviceStatus } from "../encryption/state";
import { Pending, useLoad } from "../panels/parts";
import { client, requireConnection } from "../state/session";
import { describeError } from "../text/errors";
import { formatDay, formatSize, formatTime, plural } from "../text/format";
import { confirm, Dialog } from "../ui/Dialog";
import { attempt, toast } from "../ui/toast";
import { askForKey } from "./beginRestore";
import { MakeKey } from "./create";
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
    <Dialog title="Recovery key">
      <Pending of={loaded} />
      {status && (status.unsupported ? <p>{describeError({ reason: "vault_unsupported" })}</p> : <Vault status={status} />)}
    </Dialog>
  );
}

function Vault({ status }: { status: VaultStatus }) {
  const { exists, active, offline, problem } = status;
  return (
    <>
      <p>A recovery key brings back your chats, their files and your safety number if you lose all devices, or log out of the only one. Your devices keep them in an encrypted vault, which the server cannot read.</p>
      {active ? <Facts status={status} /> : <p>{exists ? "You have a vault, but this device cannot open it, and saves nothing in it." : "You have no recovery key."}</p>}
      {exists && keyUnsaved.value && <p class="error-text">You have not confirmed that you saved the key. If you do not have it, replace it.</p>}
      {problem && <p class="error-text" role="alert">{describeError({ message: problem })}</p>}
      {offline && <p class="hint">The server did not answer, so this may be out of date.</p>}
      {deviceStatus.value?.approved ? <MakeKey exists={exists} /> : <p class="hint">Only an approved device can make a key.</p>}
      {exists && (
        <div class="actions spread">
          <button type="button" class="link-button" onClick={askForKey}>{active ? "Restore from the vault" : "Enter your recovery key"}</button>
          <button type="button" class="link-button error-text" onClick={() => attempt(deleteVault())}>Delete the key</button>
        </div>
      )}
    </>
  );
}

function Facts({ status: { pending, messages, size, limit, dropped, savedAt } }: { status: VaultStatus }) {
  const facts = [["Vault", pending > 0 ? `${plural(pending, "change")} to save` : "Up to date"], ["Contents", `${plural(messages, "message")}, ${formatSize(size)} of ${formatSize(limit)}`]];
  if (savedAt) facts.push(["Last saved", `${formatDay(savedAt)}, ${formatTime(savedAt)}`]);
  if (dropped > 0) facts.push(["No longer in it", `${plural(dropped, "message")}, because of its limits or of damage`]);
  return <dl class="facts">{facts.map(([name, value]) => <div key={name}><dt>{name}</dt><dd>{value}</dd></div>)}</dl>;
}

async function deleteVault(): Promise<void> {
  if (!(await confirm("Delete your recovery key?", "This deletes the vault from the server. Your devices then have the only copies of your chats.", "Delete"))) return;
  requireConnection();
  await client().recovery.deleteVault();
  keyUnsaved.value = false;
  await refreshVault();
  toast("The recovery key and the vault are deleted.");
}
