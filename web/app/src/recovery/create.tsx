// Makes a recovery key, and shows it once.
import { useState } from "preact/hooks";
import { storedHistory, uploadExpiredFiles } from "../../../client/src/internal";
import { saveBlob } from "../chat/files";
import { model } from "../history/database";
import { copy, Form } from "../panels/parts";
import { site } from "../site";
import { client, me, requireConnection } from "../state/session";
import { plural, t } from "../text/language";
import { closeDialog, confirm, Dialog, showDialog } from "../ui/Dialog";
import { attempt } from "../ui/toast";
import { keyBegun, keyUnsaved, newestKey, refreshVault } from "./state";

/** The button that makes a key, or replaces the one that there is. */
export function MakeKey({ exists: shown }: { exists: boolean }) {
  const [uploaded, setUploaded] = useState<number>();
  const submit = async () => {
    requireConnection();
    const { active, exists } = await client().recovery.status();
    const warning = active
      ? t("The old key stops working. The backup keeps your chats.")
      : t("This device cannot open your backup, so a new key destroys the chats in it. The new backup starts with the chats on this device.");
    if (exists && !(await confirm(t("Replace your recovery key?"), warning, t("Replace")))) return;
    const missing = active ? 0 : (await uploadExpiredFiles(model(), setUploaded).finally(() => setUploaded(undefined))).length;
    const { history, cut } = await storedHistory(model());
    // The mark comes first, because a reload during the call would lose a key that works.
    const before = keyUnsaved.peek();
    keyUnsaved.value = true;
    keyBegun.value = String(Date.now());
    try {
      const key = await client().recovery.createKey({ history, overwrite: exists && !active });
      showDialog(<NewKey recoveryKey={key} name={nameNewKey()} missing={missing} cut={cut} />);
    } catch (error) {
      keyUnsaved.value = before;
      throw error;
    } finally {
      await refreshVault();
    }
  };
  return (
    <Form action={shown ? t("Replace the key") : t("Make a recovery key")} submit={submit}>
      {uploaded !== undefined && <progress aria-label={t("Files")} value={uploaded} />}
    </Form>
  );
}

function nameNewKey(): string {
  return (newestKey.value = crypto.getRandomValues(new Uint32Array(2)).join("-"));
}

function NewKey({ recoveryKey, name, missing, cut }: { recoveryKey: string; name: string; missing: number; cut: number }) {
  if (newestKey.value !== name) {
    return (
      <Dialog title={t("Your recovery key")}>
        <p class="error-text" role="alert">{t("Another tab has replaced this key. Keep the key that the other tab shows.")}</p>
      </Dialog>
    );
  }
  const saved = () => {
    keyUnsaved.value = false;
    closeDialog();
  };
  const leave = async () => {
    if (await confirm(t("Close without saving the key?"), t("The app cannot show it again."), t("Close anyway"))) closeDialog();
  };
  const download = () => saveBlob(new Blob([`${t("{app} recovery key of {user} at {server}", { app: site.name, user: me(), server: location.host })}\n\n${recoveryKey}\n`]), "rookery-recovery-key.txt");
  return (
    <Dialog title={t("Your recovery key")} onClose={() => attempt(leave())}>
      <p>{t("Keep this key in a password manager, or on paper. It is shown only once. Anyone who has it and your password can read your chats.")}</p>
      <p class="recovery-key">{recoveryKey}</p>
      {cut > 0 && <p class="error-text">{plural(cut, "The backup lacks {count} older message.", "The backup lacks {count} older messages.")}</p>}
      {missing > 0 && <p class="error-text">{plural(missing, "{count} earlier file could not be saved in the backup.", "{count} earlier files could not be saved in the backup.")}</p>}
      <div class="actions">
        <button type="button" class="button" onClick={() => void copy(recoveryKey)}>{t("Copy")}</button>
        <button type="button" class="button" onClick={download}>{t("Download")}</button>
        <button type="button" class="button primary" onClick={saved}>{t("I have saved it")}</button>
      </div>
    </Dialog>
  );
}
