// The parts of the admin API that the page reads. docs/reference/admin-api.md describes them.

import { refused, token } from "./token";

export interface Overview {
  /** The id of the node that answered. */
  node: string;
  summary: string;
  /** The problems that the summary does not name. */
  warnings: string[];
  status: Status;
}

export interface Status {
  cluster: string;
  shards: number;
  members: Member[];
  /** The meta group, then the shards in order. */
  groups: RaftGroup[];
  settingDifferences?: SettingDifference[];
}

export interface SettingDifference {
  setting: string;
  values: { value: string; nodes: number[] }[];
}

export interface Member {
  number: number;
  node: string;
  state: string;
  answers: boolean;
  roles: string[];
  zone: string;
  version: string;
  peer: string;
  groups: number;
  leads: number;
  loss: string;
  traffic?: Traffic;
  problems?: { kind: string }[];
  /** Hazards that the operator may have chosen. They leave the cluster OK. */
  warnings?: { cause: string; next: string }[];
}

export interface Traffic {
  startedAt: string;
  uptimeSeconds: number;
  sessions: number;
  sent: number;
  delivered: number;
  errors: number;
  requests: number;
  latencyBounds: number[];
  latencyCounts: number[];
}

export interface RaftGroup {
  group: number;
  leader: number;
  wanted: number[] | null;
  replicas: { number: number; learner: boolean; active: boolean; lag: number; incoming?: boolean; outgoing?: boolean }[];
}

export interface User {
  user: string;
  name: string;
  createdAt: string;
  banned: boolean;
  bannedUntil?: string;
  hasPassword: boolean;
  mailboxEntries: number;
  mailboxBytes: string;
  groups: number;
  blocks: number;
  devices: { device: number; name: string; linkedAt: string; lastSeen: string; online: boolean; waiting: number }[];
}

export interface PurgeStatus {
  state: "RUNNING" | "DONE";
  removed: number;
  warning?: string;
}

export interface Report {
  id: string;
  createdAt: string;
  reporter: string;
  user: string;
  reason: string;
  conversation?: { user?: string; group?: string };
  messages: { id: string; kind: string; payload?: string; matches?: boolean }[];
  notice: string;
}

export interface ReportPage {
  reports: Report[];
  next: string;
  end: boolean;
}

/** Why a node has not answered. */
export interface Failure {
  node: number;
  error: string;
}

interface Place {
  actor: string;
  kind: string;
  shard: number;
  node: number;
}

export interface Load extends Place {
  steps: number;
  loopTimeNs: number;
  bytesWritten: number;
  refusals: number;
}

export interface Top {
  actors: Load[];
  senders: { user: string; sends: number }[];
  partial: boolean;
  unanswered: Failure[];
}

export interface Quarantine {
  actors: (Place & { cause: string; since: string; retryAt: string; parked: number })[];
  total: number;
  unanswered: Failure[];
}

export interface Connection {
  node: number;
  user?: string;
  device?: number;
  address?: string;
  client?: string;
  transport: string;
  ageSeconds: number;
  unsentBytes: number;
  closedAt?: string;
  code?: number;
  reason?: string;
}

export interface ConnectionList {
  total: number;
  connections?: Connection[];
  counts?: { value: string; connections: number }[];
  undercount?: number;
  unanswered: Failure[];
}

export type Result<T> = { value: T; error?: undefined } | { value?: undefined; error: string };

/** A node gives up after 5 s, and then says why. */
const timeoutMs = 7000;

export const get = <T>(path: string, waitMs?: number) => call<T>("GET", path, waitMs);
export const post = <T = object>(path: string) => call<T>("POST", path);

function request(method: string, path: string, signal?: AbortSignal): Promise<Response> {
  const headers = token.value ? { Authorization: `Bearer ${token.value}` } : undefined;
  return fetch(path, { method, cache: "no-store", headers, signal });
}

async function errorOf(response: Response): Promise<string> {
  return ((await response.json()) as { error?: string }).error ?? `this node answered with status ${response.status}`;
}

async function call<T>(method: string, path: string, waitMs = timeoutMs): Promise<Result<T>> {
  try {
    const sent = token.value;
    const response = await request(method, path, AbortSignal.timeout(waitMs));
    // A proxy in front of the node may want a login of its own.
    refused.value = response.status === 401 && response.headers.get("WWW-Authenticate")?.startsWith("Bearer") ? sent : undefined;
    if (!response.ok) return { error: await errorOf(response) };
    return { value: (response.status === 204 ? {} : await response.json()) as T };
  } catch {
    return { error: "this node does not answer" };
  }
}

/** Returns a file as the server stores it. A large one may take long, so this has no timeout. */
export async function download(id: string): Promise<Uint8Array<ArrayBuffer>> {
  const response = await request("GET", `v1/media/${id}`);
  if (!response.ok) throw new Error(await errorOf(response));
  return new Uint8Array(await response.arrayBuffer());
}
