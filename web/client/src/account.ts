import { base64Encode } from "@bufbuild/protobuf/wire";
import { encodeContent } from "./content.js";
import { Kind } from "./gen/rookery/client/v1/client_pb.js";
import { checkCount, userSegment } from "./ids.js";
import type { Login } from "./login.js";
import type { LinkedDevice, Privacy, Profile, PushTarget, Report } from "./types.js";

type ProfileJson = Partial<Omit<Profile, "lastSeen">> & { user: string; lastSeen?: string };

function profileOf({ lastSeen, ...rest }: ProfileJson): Profile {
  return { name: "", picture: "", about: "", online: false, ...rest, ...(lastSeen && { lastSeen: Date.parse(lastSeen) }) };
}

/** Profiles, the password, devices, push targets, blocks and reports. These calls need the server. */
export class Account {
  readonly #login: Login;
  readonly #path: string;
  readonly #erase: () => Promise<void>;

  constructor(login: Login, erase: () => Promise<void>) {
    this.#login = login;
    this.#path = `/v1/users/${userSegment(login.user)}`;
    this.#erase = erase;
  }

  /** Returns a user's profile, as far as this user may see it. The default is its own. */
  async profile(user = this.#login.user): Promise<Profile> {
    return profileOf(await this.#login.json("GET", `/v1/users/${userSegment(user)}`));
  }

  /** Changes the given fields of the profile. An empty text clears one. */
  async update({ name, picture, about, privacy }: Partial<Pick<Profile, "name" | "picture" | "about">> & { privacy?: Partial<Privacy> }): Promise<Profile> {
    return profileOf(await this.#login.json("PATCH", this.#path, { name, picture, about, privacy }));
  }

  async changePassword(old: string, next: string, options: { logoutOthers?: boolean } = {}): Promise<void> {
    await this.#login.json("PUT", `${this.#path}/password`, { old, new: next, logoutOthers: options.logoutOthers });
  }

  /** Deletes the account with all its devices, empties the store and closes the client. */
  async delete(proof: string | { issuerToken: string }): Promise<void> {
    await this.#login.json("DELETE", this.#path, typeof proof === "string" ? { password: proof } : { token: proof.issuerToken });
    await this.#erase();
  }

  async devices(): Promise<LinkedDevice[]> {
    const { devices } = await this.#login.json<{ devices: { device: number; name?: string; linkedAt: string; lastSeen?: string; current?: boolean }[] }>("GET", "/v1/devices");
    return devices.map((d) => ({ device: d.device, name: d.name ?? "", linkedAt: Date.parse(d.linkedAt), current: d.current ?? false, ...(d.lastSeen && { lastSeen: Date.parse(d.lastSeen) }) }));
  }

  /** Gives one of the user's devices a name of 1 to 64 bytes. */
  async renameDevice(device: number, name: string): Promise<void> {
    await this.#login.json("PATCH", `/v1/devices/${checkCount("device", device)}`, { name });
  }

  /** Unlinks another device. For this one, use `Client.logout`. */
  async unlink(device: number): Promise<void> {
    await this.#login.json("DELETE", `/v1/devices/${checkCount("device", device)}`);
  }

  /** Makes all devices that the server has unlinked for absence or `replaceOldest` erase their chats when they next connect. */
  async unlinkEvicted(): Promise<void> {
    await this.#login.json("DELETE", "/v1/evicted-devices");
  }

  /** Sets where this device gets notifications. Call it at every start, because tokens change. */
  async setPushTarget(target: PushTarget): Promise<void> {
    await this.#login.json("PUT", "/v1/push", target);
  }

  /** Stops this device's notifications. */
  async deletePushTarget(): Promise<void> {
    await this.#login.json("DELETE", "/v1/push");
  }

  /** Reports a user to the server's operator, and returns the report's id. The user is not told. */
  async report({ user, reason, conversation, messages = [] }: Report): Promise<string> {
    const copies = messages.map(({ id, content, replyTo }) => {
      const { kind, payload } = encodeContent(content, replyTo);
      return { id, kind: Kind[kind], payload: base64Encode(payload) };
    });
    return (await this.#login.json<{ id: string }>("POST", "/v1/reports", { user, reason, conversation, messages: copies })).id;
  }

  blocked(): Promise<string[]> {
    return this.#login.pages(`${this.#path}/blocks`, "users");
  }

  /** A blocked user's messages get `sent`, and are dropped. */
  async block(user: string): Promise<void> {
    await this.#login.json("PUT", `${this.#path}/blocks/${userSegment(user)}`);
  }

  async unblock(user: string): Promise<void> {
    await this.#login.json("DELETE", `${this.#path}/blocks/${userSegment(user)}`);
  }
}
