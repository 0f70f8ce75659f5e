// The requests and responses of client/internal/wasm, and the code that calls it. Bytes are base64.
// In React Native, native/platform.ts replaces this file.

import type { WorkerReply, WorkerRequest } from "./wasm-worker.js";
import { start, type Entry, type Files } from "./wasm.js";
import type { Device, EncryptionStatus, Protection, ReadersEvent, Recovered, VaultStatus } from "./types.js";

export interface Peer {
  user?: string;
  group?: string;
}

/** `time` is an integer, written as a decimal string. */
export interface MachineLifetime {
  seconds?: number;
  time?: string;
}

export interface Plaintext {
  id: string;
  to: Peer;
  kind: number;
  replyTo?: string;
  payload?: string;
  mentions?: string[];
  lifetime?: MachineLifetime;
  ttlMs?: number;
  queuedAt?: number;
  safetyNumber?: string;
}

export interface Sealed {
  encrypted?: boolean;
  kind?: number;
  payload?: string;
  payloads?: (Device & { payload: string })[];
  replyTo?: string;
  silent?: boolean;
  epoch?: string;
}

export interface MemberChange {
  created?: boolean;
  added?: string[];
  removed?: string[];
  demoted?: string[];
}

export interface Opened {
  protection?: Protection | "plain";
  kind?: number;
  payload?: string;
}

/** A message or a group event. The machine returns `frame` as it is. */
export interface Incoming {
  groupEvent?: boolean;
  members?: MemberChange;
  order?: number;
  id?: string;
  from: Device;
  conversation: Peer;
  kind?: number;
  replyTo?: string;
  payload?: string;
  mentions?: string[];
  lifetime?: MachineLifetime;
  removedBy?: string;
  /** The order in `frame` belongs to another conversation. */
  unordered?: boolean;
  timeMs?: number;
  frame: string;
}

export type Ready =
  | { entry: Incoming; protection: Protection | "plain"; replaces?: boolean }
  | { notice: Notice };

export type Notice =
  | { type: "keyChanged" | "unapprovedDevice" | "approved" | "history" | "certificateReplaced"; user: string; device?: number; payload?: string }
  | { type: "vault"; payload: string }
  | { type: "cannotRead" | "canRead"; id: string; conversation: Peer; users: string[] }
  | { type: "readersAdded"; conversation?: Peer; users: string[]; source: ReadersEvent["source"]; user: string };

export interface VaultAsk {
  action: "create" | "recover" | "status" | "flush" | "delete";
  key?: string;
  history?: string;
  overwrite?: boolean;
  compare?: string[];
}

/** A result has only the field of its action. */
export interface VaultOutcome {
  key: string;
  recovered: Recovered;
  status: VaultStatus;
  compared?: string;
}

export interface VaultAnswer {
  code?: string;
  reason?: string;
  message?: string;
  body?: string;
}

/** The operations of client/internal/wasm/vault.go. */
interface VaultOperations {
  vaultStart: [{ ticket: string; ask: VaultAsk }, undefined];
  vaultNewKey: [object, string];
  vaultEdition: [object, string];
  vaultAdd: [{ ask: { history: string } }, undefined];
  vaultResult: [{ ticket: string }, VaultOutcome];
  vaultCancel: [{ ticket: string }, undefined];
  vaultAnswer: [{ call: number; answer: VaultAnswer }, undefined];
  vaultMarks: [{ marks: unknown[] }, undefined];
  vaultTimer: [{ conversation: Peer; timer: { seconds: number; clock: string } }, undefined];
  vaultForget: [{ conversation: Peer; ids: string[] }, undefined];
}

export type VaultCall = { id: number } & ({ upload: string } | { download: string; size: number } | { method: string; path: string; body?: string });

/** The arguments and the result of each operation. */
interface Operations extends VaultOperations {
  open: [{ self: Device; records: [string, string][] }, undefined];
  flush: [object, undefined];
  answer: [{ call: number; status: number; body: string }, undefined];
  refresh: [object, undefined];
  drained: [object, undefined];
  offline: [object, undefined];
  sendReports: [object, undefined];
  /** The engine answers this one itself. */
  flushKeys: [object, undefined];
  groupChanged: [{ conversation: Peer; members?: MemberChange }, undefined];
  contactChanged: [{ user: string; added: boolean }, undefined];
  unannouncedContacts: [{ audience: string[] }, string[]];
  sendAgain: [{ id: string; user: string }, Sealed];
  readLimit: [{ conversation: Peer; order: number }, number];
  encrypt: [{ message: Plaintext }, Sealed];
  mismatch: [{ id: string; conversation: Peer }, undefined];
  settle: [{ id: string; accepted: boolean; message?: Plaintext; sent?: { order: number; clock: string; protection?: "encrypted" } }, undefined];
  lookup: [{ conversation: Peer }, Sealed];
  lookupDraft: [{ conversation: Peer; id: string }, Sealed];
  isEncrypted: [{ conversation: Peer }, boolean];
  /** An empty protection means that the entry must be dropped. */
  judge: [{ entries: Incoming[] }, (Protection | "plain" | "")[]];
  inviteToken: [{ conversation: Peer; code: string }, string];
  joined: [{ conversation: Peer; code: string }, undefined];
  promoted: [{ conversation: Peer; user: string }, undefined];
  prepare: [{ conversation: Peer }, Sealed];
  receive: [{ entries: Incoming[] }, number]; // how many it has taken
  peek: [{ count: number }, Ready[]];
  take: [{ count: number }, undefined];
  encryptSignal: [{ user: string; payload: string }, Sealed];
  decryptSignal: [Device & { payload: string }, Opened];
  encryptStatus: [{ audience: string[]; kind: number; payload: string }, Sealed];
  decryptStatus: [{ user: string; kind: number; payload: string }, Opened];
  contact: [{ user: string }, { safetyNumber?: string; verified: boolean; changed: boolean; excluded?: number[]; hasReader?: boolean; keyless?: true }];
  setVerified: [{ user: string; number: string; verified: boolean }, undefined];
  sendHistory: [{ device: number; payload: string }, undefined];
  setForbidden: [{ forbidden: boolean }, undefined];
  allowPlaintext: [{ conversation?: { user?: string; group?: string }; unsent?: string[] }, undefined];
  status: [object, Omit<EncryptionStatus, "waiting"> & Partial<EncryptionStatus>];
  approve: [{ code: string }, number];
  reset: [object, object];
}

export type Op = keyof Operations;
export type Request<O extends Op = Op> = { op: O } & Operations[O][0];
export type Result<O extends Op> = Operations[O][1];

export interface RestCall {
  id: number;
  method: string;
  path: string;
  body?: string;
}

export interface Response {
  error?: string;
  wait?: boolean;
  refusal?: { code?: string; reason: string; message: string; safetyNumber?: string };
  result?: unknown;
  writes?: Record<string, string | null>;
  sends?: Plaintext[];
  calls?: RestCall[];
  vaultCalls?: VaultCall[];
  wake?: number;
  resume?: boolean;
  ready?: boolean;
  checking?: boolean;
}

/** The encryption state of one device. It takes one request at a time. */
export interface Machine {
  run(request: Request & { serverAhead?: number }): Promise<Response>;
  close(): void;
}

export const canEncrypt = true as boolean;

let preloaded: Promise<Machine> | undefined;

/** Loads the module for the next client, so that a new device has its keys a moment after it is linked. */
export async function preloadMachine(): Promise<void> {
  await (preloaded ??= startMachine().catch((e: unknown) => {
    preloaded = undefined;
    throw e;
  }));
}

export function loadMachine(): Promise<Machine> {
  const machine = preloaded ?? startMachine();
  preloaded = undefined;
  return machine;
}

/** Loads the module: in a worker, so that a page never freezes, or else in this thread. */
function startMachine(): Promise<Machine> {
  // Bundlers recognize these expressions, and copy the files.
  const files = { module: new URL("../wasm/e2ee.wasm.gz", import.meta.url).href, support: new URL("../wasm/wasm_exec.js", import.meta.url).href };
  return typeof Worker === "undefined" ? inThisThread(files) : inWorker(files);
}

async function inWorker(files: Files): Promise<Machine> {
  const worker = new Worker(new URL("./wasm-worker.js", import.meta.url), { type: "module" });
  const ask = (request: WorkerRequest): Promise<string> =>
    new Promise((resolve, reject) => {
      worker.onmessage = ({ data }: MessageEvent<WorkerReply>) => ("error" in data ? reject(new Error(data.error)) : resolve(data.response));
      worker.onerror = () => reject(new Error("the worker's script failed"));
      worker.postMessage(request);
    });
  await ask(files).catch((e: unknown) => {
    worker.terminate();
    throw e;
  });
  return { run: async (request) => JSON.parse(await ask(JSON.stringify(request))) as Response, close: () => worker.terminate() };
}

// The clients of one thread share one instance of the module.
let shared: Promise<Entry> | undefined;
let lastMachine = 0;

async function inThisThread(files: Files): Promise<Machine> {
  const entry = await (shared ??= start(files).catch((e: unknown) => {
    shared = undefined;
    throw e;
  }));
  const machine = ++lastMachine;
  const run = (request: object): Response => JSON.parse(entry(JSON.stringify({ ...request, machine }))) as Response;
  return { run: (request) => Promise.resolve(request).then(run), close: () => void run({ op: "close" }) };
}
