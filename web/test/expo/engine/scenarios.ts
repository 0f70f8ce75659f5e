// Calls of the SDK that run in Hermes. Each returns what it saw, and expo.test.ts checks that.

import { Client, type ClientOptions, type ConnectionState, type PushTarget, type RookeryError, type Store, type UploadOptions } from "@rookery/client";
import { openChats, type Chats, type ChatMessage, type ChatSummary, type FileOptions } from "@rookery/client/chats";
import { followAppState, sqliteStore } from "@rookery/client/native";
import { fromByteArray, toByteArray } from "base64-js";
import { AppState, changeAppState, openDatabaseAsync } from "./modules";

let client: Client;
let chats: Chats;

async function storeIn(name: string): Promise<Store> {
  return sqliteStore(await openDatabaseAsync(name));
}

async function refusalOf(attempt: Promise<unknown>): Promise<string> {
  return attempt.then(() => "accepted", ({ code, reason, name }: RookeryError) => [code ?? name, reason].filter(Boolean).join(" "));
}

const base64Of = async (blob: Blob): Promise<string> => fromByteArray(new Uint8Array(await blob.arrayBuffer()));

export async function open(options: ClientOptions): Promise<void> {
  client = await Client.open({ ...options, store: await storeIn("scenarios.db") });
  followAppState(client, AppState);
  chats = await openChats(client);
}

export async function tryOpen(options: ClientOptions): Promise<string> {
  return refusalOf(Client.open({ ...options, store: await storeIn("scenarios.db") }));
}

export function withoutCrypto(options: ClientOptions): Promise<string> {
  const { crypto } = globalThis;
  Reflect.deleteProperty(globalThis, "crypto");
  return refusalOf(Client.open(options)).finally(() => Object.assign(globalThis, { crypto }));
}

export const status = (): string => client.state.status;
export const state = (): ConnectionState => client.state;
export const setPushTarget = (target: PushTarget): Promise<string> => refusalOf(client.account.setPushTarget(target));
export const deletePushTarget = (): Promise<void> => client.account.deletePushTarget();
export const exportAccount = async (): Promise<string> => base64Of(await client.history.export());

export async function messages(conversation: string): Promise<readonly ChatMessage[]> {
  const timeline = chats.timeline(conversation);
  await timeline.loadOlder();
  return timeline.getSnapshot().messages;
}

/** The app goes to the background before the message can have left. */
export async function sendAndLeave(to: string, text: string): Promise<void> {
  const stop = client.on("queued", () => changeAppState("background"));
  await client.queue(to, text);
  stop();
}

export async function upload(to: string, bytes: string, options: UploadOptions): Promise<void> {
  await client.send(to, await client.media.upload(toByteArray(bytes), options));
}

/** Calls a method of a timeline. */
export function inChat(conversation: string, method: "send", ...args: [string]): Promise<unknown> {
  return chats.timeline(conversation)[method](...args);
}

export const sendFile = (to: string, bytes: string, options: FileOptions): Promise<string> => chats.timeline(to).sendFile(toByteArray(bytes), options);
export const file = async (conversation: string, id: string): Promise<string> => base64Of(await chats.timeline(conversation).file(id));
export const summaries = (): readonly ChatSummary[] => chats.list.getSnapshot();
export const nameOf = (user: string): string => chats.profile(user).getSnapshot().name;
export const typists = (conversation: string): readonly string[] => chats.typists(conversation).getSnapshot();

export async function refusals(): Promise<string[]> {
  const cancelled = new AbortController();
  cancelled.abort();
  const ownBlob = await refusalOf(client.media.upload(new Blob(["text"])));
  const aborted = await refusalOf(client.media.upload(new Uint8Array(1), { signal: cancelled.signal }));
  await client.close();
  return [ownBlob, aborted, await refusalOf(client.send("nobody", "too late"))];
}

/** Claims the store as a client does, and releases it. */
export async function claim(name: string): Promise<void> {
  const release = await (await storeIn(name)).claim?.();
  await release?.(Promise.resolve());
}

export async function list(name: string, prefix: string): Promise<[string, string][]> {
  return (await storeIn(name)).list(prefix);
}

/** Starts all writes at once, each through a store of its own. JSON has `null` for a deletion. */
export async function write(name: string, ...writes: Record<string, string | null>[]): Promise<string[]> {
  const db = await openDatabaseAsync(name);
  const changesOf = (json: Record<string, string | null>) => Object.fromEntries(Object.entries(json).map(([key, value]) => [key, value ?? undefined]));
  return Promise.all(writes.map((json) => refusalOf(sqliteStore(db).write(changesOf(json), true))));
}
