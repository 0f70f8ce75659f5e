import { fromJson, type JsonValue } from "@bufbuild/protobuf";
import { groupEventOf, incomingOf, stampOf } from "./convert.js";
import type { CipherPort } from "./encryption.js";
import { openedContent } from "./envelopes.js";
import { Kind, ServerFrameSchema } from "./gen/rookery/client/v1/client_pb.js";
import { checkCount, newId, segment, userSegment } from "./ids.js";
import type { Login } from "./login.js";
import type { MemberChange } from "./machine.js";
import type { Group, GroupEvent, GroupSettings, IncomingEvent, Member, Role } from "./types.js";

const deletionsWait = 2000;
/** An invitation is worth having without its secret, if the encryption does not load. */
const tokenWait = 5000;

export interface GroupDraft extends Partial<GroupSettings> {
  /** The creator becomes the owner, and need not be listed. */
  members?: string[];
  type?: Group["type"];
  /** Makes the group encrypted from the start, even if some members have no keys. */
  encrypted?: boolean;
  /** A later call with the same key returns the same group. */
  idempotencyKey?: string;
}

export interface CreatedGroup extends Group {
  /** The users who were left out, with the error that adding each would get. */
  notAdded: { user: string; code?: string; reason?: string }[];
}

export interface GroupPreview extends Pick<Group, "group" | "type" | "name" | "description" | "icon" | "memberCount"> {
  /** Who made the invitation. It is empty for the backend. */
  by: string;
  /** This user has joined already. */
  member: boolean;
}

export interface HistoryPage {
  events: (IncomingEvent | GroupEvent)[];
  /** The `after` of the next page. */
  next: number;
  end: boolean;
}

type Json<T extends Group> = Omit<T, "order" | "timers"> & { order: string; timers?: { seconds: number; time: string }[] };

function groupOf<T extends Group>(json: Json<T>): T {
  const timers = json.timers?.map(({ seconds, time }) => ({ seconds, clock: stampOf(BigInt(time)).clock }));
  return { ...json, order: Number(json.order), ...(timers && { timers }) } as T;
}

function path(group: string): string {
  return `/v1/groups/${segment("group", group)}`;
}

/** The part of an invitation's token that the server may see. */
function codeOf(token: string): string {
  return typeof token === "string" ? token.replace(/\/.*/s, "") : token;
}

/** Manages groups and channels. These calls need the server. */
export class Groups {
  readonly #login: Login;
  readonly #cipher: CipherPort;
  /**
   * Waits for the user's earlier messages to a group. Otherwise a change to the members or the settings could overtake
   * those messages, and change who receives them.
   */
  readonly #awaitEarlier: (group: string) => Promise<void>;

  constructor(login: Login, cipher: CipherPort, awaitEarlier: (group: string) => Promise<void>) {
    this.#login = login;
    this.#cipher = cipher;
    this.#awaitEarlier = awaitEarlier;
  }

  /** Makes the next message look the members up, without waiting for the group's event. The change may have happened even if its call failed. */
  async #changeMembers(group: string, method: string, tail: string, body?: unknown, change?: MemberChange): Promise<void> {
    const url = path(group) + tail;
    await this.#awaitEarlier(group);
    if (change?.removed?.includes(this.#login.user)) await this.#finishDeletions();
    let done: MemberChange | undefined;
    try {
      await this.#login.json(method, url, body);
      done = change;
    } finally {
      this.#changed(group, done);
    }
  }

  #changed(group: string, members?: MemberChange): void {
    if (this.#cipher.enabled) this.#cipher.run({ op: "groupChanged", conversation: { group }, members }).catch(() => undefined);
  }

  async create({ idempotencyKey = newId(), ...draft }: GroupDraft): Promise<CreatedGroup> {
    const created = groupOf<CreatedGroup>(await this.#login.json("POST", "/v1/groups", draft, { headers: { "Idempotency-Key": encodeURIComponent(idempotencyKey) } }));
    if (created.type !== "CHANNEL") this.#changed(created.group, { created: true, added: draft.members });
    return created;
  }

  /** Returns this user's groups and channels. */
  async list(): Promise<Group[]> {
    return (await this.#login.pages<Json<Group>>("/v1/groups", "groups")).map(groupOf);
  }

  async get(group: string): Promise<Group> {
    return groupOf(await this.#login.json("GET", path(group)));
  }

  /** Changes the given settings. An empty text clears one. Any member may set `encrypted`, if it changes nothing else. */
  async update(group: string, { name, description, icon, whoMaySend, whoMayAdd, pastVisible, data, encrypted }: Partial<GroupSettings> & { encrypted?: boolean }): Promise<Group> {
    await this.#awaitEarlier(group);
    // A program may pass back a group that it has read, and `encrypted` cannot be set to false.
    const updated = groupOf<Group>(await this.#login.json("PATCH", path(group), { name, description, icon, whoMaySend, whoMayAdd, pastVisible, data, ...(encrypted && { encrypted }) }));
    if (encrypted) this.#changed(group);
    return updated;
  }

  /** Lets an encrypted deletion reach the former members, whom only a member can ask for. */
  async #finishDeletions(): Promise<void> {
    if (this.#cipher.enabled) await this.#cipher.run({ op: "flushKeys" }, AbortSignal.timeout(deletionsWait)).catch(() => undefined);
  }

  async delete(group: string): Promise<void> {
    await this.#awaitEarlier(group);
    await this.#finishDeletions();
    await this.#login.json("DELETE", path(group));
  }

  /** In a channel, only admins may list the members. */
  async members(group: string): Promise<Member[]> {
    return this.#login.pages(`${path(group)}/members`, "members");
  }

  async add(group: string, user: string, role?: Role): Promise<void> {
    await this.#changeMembers(group, "PUT", `/members/${userSegment(user)}`, { role }, { added: [user] });
    if (role && role !== "MEMBER" && this.#cipher.enabled) this.#cipher.run({ op: "promoted", conversation: { group }, user }).catch(() => undefined);
  }

  /** Adds up to 256 users with one event, and returns those who were refused. After an error some may be members; repeat the call. */
  async addMany(group: string, users: string[]): Promise<CreatedGroup["notAdded"]> {
    const url = `${path(group)}/members`;
    await this.#awaitEarlier(group);
    let done: MemberChange | undefined;
    try {
      const { notAdded } = await this.#login.json<Pick<CreatedGroup, "notAdded">>("POST", url, { users });
      done = { added: users.filter((user) => !notAdded.some((refusal) => refusal.user === user)) };
      return notAdded;
    } finally {
      this.#changed(group, done);
    }
  }

  /** The role `OWNER` hands the group over, and makes this user an admin. */
  setRole(group: string, user: string, role: Role): Promise<void> {
    return this.add(group, user, role);
  }

  async remove(group: string, user: string): Promise<void> {
    await this.#changeMembers(group, "DELETE", `/members/${userSegment(user)}`, undefined, { removed: [user] });
  }

  /** Removes a user, and keeps them out until an admin adds them or lifts the ban. */
  async ban(group: string, user: string): Promise<void> {
    await this.#changeMembers(group, "DELETE", `/members/${userSegment(user)}?ban=true`, undefined, { removed: [user] });
  }

  async bans(group: string): Promise<string[]> {
    return (await this.#login.json<{ users: string[] }>("GET", `${path(group)}/bans`)).users;
  }

  async unban(group: string, user: string): Promise<void> {
    await this.#login.json("DELETE", `${path(group)}/bans/${userSegment(user)}`);
  }

  leave(group: string): Promise<void> {
    return this.remove(group, this.#login.user);
  }

  /**
   * Makes a code with which any number of users can join. It lasts 7 days by default, and 90 at most.
   * Pass on the `token`, which works wherever the code does. With encryption it also has a secret, by which
   * this user's devices announce whoever joins.
   */
  async invite(group: string, ttlSeconds?: number): Promise<{ code: string; token: string; expiresAt: number }> {
    const ttl = ttlSeconds === undefined ? undefined : `${checkCount("ttlSeconds", ttlSeconds)}s`;
    const { code, expiresAt } = await this.#login.json<{ code: string; expiresAt: string }>("POST", `${path(group)}/invites`, { ttl });
    const token = this.#cipher.enabled ? await this.#cipher.run({ op: "inviteToken", conversation: { group }, code }, AbortSignal.timeout(tokenWait)).catch(() => code) : code;
    return { code, token, expiresAt: Date.parse(expiresAt) };
  }

  /** The invitations that still work: all for an admin, and otherwise the user's own. `by` is empty for the backend. */
  async invites(group: string): Promise<{ id: string; by: string; expiresAt: number }[]> {
    const { invites } = await this.#login.json<{ invites: { id: string; by: string; expiresAt: string }[] }>("GET", `${path(group)}/invites`);
    return invites.map((invite) => ({ ...invite, expiresAt: Date.parse(invite.expiresAt) }));
  }

  /** Takes a code, a token, or an id from `invites`. */
  async revokeInvite(group: string, code: string): Promise<void> {
    await this.#login.json("DELETE", `${path(group)}/invites/${segment("code", codeOf(code))}`);
  }

  /** Shows where an invitation leads, without joining. */
  async preview(group: string, code: string): Promise<GroupPreview> {
    return this.#login.json("POST", `${path(group)}/preview`, { code: codeOf(code) });
  }

  /** Joins by invitation. A channel's posts arrive only after `Client.subscribe`. */
  async join(group: string, code: string): Promise<void> {
    await this.#changeMembers(group, "POST", "/join", { code: codeOf(code) });
    if (this.#cipher.enabled) this.#cipher.run({ op: "joined", conversation: { group }, code }).catch(() => undefined);
  }

  /** Returns who has received and who has read one of this user's messages. */
  async receipts(group: string, order: number): Promise<{ delivered: string[]; read: string[] }> {
    return this.#login.json("GET", `${path(group)}/receipts?order=${checkCount("order", order)}`);
  }

  /**
   * Reads the log since this user last joined, its own messages included. A page may be short or empty before the end.
   * Encrypted messages are `unreadable` here, because a key works once, and nothing vouches for the others.
   */
  async history(group: string, after = 0, limit = 100): Promise<HistoryPage> {
    const query = `after=${checkCount("after", after)}&limit=${checkCount("limit", limit)}`;
    const page = await this.#login.json<{ messages: JsonValue[]; next: string; end: boolean }>("GET", `${path(group)}/messages?${query}`);
    const events = page.messages.flatMap((json): HistoryPage["events"] => {
      const { body } = fromJson(ServerFrameSchema, json, { ignoreUnknownFields: true });
      if (body.case === "deliver" && body.value.kind === Kind.ENCRYPTED && this.#cipher.enabled) {
        return [{ type: "message", message: { ...incomingOf(body.value).message, ...openedContent({ protection: "unreadable" }) } }];
      }
      if (body.case === "deliver" || body.case === "post") return [incomingOf(body.value)];
      return body.case === "groupEvent" ? [groupEventOf(body.value)] : [];
    });
    return { events, next: Number(page.next), end: page.end };
  }
}
