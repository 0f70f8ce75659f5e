import { signal } from "@preact/signals";
import { RookeryError } from "@rookery/client";
import { render } from "preact";
import { acceptHistories } from "./encryption/inbox";
import { startEncryption } from "./encryption/state";
import { Login } from "./Login";
import { plugins } from "./plugins";
import { resumeRestore } from "./recovery/beginRestore";
import { startRecovery } from "./recovery/state";
import { Shell } from "./Shell";
import { startChats } from "./state/chats";
import { startPeople } from "./state/people";
import { startSending } from "./state/sending";
import { openSession, type Credentials } from "./state/session";
import "./styles/base.css";
import "./styles/shell.css";
import "./styles/chat.css";
import { describeError } from "./text/errors";
import { Dialogs } from "./ui/Dialog";
import { Menus } from "./ui/Menu";
import { Empty } from "./ui/Panel";
import { Toasts } from "./ui/toast";

const screen = signal<"loading" | "login" | "chats" | { error: string }>("loading");

async function enter(credentials?: Credentials): Promise<void> {
  await openSession(credentials);
  await startPeople();
  await startChats(acceptHistories, plugins.onMessage);
  startSending();
  startEncryption();
  startRecovery();
  resumeRestore();
  plugins.start();
  screen.value = "chats";
}

function Screen() {
  const shown = screen.value;
  if (shown === "loading") return null;
  if (shown === "login") return <Login enter={enter} />;
  if (shown === "chats") return <Shell />;
  return (
    <main class="login">
      <Empty icon="alert" title="Rookery could not start">
        <p role="alert">{shown.error}</p>
        <p>The app keeps your messages in this browser, so the browser must allow this site to store data.</p>
        <button type="button" class="button primary" onClick={() => location.reload()}>
          Try again
        </button>
      </Empty>
    </main>
  );
}

render(
  <>
    <Screen />
    <Dialogs />
    <Menus />
    <Toasts />
  </>,
  document.getElementById("app") ?? document.body,
);

enter().catch((error: unknown) => {
  screen.value = error instanceof RookeryError && error.code === "unauthenticated" ? "login" : { error: describeError(error) };
});
