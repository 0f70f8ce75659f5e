// Keeps a client without encryption from writing into encrypted conversations, where the server would accept plaintext.
// client/plaintext.go has the same rules.
import { encryptedProblem, hasCode, isQuarantined, problemOf, RookeryError } from "./errors.js";
import { Kind, type Send } from "./gen/rookery/client/v1/client_pb.js";
import { jsonRequest } from "./http.js";
import { isGroup } from "./ids.js";
import type { Login } from "./login.js";
import type { Conversation } from "./types.js";

const usersPerLookup = 100;
const answersKept = 16_384;
/** How long the answer counts that a user has never had keys. An event reports the first keys only of this user. */
const keylessMs = { own: 600_000, other: 2000 };
/** The epoch for a group that the server does not describe to this user. No encrypted group has it. */
const firstEpoch = "1";

interface Answer {
  /** For a user: whether the user has had keys. */
  encrypted?: boolean;
  /** A send that names it is refused once the group has become encrypted. */
  epoch?: string;
}

/** Reports whether a payload is ciphertext, which an app may also make itself. */
export function isSealed({ kind, payload }: Pick<Send, "kind" | "payload">): boolean {
  return kind === Kind.ENCRYPTED || (kind === Kind.CONTROL && payload[0] === 0xe2 && payload[1] === 0xee);
}

/** Gives a failed lookup the form that the refusal of a send would have. */
function refusalOf(thrown: unknown): RookeryError {
  const error = problemOf(thrown);
  const isAnswer = isQuarantined(error) || hasCode(thrown, "rate_limited", "permission_denied", "invalid_argument");
  const retryable = error.reason !== "too_many_lookups" && (error.retryable || !isAnswer);
  return new RookeryError(isAnswer ? error.code : "unavailable", `cannot find out whether the chat is encrypted: ${error.message}`, { ...error, retryable });
}

/** For each client, asks anew as `check` does. The element finds out that a chat is encrypted before the user writes. */
export const plaintextChecks = new WeakMap<object, (to: Conversation) => Promise<unknown>>();

/** Asks the server whether conversations are encrypted, and remembers the answers. */
export class PlaintextGuard {
  readonly #login: Login;
  readonly #answers = new Map<Conversation, { answer: Promise<Answer>; asked: number; until: number }>();

  constructor(login: Login) {
    this.#login = login;
  }

  /** Rejects unless the conversation is plain. It returns the epoch that a send to a group must name. */
  async check(to: Conversation): Promise<string | undefined> {
    const { encrypted, epoch } = isGroup(to) || (await this.#hasHadKeys()) ? await this.#answer(to) : ({} as Answer);
    if (encrypted) throw new RookeryError(encryptedProblem.code, encryptedProblem.message, encryptedProblem);
    return epoch;
  }

  forget(group: Conversation): void {
    this.#answers.delete(group);
  }

  /** Call it when this user may have got keys. */
  forgetOwn(): void {
    this.#answers.delete(this.#login.user);
  }

  /** Ciphertext in a direct chat suggests that this user has got keys. Anyone can send it, so it must not cause a lookup each time. */
  noteCiphertext(): void {
    const own = this.#answers.get(this.#login.user);
    if (own && own.until < Infinity) own.until = Math.min(own.until, own.asked + keylessMs.other);
  }

  /** Nobody encrypts for a user who has never had keys, so most clients never look up another user. */
  async #hasHadKeys(): Promise<boolean> {
    return (await this.#answer(this.#login.user)).encrypted === true;
  }

  #answer(to: Conversation): Promise<Answer> {
    const known = this.#answers.get(to);
    if (known && performance.now() < known.until) return known.answer;
    if (this.#answers.size >= answersKept) this.#answers.clear();

    const entry = { answer: this.#ask(to), asked: performance.now(), until: Infinity };
    const keep = ({ encrypted }: Answer): void => {
      if (!encrypted && !isGroup(to)) entry.until = performance.now() + keylessMs[to === this.#login.user ? "own" : "other"];
    };
    entry.answer.then(keep, () => (entry.until = 0));
    this.#answers.set(to, entry);
    return entry.answer;
  }

  async #ask(to: Conversation): Promise<Answer> {
    try {
      return isGroup(to) ? await this.#askGroup(to) : { encrypted: await this.#allHaveHadKeys([to]) };
    } catch (e) {
      if (!isGroup(to) || !hasCode(e, "not_found", "permission_denied")) throw refusalOf(e);
      // The group answers the send itself, which may repeat one that it has accepted.
      this.forget(to);
      return { epoch: firstEpoch };
    }
  }

  async #askGroup(id: string): Promise<Answer> {
    const { type, encrypted, epoch } = await this.#login.json<Answer & { type?: string }>("GET", `/v1/groups/${id}`);
    if (type === "CHANNEL") return {};
    if (encrypted || !(await this.#hasHadKeys())) return { encrypted, epoch };
    const members = await this.#login.pages<{ user: string }>(`/v1/groups/${id}/members`, "members");
    return { encrypted: await this.#allHaveHadKeys(members.map(({ user }) => user)), epoch };
  }

  async #allHaveHadKeys(all: string[]): Promise<boolean> {
    for (let i = 0; i < all.length; i += usersPerLookup) {
      const users = all.slice(i, i + usersPerLookup);
      const { onceHadKeys = [] } = await this.#login.send({ ...jsonRequest<{ onceHadKeys?: string[] }>("POST", "/v1/identities", { users }), repeatable: true });
      if (!users.every((user) => onceHadKeys.includes(user))) return false;
    }
    return true;
  }
}
