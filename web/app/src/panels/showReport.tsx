import type { Message } from "../../../client/src/internal";
import { closeDialog, showDialog } from "../ui/Dialog";
import { lazy } from "../ui/Panel";

const Report = lazy(() => import("./Report").then((m) => m.Report), closeDialog);

export function showReport(user: string, chat: string, message?: Message): void {
  showDialog(<Report user={user} chat={chat} message={message} />);
}
