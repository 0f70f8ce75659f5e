// Makes a recovery key, and shows it once.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { storedHistory, uploadExpiredFiles } from "../../../client/src/internal";
import { saveBlob } from "../chat/files";
import { model } from "../history/database";
import { copy, Form } from "../panels/parts";
import { site } from "../site";
import { client, me, requireConnection } from "../state/session";
import { plural, t } from "../text/language";
import { closeDialog, confirm, Dialog, showDialog } from "../ui/Dialog";
import { attempt, toast } from "../ui/toast";
import { keyBegun, keyUnsaved, newestKey, refreshVault, replacementShown } from "./state";

/** What the backup could not take from this device. */
interface Gaps {
  missing: number;
  cut: number;
}

/** The button that makes a key, or replaces the one that there is. */
export function MakeKey({ exists: shown }: { exists: boolean }) {
  const [uploaded, setUploaded] = useState<number>();
  const submit = async () => {
    requireConnection();
    const { active, exists } = await client().recovery.status();
    const warning = active
      ? t("The old key stops working once you have saved the new one. The backup keeps your chats.")
      : t("This device cannot open your backup, so a new key destroys the chats in it. The new backup starts with the chats on this device.");
    if (exists && !(await confirm(t("Replace your recovery key?"), warning, t("Replace")))) return;
    const missing = active ? 0 : (await uploadExpiredFiles(model(), setUploaded).finally(() => setUploaded(undefined))).length;
    const { history, cut } = await storedHistory(model());
    if (!exists) return makeFirstKey(history, { missing, cut });

    const key = await client().recovery.newKey();
    replacementShown.value = String(Date.now());
    showDialog(<Replacement recoveryKey={key} overwrite={!active} gaps={{ missing, cut }} />);
  };
  return (
    <Form action={shown ? t("Replace the key") : t("Make a recovery key")} submit={submit}>
      {uploaded !== undefined && <progress aria-label={t("Files")} value={uploaded} />}
    </Form>
  );
}

/** A first key works before it is shown, because a phone may close the tab while the user saves the key. */
async function makeFirstKey(history: string, gaps: Gaps): Promise<void> {
  // The mark comes first, because a reload during the call would lose a key that works.
  const before = keyUnsaved.peek();
  keyUnsaved.value = true;
  keyBegun.value = String(Date.now());
  try {
    const key = await client().recovery.createKey({ history });
    replacementShown.value = "";
    showDialog(<FirstKey recoveryKey={key} name={nameNewKey()} gaps={gaps} />);
  } catch (error) {
    keyUnsaved.value = before;
    throw error;
  } finally {
    await refreshVault();
  }
}

function nameNewKey(): string {
  return (newestKey.value = crypto.getRandomValues(new Uint32Array(2)).join("-"));
}

function FirstKey({ recoveryKey, name, gaps }: { recoveryKey: string; name: string; gaps: Gaps }) {
  if (newestKey.value !== name) {
    return (
      <Dialog title={t("Your recovery key")}>
        <p class="error-text" role="alert">{t("Another tab has replaced this key. Keep the key that the other tab shows.")}</p>
      </Dialog>
    );
  }
  const leave = async () => {
    if (await confirm(t("Close without saving the key?"), t("The app cannot show it again."), t("Close anyway"))) closeDialog();
  };
  return <ShownKey recoveryKey={recoveryKey} gaps={gaps} leave={leave} saved={() => Promise.resolve()} />;
}

/** The backup gets this key only when the user has saved it, so the user always has a key that works. */
function Replacement({ recoveryKey: key, overwrite, gaps }: { recoveryKey: string; overwrite: boolean; gaps: Gaps }) {
  const [tried, setTried] = useState(false);
  const saved = async () => {
    requireConnection();
    setTried(true);
    const { history } = await storedHistory(model());
    await client().recovery.createKey({ key, history, overwrite }).finally(refreshVault);
    nameNewKey();
    replacementShown.value = "";
    toast(t("Your new recovery key works now."));
  };
  const hint = t("This key works only after you choose “I have saved it”. Keep the old key until then.");
  const leave = async () => {
    if (!(await confirm(t("Close without saving the key?"), hint, t("Close anyway")))) return;
    if (!tried) replacementShown.value = "";
    closeDialog();
  };
  return <ShownKey recoveryKey={key} gaps={gaps} leave={leave} saved={saved}><p class="caution">{hint}</p></ShownKey>;
}

interface ShownKeyProps {
  recoveryKey: string;
  gaps: Gaps;
  leave: () => Promise<void>;
  saved: () => Promise<void>;
  children?: ComponentChildren;
}

function ShownKey({ recoveryKey, gaps: { missing, cut }, leave, saved, children }: ShownKeyProps) {
  const [busy, setBusy] = useState(false);
  const finish = async () => {
    setBusy(true);
    await saved().finally(() => setBusy(false));
    keyUnsaved.value = false;
    closeDialog();
  };
  const download = () => saveBlob(new Blob([`${t("{app} recovery key of {user} at {server}", { app: site.name, user: me(), server: location.host })}\n\n${recoveryKey}\n`]), "rookery-recovery-key.txt");
  return (
    <Dialog title={t("Your recovery key")} onClose={() => busy || attempt(leave())}>
      <p>{t("Keep this key in a password manager, or on paper. It is shown only once. Anyone who has it and your password can read your chats.")}</p>
      <p class="recovery-key">{recoveryKey}</p>
      {children}
      {cut > 0 && <p class="error-text">{plural(cut, "The backup lacks {count} older message.", "The backup lacks {count} older messages.")}</p>}
      {missing > 0 && <p class="error-text">{plural(missing, "{count} earlier file could not be saved in the backup.", "{count} earlier files could not be saved in the backup.")}</p>}
      <div class="actions">
        <button type="button" class="button" onClick={() => void copy(recoveryKey)}>{t("Copy")}</button>
        <button type="button" class="button" onClick={download}>{t("Download")}</button>
        <button type="button" class="button primary" disabled={busy} onClick={() => attempt(finish())}>
          {busy && <span class="spinner" />}
          {t("I have saved it")}
        </button>
      </div>
    </Dialog>
  );
}
