// The logout that needs no server. It is part of the first load, because the server may be unable to send more code.
import { plugins } from "../plugins";
import { logout } from "../state/session";
import { describeUnsent } from "../state/unsent";
import { t } from "../text/language";
import { confirm } from "../ui/Dialog";

export async function leaveWithoutServer(): Promise<void> {
  const text = [
    t("This deletes your messages from this browser, which may have the only copy."),
    await describeUnsent(),
    t("This browser stays among your linked devices, but cannot open your account any more. Unlink it from another device."),
  ];
  if (!(await confirm(t("Log out without the server?"), text.filter(Boolean).join(" "), t("Log out")))) return;
  await plugins.beforeLogout();
  await logout({ force: true });
}
