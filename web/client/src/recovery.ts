// The recovery key and its vault. client/internal/vault does the work, and docs/reference/recovery.md describes it.

import { base64Encode } from "@bufbuild/protobuf/wire";
import { Blob } from "./blob.js";
import { octetStream, utf8 } from "./content.js";
import type { CipherPort, WaitOptions } from "./encryption.js";
import { bytesOf, peerOf } from "./envelopes.js";
import { invalid, problemOf } from "./errors.js";
import { checkName, newId } from "./ids.js";
import type { Login } from "./login.js";
import type { VaultAnswer, VaultAsk, VaultCall, VaultOutcome } from "./machine.js";
import { vaultPorts } from "./receivers.js";
import { download, upload } from "./transfer.js";
import type { Conversation, GroupTimer, Recovered, VaultStatus } from "./types.js";

/** The server needs time for each file that a write adds to the vault. */
const writeTimeout = 45_000;
const keysTimeout = 2000;
const idLength = 64;

export interface RecoveryOptions extends WaitOptions {
  /** The program's history so far, from `encodeHistory`. The vault skips the messages that it has. After `openChats`, the default is the chats on this device. */
  history?: Blob | string;
  /** Allows the call to destroy a vault that this device cannot open. Ask the user first. */
  overwrite?: boolean;
  /** A key from `newKey`. By default, the call makes one. */
  key?: string;
}

async function textOf(history: Blob | string): Promise<string> {
  if (typeof history !== "string" && !(history instanceof Blob)) throw invalid("history: must be a Blob or a text");
  return typeof history === "string" ? history : history.text();
}

/** Stops waiting at the signal, and lets the work go on. */
function untilAborted(work: Promise<void> | undefined, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal?.reason as Error);
    signal?.addEventListener("abort", abort);
    void Promise.resolve(work).then(resolve, reject).finally(() => signal?.removeEventListener("abort", abort));
    if (signal?.aborted) abort();
  });
}

/** Makes a call of the vault once, and never rejects. */
export async function runVaultCall(login: Login, call: VaultCall, signal: AbortSignal): Promise<VaultAnswer> {
  async function attempt(): Promise<Uint8Array> {
    if ("upload" in call) return utf8((await upload(login, new Uint8Array(bytesOf(call.upload)), "document", octetStream, { signal })).id);
    if ("download" in call) return (await download(login, call.download, call.size, undefined, { signal })).bytes;
    const { method, path, body } = call;
    const write = body ? { body, headers: { "Content-Type": "application/json" }, timeoutMs: writeTimeout } : {};
    const text = await login.send({ method, path, ...write, signal, repeatable: method !== "DELETE", read: (response) => response.text() });
    if (method !== "DELETE" || text) JSON.parse(text); // a captive portal's page is no answer
    return utf8(text);
  }
  try {
    return { body: base64Encode(await attempt()) };
  } catch (e) {
    const { code, reason, message } = problemOf(e);
    return { code, reason, message };
  }
}

/**
 * The recovery key, and the vault that it opens. Once there is one, the user's approved devices keep it
 * current by themselves. A refusal is `failed_precondition`, with a reason that docs/reference/recovery.md lists.
 */
export class Recovery {
  readonly #port: CipherPort;

  constructor(port: CipherPort) {
    this.#port = port;
    vaultPorts.set(this, {
      edition: () => port.run({ op: "vaultEdition" }),
      compare: async (compare, signal) => (await this.#ask({ action: "flush", compare }, signal)).compared,
    });
  }

  /**
   * Returns a key that opens nothing yet. To replace a key, show the new key, and pass it to `createKey` once the
   * user has saved it. The old key works until then.
   */
  newKey(): Promise<string> {
    return this.#port.run({ op: "vaultNewKey" });
  }

  /**
   * Makes the account's vault, or gives it a new key and keeps its history. The client does not keep the
   * key, so show it now. `history` is uploaded soon after the call; `flush` waits for that.
   */
  async createKey({ history, overwrite = false, key = "", signal }: RecoveryOptions = {}): Promise<string> {
    if (typeof key !== "string") throw invalid("key: must be a text");
    history ??= (await vaultPorts.get(this)?.history?.(signal)) ?? "";
    return (await this.#ask({ action: "create", history: await textOf(history), overwrite, key }, signal)).key;
  }

  /**
   * Adds the messages of a history file that the vault lacks, and does nothing without a vault. Call it on each
   * device that has messages from before the vault; `openChats` does. `flush` waits for the upload.
   */
  async add(history: Blob | string): Promise<void> {
    if (this.#port.enabled) await this.#port.run({ op: "vaultAdd", ask: { history: await textOf(history) } });
  }

  /**
   * Opens the vault with a recovery key, as the user has typed or pasted it. It restores the account key and
   * the trust in contacts, which approves this device, and returns the history. It is safe to repeat.
   */
  async recover(key: string, { signal }: WaitOptions = {}): Promise<Recovered> {
    if (typeof key !== "string") throw invalid("key: must be a text");
    return (await this.#ask({ action: "recover", key }, signal)).recovered;
  }

  /** Asks the server for the vault. After 8 s without an answer, it returns what it last knew. */
  async status({ signal }: WaitOptions = {}): Promise<VaultStatus> {
    return (await this.#ask({ action: "status" }, signal)).status;
  }

  /** Saves what is pending now. A logout does so by itself. It does nothing on a device that does not keep a vault. */
  async flush({ signal }: WaitOptions = {}): Promise<void> {
    if (!this.#port.enabled) return;
    await this.#ask({ action: "flush" }, signal);
    await untilAborted(vaultPorts.get(this)?.fill?.(), signal);
    // The other devices may need a new data key. What is not sent in time stays in the outbox.
    await this.#port.run({ op: "flushKeys" }, AbortSignal.timeout(keysTimeout)).catch(() => undefined);
  }

  /** Deletes the account's vault, which ends its recovery key. Any device may call it. */
  async deleteVault({ signal }: WaitOptions = {}): Promise<void> {
    await this.#ask({ action: "delete" }, signal);
  }

  /**
   * Removes messages from the vault, for "delete for me". It needs no connection, and does nothing without
   * a vault. Deletions by a message's sender, and timers, need no call.
   */
  async forgetMessages(conversation: Conversation, ids: string[], { signal }: WaitOptions = {}): Promise<void> {
    if (!Array.isArray(ids) || ids.some((id) => typeof id !== "string" || !id || id.length > idLength)) throw invalid(`ids: each must be a text of 1 to ${idLength} characters`);
    if (ids.length > 0) await this.#forget(conversation, ids, signal);
  }

  /** Is like `forgetMessages`, for all that a conversation has so far. */
  forgetConversation(conversation: Conversation, { signal }: WaitOptions = {}): Promise<void> {
    return this.#forget(conversation, [], signal);
  }

  /** Makes the vault obey one of `conversations.timers`, whose message this device never got. */
  async adoptTimer(conversation: Conversation, timer: GroupTimer): Promise<void> {
    if (this.#port.enabled) await this.#port.run({ op: "vaultTimer", conversation: peerOf(checkName("conversation", conversation)), timer });
  }

  /** Keeps the highest value of each of these marks, which docs/reference/content.md describes. A recovered history has them in its header. */
  async keepMarks(marks: [conversation: Conversation, name: string, value: number][]): Promise<void> {
    if (this.#port.enabled) await this.#port.run({ op: "vaultMarks", marks });
  }

  async #forget(conversation: Conversation, ids: string[], signal?: AbortSignal): Promise<void> {
    const peer = peerOf(checkName("conversation", conversation));
    if (this.#port.enabled) await this.#port.run({ op: "vaultForget", conversation: peer, ids }, signal);
  }

  async #ask(ask: VaultAsk, signal?: AbortSignal): Promise<VaultOutcome> {
    const ticket = newId();
    try {
      await this.#port.run({ op: "vaultStart", ticket, ask }, signal);
      return await this.#port.run({ op: "vaultResult", ticket }, signal);
    } catch (e) {
      if (signal?.aborted) this.#port.run({ op: "vaultCancel", ticket }).catch(() => undefined);
      throw e;
    }
  }
}
