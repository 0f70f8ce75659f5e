import { useState } from "preact/hooks";
import { plugins } from "../plugins";
import { RecoveryPrompt } from "../recovery/banners";
import { chatList } from "../state/chats";
import { connection, me } from "../state/session";
import { theme } from "../state/theme";
import { Avatar } from "../ui/Avatar";
import { Choices } from "../ui/Choices";
import { closeDialog, Dialog, showDialog } from "../ui/Dialog";
import { IconButton } from "../ui/Icon";
import { MenuButton, moveFocus, type MenuItem } from "../ui/Menu";
import { Empty, lazy } from "../ui/Panel";
import { SearchBox } from "../ui/SearchBox";
import { ChatRow } from "./ChatRow";
import { SearchResults } from "./Search";

const LogOut = lazy(() => import("../recovery/LogOut").then((m) => m.LogOut), closeDialog);

export function Sidebar() {
  const [query, setQuery] = useState("");
  return (
    <nav class="panel" aria-label="Chats">
      <div class="bar">
        <button type="button" class="icon-button" aria-label="Your profile" title="Your profile" onClick={plugins.openProfile}>
          <Avatar id={me()} size={34} />
        </button>
        <h2>Chats</h2>
        <plugins.ListButtons />
        <IconButton icon="newChat" label="New chat" onClick={plugins.newChat} />
        <MenuButton label="Main menu" items={mainMenu} />
      </div>
      <SearchBox label="Search chats and messages" query={query} onQuery={setQuery} />
      <div class="panel-body" onKeyDown={(event) => moveFocus(event, ".row")}>
        {query.trim() ? <SearchResults query={query} onOpenChat={() => setQuery("")} /> : <ChatList />}
      </div>
      <RecoveryPrompt />
    </nav>
  );
}

function ChatList() {
  const chats = chatList.value;
  if (chats.length > 0) {
    return (
      <ul class="rows">
        {chats.map((chat) => (
          <ChatRow key={chat.id} chat={chat} />
        ))}
      </ul>
    );
  }
  if (connection.value.status === "online" && !connection.value.synced) return null;
  return (
    <Empty icon="chat" title="No chats yet">
      <p>Write to someone by their username, or create a group.</p>
      <button type="button" class="button primary" onClick={plugins.newChat}>
        Start a chat
      </button>
    </Empty>
  );
}

function mainMenu(): MenuItem[] {
  return [
    ...plugins.mainMenu(),
    { label: "Theme", icon: "moon", run: chooseTheme },
    { label: "Keyboard shortcuts", icon: "info", run: () => showDialog(<Shortcuts />) },
    { label: "Log out", icon: "logout", danger: true, run: () => showDialog(<LogOut />) },
  ];
}

function chooseTheme(): void {
  const options: [string, string][] = [["system", "Same as this device"], ["light", "Light"], ["dark", "Dark"]];
  showDialog(<Choices title="Theme" options={options} value={theme.value} onChoose={(value) => (theme.value = value)} />);
}

function Shortcuts() {
  const shortcuts = [
    ["Search", "Ctrl or ⌘ + K"],
    ["Previous or next chat", "Alt + ↑ or ↓"],
    ["Send", "Enter"],
    ["New line", "Shift + Enter"],
    ["Edit your last message", "↑"],
    ["Move between messages", "Shift + Tab, then ↑ or ↓"],
    ["Cancel or close", "Esc"],
  ];
  return (
    <Dialog title="Keyboard shortcuts">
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
