// The element's set of plugins. Accounts, calls, status posts and notifications are left to the page.
import { followLists } from "../panels/lists";
import { plugins } from "../plugins";
import { showRecovery } from "../recovery/banners";
import { closePanel, openPanel } from "../state/navigation";
import { startRequests } from "../state/requests";
import { client } from "../state/session";
import { t } from "../text/language";
import { lazy } from "../ui/Panel";
import { card } from "./cards";
import { encryptedNotice, knownEncrypted, watchEncryption } from "./plaintext";

const Starred = lazy(() => import("../chat/collections/Starred").then((m) => m.Starred), closePanel);

export function replacePlugins(): void {
  const { composerNotice } = plugins;
  const hasKeys = () => client().encryption.enabled;
  Object.assign(plugins, {
    start() {
      followLists();
      startRequests();
      if (!hasKeys()) watchEncryption();
    },
    mainMenu: () => [
      { label: t("Starred messages"), icon: "star", run: () => openPanel(<Starred />) },
      ...(hasKeys() ? [{ label: t("Recovery key"), icon: "key" as const, run: showRecovery }] : []),
    ],
    ListButtons: () => null,
    ChatButtons: () => null,
    composerNotice: (chat) => (!hasKeys() && knownEncrypted(chat).value ? <p role="status">{encryptedNotice}</p> : composerNotice(chat)),
    card,
    onMessage: () => undefined,
  } satisfies Partial<typeof plugins>);
}
