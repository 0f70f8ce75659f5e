import { signal } from "@preact/signals";
import { RookeryError } from "@rookery/client";
import { render, type VNode } from "preact";
import { startAnnouncements } from "./chat/announcements";
import { acceptHistories } from "./encryption/inbox";
import { firstKeys, noticeApprovals, startEncryption } from "./encryption/state";
import { dataCleared } from "./history/database";
import { Login } from "./Login";
import { noteAccepted, setContact } from "./panels/lists";
import { installWorker } from "./panels/notifications";
import { plugins } from "./plugins";
import { resumeRestore } from "./recovery/beginRestore";
import { startRecovery } from "./recovery/state";
import { followShares } from "./shares";
import { Shell } from "./Shell";
import { host, site } from "./site";
import { startChats } from "./state/chats";
import { startFetching } from "./state/fetching";
import { startsAtLogin } from "./state/lostDevice";
import { answerMarks, mayShareMarks, startMarks } from "./state/marks";
import { guardPageCache } from "./state/pageCache";
import { noteCreated } from "./state/requests";
import { startSending } from "./state/sending";
import { clearedNotice, client, openSession, type Credentials } from "./state/session";
import { startStreams } from "./state/streams";
import { guardUnload } from "./state/unsent";
import "./styles/base.css";
import "./styles/shell.css";
import "./styles/chat.css";
import { describeError } from "./text/errors";
import { t } from "./text/language";
import { Announcer } from "./ui/announce";
import { Dialogs } from "./ui/Dialog";
import { ignoreComposingKeys } from "./ui/keys";
import { Menus } from "./ui/Menu";
import { Empty, lazy } from "./ui/Panel";
import { attempt, Toasts } from "./ui/toast";

const provider = site.login;
const CompanyLogin = lazy(() => import("./login/CompanyLogin").then((m) => m.CompanyLogin));

const screen = signal<"loading" | "login" | "chats" | { error: string }>("loading");

async function enter(credentials?: Credentials): Promise<void> {
  await openSession(credentials);
  if (credentials?.issuerToken && client().device === 1) noteCreated(client().user);
  await start();
  if (credentials && client().device === 1) await firstKeys();
  screen.value = "chats";
  followShares();
  if (provider && location.search) attempt(import("./login/resume").then((m) => m.resume(provider)));
}

async function start(): Promise<void> {
  await startChats({
    onStored(events) {
      acceptHistories(events);
      answerMarks(events);
      noticeApprovals(events);
    },
    onUnread: plugins.onMessage,
    onListed: noteAccepted,
    mayShareMarks,
    addContact: (user) => setContact(user, true),
  });
  startSending();
  startFetching();
  guardUnload();
  startStreams();
  startAnnouncements();
  if (client().encryption.enabled) startEncryption();
  startMarks();
  startRecovery();
  resumeRestore();
  plugins.start();
}

function Cleared() {
  return (
    <main class="login">
      <Empty icon="alert" title={t("{app} has stopped", { app: site.name })}>
        <p role="alert">{clearedNotice}</p>
        <button type="button" class="button primary" onClick={() => location.reload()}>
          {t("Continue")}
        </button>
      </Empty>
    </main>
  );
}

function App({ children }: { children: VNode }) {
  if (dataCleared.value) return <Cleared />;
  return (
    <>
      {children}
      <Announcer />
      <Dialogs />
      <Menus />
      <Toasts />
    </>
  );
}

function Screen() {
  const shown = screen.value;
  if (shown === "loading") return null;
  if (shown === "login") return provider ? <CompanyLogin provider={provider} enter={enter} /> : <Login enter={enter} />;
  if (shown === "chats") return <Shell />;
  return (
    <main class="login">
      <Empty icon="alert" title={t("{app} could not start", { app: site.name })}>
        <p role="alert">{shown.error}</p>
        <p>{t("The app keeps your messages in this browser, so the browser must allow this site to store data.")}</p>
        <button type="button" class="button primary" onClick={() => location.reload()}>
          {t("Try again")}
        </button>
      </Empty>
    </main>
  );
}

function show(content: VNode): void {
  render(<App>{content}</App>, document.getElementById("app") ?? document.body);
}

guardPageCache();
ignoreComposingKeys();
if (host) {
  import("./element/frame").then((m) => show(m.embed(start))).catch(host.fail);
} else {
  installWorker();
  show(<Screen />);
  if (startsAtLogin()) screen.value = "login";
  else enter().catch((error: unknown) => {
    screen.value = error instanceof RookeryError && error.code === "unauthenticated" ? "login" : { error: describeError(error) };
  });
}
