import { navigate, route } from "./state/navigation";
import { closeDialog, showDialog } from "./ui/Dialog";
import { lazy } from "./ui/Panel";

const Shared = lazy(() => import("./chat/dialogs/Shared").then((m) => m.Shared), closeDialog);

/** The service worker opens the app at `#/share/ID` when another app has shared something. Without a worker the server does, with an id that no share has. */
export function followShares(): void {
  route.subscribe((path) => {
    const id = /^\/share\/(.+)/.exec(path)?.[1];
    if (!id) return;
    navigate("");
    showDialog(<Shared id={id} />);
  });
}
