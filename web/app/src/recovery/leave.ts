// The logout that needs no server. It is part of the first load, because the server may be unable to send more code.
import { plugins } from "../plugins";
import { logoutWithoutServer } from "../state/session";
import { describeUnsent } from "../state/unsent";
import { t } from "../text/language";
import { confirm } from "../ui/Dialog";

/** After this time without an answer, the user is offered to do without the server. */
export const patienceMs = 3000;
/** Ending the notifications may wait for the server. */
const lastWorkMs = 1000;

let asking: Promise<void> | undefined;

/** A logout that fails while the question is open does not ask again. */
export function leaveWithoutServer(): Promise<void> {
  return (asking ??= askAndLeave().finally(() => (asking = undefined)));
}

async function askAndLeave(): Promise<void> {
  const text = [
    t("This deletes your messages from this browser, which may have the only copy."),
    await describeUnsent(),
    t("This browser stays among your linked devices, but cannot open your account any more. Unlink it from another device."),
  ];
  if (!(await confirm(t("Log out without the server?"), text.filter(Boolean).join(" "), t("Log out")))) return;
  await logoutWithoutServer(Promise.race([plugins.beforeLogout(), new Promise((resolve) => setTimeout(resolve, lastWorkMs))]));
}
