import { base64Encode } from "@bufbuild/protobuf/wire";
import { encodeContent, present } from "./content.js";
import { peerOf } from "./envelopes.js";
import { invalid } from "./errors.js";
import { checkCount, checkMessageId, checkName, isGroup } from "./ids.js";
import type { Op, Request, Result } from "./machine.js";
import type { Conversation, EncryptionStatus, Media, Outgoing, Safety } from "./types.js";

export interface WaitOptions {
  /** Ends the wait for the server. */
  signal?: AbortSignal;
}

/** A tab's way to the machine of the connected tab. */
export interface CipherPort {
  readonly enabled: boolean;
  run<O extends Op>(request: Request<O>, signal?: AbortSignal): Promise<Result<O>>;
}

function checkUser(user: string): string {
  if (isGroup(checkName("user", user))) throw invalid("user: a group has no safety number");
  return user;
}

function checkText(field: string, text: unknown): string {
  if (typeof text !== "string" || text.length > 256) throw invalid(`${field}: must be a text of at most 256 characters`);
  return text;
}

/**
 * The keys of this device and the trust in others. A call waits for the server while the client is offline.
 * A refusal is `failed_precondition`, with the reason `device_not_approved`, `safety_number_changed`,
 * `no_readable_device`, `reset_while_waiting`, `cannot_resend`, `wrong_code`, `encryption_failed` or `encryption_off`.
 */
export class Encryption {
  readonly #port: CipherPort;
  readonly #contacts: () => Promise<string[]>;
  readonly #outbox: () => Outgoing[];

  constructor(port: CipherPort, contacts: () => Promise<string[]>, outbox: () => Outgoing[]) {
    this.#port = port;
    this.#contacts = contacts;
    this.#outbox = outbox;
  }

  /** Whether a client of this store has had the option `encrypt`. */
  get enabled(): boolean {
    return this.#port.enabled;
  }

  /**
   * Waits until the device has published its keys. The result may change with each `trust` and `devices` event.
   * With `cached` it makes no requests of its own, and relies on those that the client makes before it is `synced`.
   */
  async status({ signal, cached = false }: WaitOptions & { cached?: boolean } = {}): Promise<EncryptionStatus> {
    if (!cached) await this.#port.run({ op: "refresh" }, signal);
    const status = await this.#port.run({ op: "status" }, signal);
    return { ...status, waiting: status.waiting ?? [] };
  }

  /**
   * Lets this device use plaintext where a send is refused with the reason `encrypt`, for as long as the server forbids
   * encryption. Without a conversation it applies to status posts. Ask the user first: the server can read what follows.
   * A message that was written earlier and still waits is refused all the same.
   */
  async allowPlaintext(conversation?: Conversation): Promise<void> {
    const peer = conversation === undefined ? undefined : peerOf(checkName("conversation", conversation));
    const unsent = this.#outbox().filter((outgoing) => outgoing.conversation === conversation).map(({ id }) => id);
    await this.#port.run({ op: "allowPlaintext", conversation: peer, unsent });
  }

  /** Gives the account key to the user's device that shows this code, and returns its number. Case and hyphens do not matter. */
  async approve(code: string, { signal }: WaitOptions = {}): Promise<number> {
    checkText("code", code);
    await this.#port.run({ op: "refresh" }, signal);
    return this.#port.run({ op: "approve", code }, signal);
  }

  /** Points an approved device of this user to an uploaded history file. That device gets a `trust` event. */
  async sendHistory(device: number, file: Media, { signal }: WaitOptions = {}): Promise<void> {
    const payload = base64Encode(encodeContent({ type: "document", media: file }).payload);
    await this.#port.run({ op: "sendHistory", device: checkCount("device", device, 2 ** 32 - 1), payload }, signal);
  }

  /** For a user who has lost all approved devices: makes a new account key and unlinks them. Contacts see that the safety number has changed. */
  async reset({ signal }: WaitOptions = {}): Promise<void> {
    for (const op of ["refresh", "reset", "status"] as const) await this.#port.run({ op }, signal);
  }

  /**
   * Reports whether a message would be encrypted. It rejects as that message would if this device may not send it. After true, only
   * `allowPlaintext` ends the encryption. So it is false for a new group with no other member, whose creator may yet add a bot.
   */
  isEncrypted(conversation: Conversation, options: WaitOptions = {}): Promise<boolean> {
    return this.#lookUp("lookup", conversation, options);
  }

  /** Is like `isEncrypted`, and also sets up the sessions, so that the first message leaves at once. */
  prepare(conversation: Conversation, options: WaitOptions = {}): Promise<boolean> {
    return this.#lookUp("prepare", conversation, options);
  }

  async safety(user: string, { signal }: WaitOptions = {}): Promise<Safety> {
    const { safetyNumber, verified, changed, excluded = [], keyless } = await this.#port.run({ op: "contact", user: checkUser(user) }, signal);
    return { ...present({ number: safetyNumber }), verified, changed, excluded, ...(keyless && { keyless }) };
  }

  /**
   * Reports whether another user has an approved device, as the server listed them at most 10 s ago. After `no_readable_device`
   * it tells when to send again. Compare the safety number then, because the user may have come back with another account key.
   */
  async hasReader(user: string, { signal }: WaitOptions = {}): Promise<boolean> {
    return (await this.#port.run({ op: "contact", user: checkUser(user) }, signal)).hasReader ?? false;
  }

  /** Marks the safety number that the user has seen as verified or not. Either accepts a change. */
  async setVerified(user: string, number: string, verified: boolean, { signal }: WaitOptions = {}): Promise<void> {
    await this.#port.run({ op: "setVerified", user: checkUser(user), number: checkText("number", number), verified }, signal);
  }

  /**
   * Sends a message again to a user who cannot read it. That happens by itself unless the user has reset the account key.
   * The reason `cannot_resend` means that only a new message can help.
   */
  async sendAgain(id: string, user: string, { signal }: WaitOptions = {}): Promise<void> {
    await this.#port.run({ op: "sendAgain", id: checkMessageId("id", id), user: checkName("user", user) }, signal);
  }

  /** Returns the contacts that no approved device of this user has added. They would read the next status post. `contacts.add` accepts one. */
  async unannouncedContacts({ signal }: WaitOptions = {}): Promise<string[]> {
    return this.#port.run({ op: "unannouncedContacts", audience: await this.#contacts() }, signal);
  }

  /** Waits until the encryption's own messages have left, such as an approval, or the report that this device cannot read a message. */
  async flush({ signal }: WaitOptions = {}): Promise<void> {
    if (this.enabled) await this.#port.run({ op: "flushKeys" }, signal);
  }

  async #lookUp(op: "lookup" | "prepare", conversation: Conversation, { signal }: WaitOptions): Promise<boolean> {
    const peer = peerOf(checkName("conversation", conversation));
    return this.enabled && ((await this.#port.run({ op, conversation: peer }, signal)).encrypted ?? false);
  }
}
