// Gets the account key and the history back with a recovery key.
import { RookeryError } from "@rookery/client";
import { useEffect, useRef, useState } from "preact/hooks";
import { trustChanged } from "../encryption/state";
import { importText } from "../encryption/transfer";
import { inTurn } from "../../../client/src/chats/start";
import { model } from "../history/database";
import { Field, Form } from "../panels/parts";
import { client, requireConnection } from "../state/session";
import { plural, t } from "../text/language";
import { plainCode } from "../text/typed";
import { closeDialog, Dialog, showDialog } from "../ui/Dialog";
import { toast } from "../ui/toast";
import { recoveredBesideOthers, refreshVault, restoreUnfinished, restoring, typedKey } from "./state";

/** After these, the same key would fail again. */
const finalReasons = ["mistyped_recovery_key", "wrong_recovery_key", "no_vault", "vault_damaged", "vault_unsupported"];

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
    const damaged = lost + (await inTurn(model(), () => importText(history)));
    sessionStorage.removeItem(typedKey);
    restoreUnfinished.value = false;
    done?.();
    void refreshVault();
    void client().account.devices().then((all) => (recoveredBesideOthers.value = all.length > 1 ? String(Date.now()) : ""), () => undefined);
    if (approved && damaged === 0) toast(t("Your chats are back."));
    else showDialog(<PartlyRestored damaged={damaged} approved={approved} />);
  } catch (error) {
    if (error instanceof RookeryError && finalReasons.includes(error.reason)) {
      sessionStorage.removeItem(typedKey);
      restoreUnfinished.value = interrupted && error.reason !== "no_vault";
    }
    throw error;
  } finally {
    restoring.value = false;
  }
}

function PartlyRestored({ damaged, approved }: { damaged: number; approved: boolean }) {
  return (
    <Dialog title={t("Your chats are back")}>
      {damaged > 0 && <p>{plural(damaged, "{count} message could not be restored, because a part of the backup is damaged.", "{count} messages could not be restored, because a part of the backup is damaged.")}</p>}
      {!approved && <p>{t("Your encryption was reset after the backup was saved, so this device still needs approval, or a reset.")}</p>}
      <div class="actions"><button type="button" class="button primary" onClick={closeDialog}>{t("Done")}</button></div>
    </Dialog>
  );
}
