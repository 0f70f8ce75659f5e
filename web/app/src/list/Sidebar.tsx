import { useState } from "preact/hooks";
import { plugins } from "../plugins";
import { RecoveryOffer, RecoveryWarning } from "../recovery/banners";
import { leaveWithoutServer, patienceMs } from "../recovery/leave";
import { host } from "../site";
import { chatList, isStranger } from "../state/chats";
import { connection, may, mayFindPeople, me } from "../state/session";
import { theme } from "../state/theme";
import { t } from "../text/language";
import { Avatar } from "../ui/Avatar";
import { Choices } from "../ui/Choices";
import { Dialog, showDialog } from "../ui/Dialog";
import { IconButton } from "../ui/Icon";
import { MenuButton, moveFocus, type MenuItem } from "../ui/Menu";
import { Empty, lazy } from "../ui/Panel";
import { SearchBox } from "../ui/SearchBox";
import { attempt } from "../ui/toast";
import { filter, shownChats } from "./arrange";
import { ChatRows } from "./ChatRows";
import { ErasureWarning } from "./ErasureWarning";
import { Filters } from "./Filters";
import { NotificationOffer } from "./NotificationOffer";
import { Requests } from "./Requests";

const SearchResults = lazy(() => import("./Search").then((m) => m.SearchResults));

/** The dialog's code may be out of reach, as the server is. */
function askToLogOut(): void {
  const late = new Promise<never>((_, reject) => setTimeout(reject, patienceMs));
  attempt(Promise.race([import("../recovery/LogOut"), late]).then(({ LogOut }) => showDialog(<LogOut />), leaveWithoutServer));
}

export function Sidebar() {
  const [query, setQuery] = useState("");
  return (
    <nav class="panel" aria-label={t("Chats")}>
      <div class="bar">
        <button type="button" class="icon-button" hidden={Boolean(host)} aria-label={t("Your profile")} title={t("Your profile")} onClick={plugins.openProfile}>
          <Avatar id={me()} size={34} />
        </button>
        <h2>{t("Chats")}</h2>
        <plugins.ListButtons />
        <IconButton icon="newChat" label={t("New chat")} onClick={plugins.newChat} />
        <MenuButton label={t("Main menu")} items={mainMenu} />
      </div>
      <SearchBox label={t("Search chats and messages")} query={query} onQuery={setQuery} />
      {!query.trim() && <Filters />}
      <div class="panel-body" onKeyDown={(event) => moveFocus(event, ".row")}>
        {query.trim() ? <SearchResults query={query} onOpenChat={() => setQuery("")} /> : <ChatList />}
      </div>
      {/* The styles show only the first of these prompts. */}
      <RecoveryWarning />
      <NotificationOffer />
      <RecoveryOffer />
      {!host && <ErasureWarning />}
    </nav>
  );
}

const emptyTitles = { all: t("All your chats are archived"), unread: t("No unread chats"), archived: t("No archived chats") };

function ChatList() {
  const chats = shownChats.value;
  if (chatList.value.length > 0) {
    return (
      <>
        {filter.value !== "archived" && <Requests />}
        {chats.length === 0 && <Empty icon="chat" title={emptyTitles[filter.value]} />}
        <ChatRows chats={chats.filter(({ id }) => !isStranger(id))} />
      </>
    );
  }
  if (connection.value.status === "online" && !connection.value.synced) return null;
  return (
    <Empty icon="chat" title={t("No chats yet")}>
      {mayFindPeople() && may("create-groups") && <p>{t("Write to someone by their username, or create a group.")}</p>}
      <button type="button" class="button primary" onClick={plugins.newChat}>
        {t("Start a chat")}
      </button>
    </Empty>
  );
}

function mainMenu(): MenuItem[] {
  if (host) return plugins.mainMenu();
  return [
    ...plugins.mainMenu(),
    { label: t("Theme"), icon: "moon", run: chooseTheme },
    { label: t("Keyboard shortcuts"), icon: "info", run: () => showDialog(<Shortcuts />) },
    { label: t("Log out"), icon: "logout", danger: true, run: askToLogOut },
  ];
}

function chooseTheme(): void {
  const options: [string, string][] = [["system", t("Same as this device")], ["light", t("theme|Light")], ["dark", t("theme|Dark")]];
  showDialog(<Choices title={t("Theme")} options={options} value={theme.value} onChoose={(value) => (theme.value = value)} />);
}

function Shortcuts() {
  const shortcuts = [
    [t("Search"), t("Ctrl or ⌘ + K")],
    [t("Previous or next chat"), t("Alt + ↑ or ↓")],
    [t("Send"), t("key|Enter")],
    [t("New line"), t("Shift + Enter")],
    [t("Edit your last message"), "↑"],
    [t("Move between messages"), t("Shift + Tab, then ↑ or ↓")],
    [t("Cancel or close"), t("Esc")],
  ];
  return (
    <Dialog title={t("Keyboard shortcuts")}>
      <dl class="facts">
        {shortcuts.map(([action, keys]) => (
          <div key={action}>
            <dt>{action}</dt>
            <dd>{keys}</dd>
          </div>
        ))}
      </dl>
    </Dialog>
  );
}
