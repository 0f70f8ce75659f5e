// Logging in, resuming and logging out. inbox.tsx shows the chats.
import { Client, indexedDBStore, RookeryError } from "@rookery/client";
import { openChats, type Chats } from "@rookery/client/chats";
import { useCallback, useSyncExternalStore } from "react";
import { createRoot } from "react-dom/client";
import { Inbox } from "./inbox";

const url = import.meta.env.VITE_ROOKERY_URL ?? "http://127.0.0.1:8080";
const root = createRoot(document.getElementById("app") as HTMLElement);

// One store for the browser, so that the page finds the device without asking for a name.
const store = indexedDBStore("rookery");

async function open(login?: { user: string; password: string }) {
  const client = await Client.open({ url, store, ...login });
  root.render(<Account client={client} chats={await openChats(client)} />);
}

function LoginForm() {
  const logIn = (form: FormData) => open({ user: String(form.get("user")).trim(), password: String(form.get("password")) });
  return (
    <form action={(form) => logIn(form).catch(alert)}>
      <input name="user" placeholder="User" required />
      <input name="password" placeholder="Password" type="password" required />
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
    location.reload();
  }
  return (
    <>
      {status === "closed" ? <a href="">Reload: {error?.message}</a> : <Inbox chats={chats} />}
      <aside>
        <button onClick={() => logOut().catch(alert)}>Log out {client.user}</button>
      </aside>
    </>
  );
}

// Without a password, Client.open opens the store's device, also offline.
open().catch((error: unknown) => {
  const loggedOut = error instanceof RookeryError && error.reason === "no_device";
  root.render(loggedOut ? <LoginForm /> : <p role="alert">{String(error)}</p>);
});
