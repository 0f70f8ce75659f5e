// The two ways into a restore, whose code loads on first use.
import { effect } from "@preact/signals";
import { online } from "../state/session";
import { closeDialog, showDialog } from "../ui/Dialog";
import { lazy } from "../ui/Panel";
import { attempt } from "../ui/toast";
import { restoreUnfinished, restoring, typedKey } from "./state";

const EnterKey = lazy(() => import("./restore").then((m) => m.EnterKey), closeDialog);

export function askForKey(): void {
  showDialog(<EnterKey />);
}

/** Continues an interrupted restore each time that the tab connects. */
export function resumeRestore(): void {
  effect(() => {
    const key = sessionStorage.getItem(typedKey);
    if (online.value && key && restoreUnfinished.peek() && !restoring.peek()) attempt(import("./restore").then(({ restore }) => restore(key)));
  });
}
