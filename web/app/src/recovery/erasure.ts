// Logging a device out erases its chats, and that device may have the only copy of those chats.
import type { LinkedDevice } from "@rookery/client";
import { deviceStatus } from "../encryption/state";
import { may, serverHistory } from "../state/session";
import { t } from "../text/language";
import { receivings } from "../transfer/state";
import { confirm } from "../ui/Dialog";
import { vault } from "./state";

const awaitsApproval = () => may("encrypt") && deviceStatus.peek()?.approved === false;

/**
 * Reports whether the devices in `others` may have chats that are neither on this device nor in a backup that this
 * device can open.
 */
export function mayHaveOnlyCopy(others: LinkedDevice[], all: LinkedDevice[]): boolean {
  const serverHasAll = serverHistory.peek() && !may("encrypt");
  if (others.length === 0 || serverHasAll) return false;
  if (awaitsApproval()) return true;

  // Skip the transfer with id 0. That is the file that an approving device sends when it does not share the history.
  const hasHistory = receivings.all().some(({ id, finished, incomplete }) => id !== 0 && finished && !incomplete);
  const linkedHere = all.find(({ current }) => current)?.linkedAt ?? Infinity;
  return !hasHistory && !vault.peek()?.active && others.some(({ linkedAt }) => linkedAt < linkedHere);
}

/**
 * Asks the user to confirm the possible loss of chats. It is shown instead of the usual confirmation if
 * `mayHaveOnlyCopy` is true.
 */
export function confirmLoss(): Promise<boolean> {
  const text = [
    t("A device that is logged out erases its chats."),
    t("This browser lacks your earlier chats, so that may be the only copy. Without a recovery key, you lose them for good."),
    awaitsApproval() && t("To keep them, first approve this browser on your other device."),
    awaitsApproval() && t("If you have no approved device left and no recovery key, your account gets new keys, and your contacts see that your safety number has changed."),
  ];
  return confirm(t("Erase the only copy of your chats?"), text.filter(Boolean).join(" "), t("Erase the chats"));
}
