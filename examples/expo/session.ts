// Opens this phone's client and its chats.

import { Client, RookeryError, type LoginOptions } from "@rookery/client";
import { openChats, type Chats } from "@rookery/client/chats";
import { followAppState, sqliteStore } from "@rookery/client/native";
import { getRandomValues } from "expo-crypto";
import { openDatabaseAsync } from "expo-sqlite";
import { AppState } from "react-native";

// React Native has no `crypto`. The SDK needs it for ids and for the keys of files.
globalThis.crypto ??= { getRandomValues } as Crypto;

const url = process.env.EXPO_PUBLIC_ROOKERY_URL ?? "http://127.0.0.1:8080";

export interface Session {
  client: Client;
  chats: Chats;
}

// A store takes one client. Fast Refresh runs this file again, and Android may mount the app again, so a global keeps it.
const kept = globalThis as { rookerySession?: Promise<Session> };

/** Opens the device that has logged in before, also offline. Without one, it resolves to nothing. */
export async function resume(): Promise<Session | undefined> {
  try {
    return await openOnce({});
  } catch (error) {
    if (error instanceof RookeryError && error.reason === "no_device") return undefined;
    throw error;
  }
}

export function logIn(user: string, password: string): Promise<Session> {
  return openOnce({ user, password, deviceName: "Expo example" });
}

function openOnce(login: LoginOptions): Promise<Session> {
  kept.rookerySession ??= open(login).catch((error: unknown) => {
    kept.rookerySession = undefined;
    throw error;
  });
  return kept.rookerySession;
}

async function open(login: LoginOptions): Promise<Session> {
  const store = sqliteStore(await openDatabaseAsync("rookery.db"));
  const client = await Client.open({ url, store, ...login });
  followAppState(client, AppState);
  try {
    return { client, chats: await openChats(client) };
  } catch (error) {
    await client.close();
    throw error;
  }
}

/** Unlinks the device, and deletes its tokens and chats, which the user has confirmed. That needs the server, unless the client has stopped. */
export async function logOut({ client }: Session): Promise<void> {
  await client.logout({ discard: true, force: client.state.status === "closed" });
  kept.rookerySession = undefined;
}
