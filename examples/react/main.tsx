// Logging in and out. inbox.tsx shows the orders and their chats.
import { Client, indexedDBStore, type Credentials } from "@rookery/client";
import { openChats, type Chats } from "@rookery/client/chats";
import { useCallback, useSyncExternalStore } from "react";
import { createRoot } from "react-dom/client";
import { api } from "./api";
import { Inbox } from "./inbox";

const url = import.meta.env.VITE_ROOKERY_URL ?? "http://127.0.0.1:8080";
const root = createRoot(document.getElementById("app") as HTMLElement);

/** A cookie stands for your own session. */
function setSession(user: string) {
  document.cookie = `user=${user}; SameSite=Strict`;
  location.reload();
}

async function open(user: string) {
  const store = indexedDBStore(`rookery-${user}`);
  const client = await Client.open({ url, store, user, credentials: () => api<Credentials>("device") });
  const chats = await openChats(client);
  root.render(<Account client={client} chats={chats} />);
}

function LoginForm() {
  return (
    <form action={(form) => setSession(String(form.get("user")))}>
      <input name="user" placeholder="Your name, or courier" pattern="[a-z]+" title="Letters from a to z" required />
      <button>Log in</button>
    </form>
  );
}

function Account({ client, chats }: { client: Client; chats: Chats }) {
  const subscribe = useCallback((changed: () => void) => client.on("state", changed), [client]);
  const { status, error } = useSyncExternalStore(subscribe, () => client.state);
  async function logOut() {
    await client.logout().catch((error: unknown) => {
      if (!confirm(`${String(error)}\nErase the chats anyway?`)) throw error;
      return client.logout({ force: true }); // drops what is unsent, and needs no server
    });
    setSession("");
  }
  if (status === "closed") return <button onClick={() => setSession("")}>Log in again: {error?.message}</button>;
  return (
    <>
      <Inbox chats={chats} isCourier={client.user === "courier"} />
      <aside>
        <button onClick={() => logOut().catch(alert)}>Log out {client.user}</button>
        <button onClick={() => api("erase").catch(alert)}>Erase my account</button>
      </aside>
    </>
  );
}

const user = /(?:^|; )user=([a-z]+)/.exec(document.cookie)?.[1];
if (user) open(user).catch((error: unknown) => root.render(<p role="alert">{String(error)}</p>));
else root.render(<LoginForm />);
