// Makes a recovery key, and shows it once.
import { RookeryError } from "@rookery/client";
import { saveBlob } from "../chat/files";
import { storedHistory } from "../encryption/transfer";
import { request, write } from "../history/database";
import { getFile, getMessage } from "../history/queries";
import { isFile, type Message } from "../history/model";
import { copy, Form } from "../panels/parts";
import { site } from "../site";
import { isChannel } from "../state/chats";
import { renew } from "../state/sending";
import { client, me, requireConnection } from "../state/session";
import { plural, t } from "../text/language";
import { closeDialog, confirm, Dialog, showDialog } from "../ui/Dialog";
import { attempt } from "../ui/toast";
import { keyBegun, keyUnsaved, newestKey, refreshVault } from "./state";

/** The button that makes a key, or replaces the one that there is. */
export function MakeKey({ exists: shown }: { exists: boolean }) {
  const submit = async () => {
    requireConnection();
    const { active, exists } = await client().recovery.status();
    const warning = active
      ? t("The old key stops working. The backup keeps your chats.")
      : t("This device cannot open your backup, so a new key destroys the chats in it. The new backup starts with the chats on this device.");
    if (exists && !(await confirm(t("Replace your recovery key?"), warning, t("Replace")))) return;
    const missing = active ? 0 : await uploadExpiredFiles();
    const history = await storedHistory();
    // The mark comes first, because a reload during the call would lose a key that works.
    const before = keyUnsaved.peek();
    keyUnsaved.value = true;
    keyBegun.value = String(Date.now());
    try {
      const key = await client().recovery.createKey({ history, overwrite: exists && !active });
      showDialog(<NewKey recoveryKey={key} name={nameNewKey()} missing={missing} />);
    } catch (error) {
      keyUnsaved.value = before;
      throw error;
    } finally {
      await refreshVault();
    }
  };
  return <Form action={shown ? t("Replace the key") : t("Make a recovery key")} submit={submit} />;
}

function nameNewKey(): string {
  return (newestKey.value = crypto.getRandomValues(new Uint32Array(2)).join("-"));
}

/** The vault keeps only files that the server has. It returns the number of files that could not be put back. */
async function uploadExpiredFiles(): Promise<number> {
  let missing = 0;
  for (const key of await request<[chat: string, id: string][]>("files", (store) => store.getAllKeys())) {
    const message = await getMessage(...key);
    if (!message || message.state || message.expiresAt || isChannel(message.chat)) continue;
    await patiently(() => uploadIfExpired(message)).catch(() => missing++);
    requireConnection();
  }
  return missing;
}

async function uploadIfExpired({ chat, id, body }: Message): Promise<void> {
  if (!isFile(body) || (await renew(body.media.id))) return;
  const file = await getFile(chat, id);
  if (!file) return;
  const { media } = await client().media.upload(file, { type: "document" });
  await write(async (writer) => {
    const stored = await writer.get(chat, id);
    if (!stored || !isFile(stored.body)) return;
    await writer.put({ ...stored, body: { ...stored.body, media: { ...stored.body.media, id: media.id, key: media.key, sha256: media.sha256, size: media.size } } });
  });
}

/** Waits out the device's rate limit, which a long history reaches. */
async function patiently(work: () => Promise<void>, tries = 5): Promise<void> {
  try {
    await work();
  } catch (error) {
    if (tries === 1 || !(error instanceof RookeryError && error.code === "rate_limited" && error.retryAfterMs < 10_000)) throw error;
    await new Promise((resolve) => setTimeout(resolve, Math.max(error.retryAfterMs, 500)));
    await patiently(work, tries - 1);
  }
}

function NewKey({ recoveryKey, name, missing }: { recoveryKey: string; name: string; missing: number }) {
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
      {missing > 0 && <p class="error-text">{plural(missing, "{count} earlier file could not be saved in the backup.", "{count} earlier files could not be saved in the backup.")}</p>}
      <div class="actions">
        <button type="button" class="button" onClick={() => void copy(recoveryKey)}>{t("Copy")}</button>
        <button type="button" class="button" onClick={download}>{t("Download")}</button>
        <button type="button" class="button primary" onClick={saved}>{t("I have saved it")}</button>
      </div>
    </Dialog>
  );
}
