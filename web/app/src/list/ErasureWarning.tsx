import { useState } from "preact/hooks";
import { showRecovery } from "../recovery/banners";
import { chatList } from "../state/chats";
import { askToPersist, persisted } from "../state/persistence";
import { accountPrefix } from "../state/session";
import { t } from "../text/language";
import { Action } from "../ui/banner";
import { closeDialog, Dialog, showDialog } from "../ui/Dialog";

const warnedKey = `${accountPrefix}warnedOfErasure`;
/** All browsers on an iPhone have Safari's engine, and none of them says "Chrome" there. */
const isSafari = navigator.userAgent.includes("AppleWebKit") && !navigator.userAgent.includes("Chrome");
const warning = isSafari
  ? t("This browser may erase your chats. Safari can do so after a week without a visit.")
  : t("This browser may erase your chats when the device runs out of space.");

function Remedies() {
  const showBackup = () => {
    closeDialog();
    showRecovery();
  };
  return (
    <Dialog title={t("Keep my chats")}>
      <p>{t("Install the app from the browser's menu. On an iPhone, choose Share, then Add to Home Screen. Log in there, and approve that device here.")}</p>
      <p>{t("Get your chats back if you lose this device.")}</p>
      <div class="actions">
        <button type="button" class="button primary" onClick={showBackup}>{t("Show backup")}</button>
      </div>
    </Dialog>
  );
}

/** Says once that the browser has not agreed to keep the app's data. Safari spares an installed app. */
export function ErasureWarning() {
  const [warned, setWarned] = useState(() => localStorage.getItem(warnedKey) !== null);
  const atRisk = persisted.value === false && chatList.value.length > 0;
  if (warned || !atRisk || matchMedia("(display-mode: standalone)").matches) return null;
  const close = () => {
    setWarned(true);
    localStorage.setItem(warnedKey, "yes");
  };
  const help = () => {
    close();
    askToPersist();
    showDialog(<Remedies />);
  };
  return (
    <div class="prompt wrapping">
      <span>{warning}</span>
      <Action label={t("Keep my chats")} run={help} />
      <Action label={t("Got it")} run={close} />
    </div>
  );
}
