import { removeSavedFiles } from "./history/queries";
import { t } from "./text/language";
import { Action } from "./ui/banner";
import { confirm } from "./ui/Dialog";
import { attempt } from "./ui/toast";

async function freeSpace(): Promise<void> {
  if (!(await confirm(t("Delete saved files?"), t("This deletes this browser's copies of photos and other files, and keeps your messages. Files that have expired on the server cannot be loaded again."), t("Delete")))) return;
  await removeSavedFiles();
  location.reload();
}

export function StorageBanner() {
  return (
    <div class="banner wrapping" role="alert">
      <span>{t("This browser has no storage space left. New messages wait until you free some disk space.")}</span>
      <Action label={t("Delete saved files")} run={() => attempt(freeSpace())} />
      <Action label={t("Try again")} run={() => location.reload()} />
    </div>
  );
}
