// Gets the account key and the history back with a recovery key.
import { decodeHistory, RookeryError } from "@rookery/client";
import { useEffect, useRef, useState } from "preact/hooks";
import { trustChanged } from "../encryption/state";
import { inTurn } from "../../../client/src/internal";
import { model } from "../history/database";
import { getFile } from "../history/queries";
import { Field, Form } from "../panels/parts";
import { client, requireConnection } from "../state/session";
import { plural, t } from "../text/language";
import { plainCode } from "../text/typed";
import { completeImport, importMessages, type History } from "../transfer/history";
import { closeDialog, Dialog, showDialog } from "../ui/Dialog";
import { toast } from "../ui/toast";
import { filesInVault } from "./copies";
import { RestoreProgress } from "./RestoreProgress";
import { recoveredBesideOthers, refreshVault, restored, restoreUnfinished, restoring, typedKey } from "./state";

/** After these, the same key would fail again. */
const finalReasons = ["mistyped_recovery_key", "wrong_recovery_key", "no_vault", "vault_damaged"];
/** A vault that is this full may have been made from only the newest part of a history. */
const nearlyFull = 0.98;

/** What a recovery has not brought back. */
interface Gaps {
  damaged: number;
  dropped: number;
  files: number;
  full: boolean;
}

export function EnterKey() {
  const open = useRef(true);
  useEffect(() => () => void (open.current = false), []);
  // Closing the dialog loses nothing by a key that was submitted: it is wrong, or the tab has it.
  const [submitted, setSubmitted] = useState("");
  const submit = async (field: (name: string) => string) => {
    requireConnection();
    setSubmitted(field("key"));
    await restore(plainCode(field("key")), () => open.current && closeDialog());
  };
  return (
    <Dialog title={t("Enter your recovery key")}>
      <Form action={t("Restore")} submit={submit}>
        <p>{t("The key brings back your chats and their files, and approves this device. Your safety number stays the same.")}</p>
        <Field label={t("Recovery key")} name="key" defaultValue={submitted} required autofocus autocapitalize="characters" spellcheck={false} maxLength={500} />
        <RestoreProgress />
      </Form>
    </Dialog>
  );
}

/** Recovering and importing are safe to repeat, so the tab keeps the key until both are done. `done` runs before the result is shown. */
export async function restore(key: string, done?: () => void): Promise<void> {
  const interrupted = restoreUnfinished.peek();
  sessionStorage.setItem(typedKey, key);
  restoreUnfinished.value = restoring.value = true;
  try {
    const { history, lost, approved } = await client().recovery.recover(key);
    trustChanged();
    const decoded = decodeHistory(history);
    await inTurn(model(), () => importMessages(decoded, (fraction) => (restored.value = fraction)).then(completeImport));
    restored.value = undefined;
    const gaps = await findGaps(decoded, lost);
    sessionStorage.removeItem(typedKey);
    restoreUnfinished.value = false;
    done?.();
    void refreshVault();
    void client().account.devices().then((all) => (recoveredBesideOthers.value = all.length > 1 ? String(Date.now()) : ""), () => undefined);
    if (approved && !Object.values(gaps).some(Boolean)) toast(t("Your chats are back."));
    else showDialog(<PartlyRestored gaps={gaps} approved={approved} />);
  } catch (error) {
    if (error instanceof RookeryError && finalReasons.includes(error.reason)) {
      sessionStorage.removeItem(typedKey);
      restoreUnfinished.value = interrupted && error.reason !== "no_vault";
    }
    throw error;
  } finally {
    restoring.value = false;
    restored.value = undefined;
  }
}

async function findGaps({ messages, skipped }: History, lost: number): Promise<Gaps> {
  const { dropped, size, limit } = await client().recovery.status();
  const needed: string[] = [];
  for (const { conversation, id, content } of messages) {
    if ("media" in content && !(await getFile(conversation, id))) needed.push(content.media.id);
  }
  const kept = await filesInVault(needed);
  const files = needed.filter((id) => !kept.has(id)).length;
  return { damaged: lost + skipped, dropped: Math.max(0, dropped - lost), files, full: size > nearlyFull * limit };
}

function PartlyRestored({ gaps: { damaged, dropped, files, full }, approved }: { gaps: Gaps; approved: boolean }) {
  return (
    <Dialog title={t("Your chats are back")}>
      {dropped > 0 && <p>{plural(dropped, "The backup lacks {count} older message.", "The backup lacks {count} older messages.")}</p>}
      {full && dropped === 0 && <p>{t("The backup is full, so it may lack older messages.")}</p>}
      {files > 0 && <p>{plural(files, "{count} earlier file could not be saved in the backup.", "{count} earlier files could not be saved in the backup.")}</p>}
      {damaged > 0 && <p>{plural(damaged, "{count} message could not be restored, because a part of the backup is damaged.", "{count} messages could not be restored, because a part of the backup is damaged.")}</p>}
      {!approved && <p>{t("Your encryption was reset after the backup was saved, so this device still needs approval, or a reset.")}</p>}
      <div class="actions"><button type="button" class="button primary" onClick={closeDialog}>{t("Done")}</button></div>
    </Dialog>
  );
}
