// Keeps an element without keys from writing to an encrypted conversation, where the server would accept plaintext.
// The check runs at each transmission, because a conversation may become encrypted while a message is queued.
import { isGroup, RookeryError } from "@rookery/client";
import { keyedSignals } from "../state/keyed";
import { client, me } from "../state/session";
import { t } from "../text/language";

const usersPerLookup = 100;
const longestPauseMs = 10_000;

export const encryptedNotice = t("This chat is encrypted, and this page cannot read it or write to it.");

/** A conversation that was once encrypted stays so. */
export const knownEncrypted = keyedSignals(() => false);

interface Identities {
  devices?: { user: string; identity?: string }[];
  onceHadKeys?: string[];
}

async function allUseKeys(users: string[], signal: AbortSignal): Promise<boolean> {
  for (let i = 0; i < users.length; i += usersPerLookup) {
    const asked = users.slice(i, i + usersPerLookup);
    const { devices = [], onceHadKeys = [] } = await client().request<Identities>("POST", "/v1/identities", { users: asked }, { signal });
    const keyed = new Set([...onceHadKeys, ...devices.filter(({ identity }) => identity).map(({ user }) => user)]);
    if (!asked.every((user) => keyed.has(user))) return false;
  }
  return true;
}

async function lookUp(chat: string, signal: AbortSignal): Promise<{ encrypted?: boolean; epoch?: string }> {
  const group = isGroup(chat) ? await client().request<{ type?: string; encrypted?: boolean; epoch?: string }>("GET", `/v1/groups/${chat}`, undefined, { signal }) : undefined;
  // Most users of an element have no keys anywhere, which settles it without a lookup of others.
  if (group?.encrypted || group?.type === "CHANNEL" || !(await allUseKeys([me()], signal))) return group ?? {};
  const users = group ? (await client().groups.members(chat)).map(({ user }) => user) : [chat];
  return { encrypted: await allUseKeys(users, signal), epoch: group?.epoch };
}

/** A message outlasts its device's login, so it also waits when that has ended. */
function isTemporary(error: unknown): error is RookeryError {
  return error instanceof RookeryError && error.reason !== "too_many_lookups" && (error.retryable || ["unauthenticated", "unavailable", "internal", "protocol"].includes(error.code));
}

/** Rejects unless the conversation is plain, and waits while the server cannot say. It returns a group's epoch. */
export async function checkPlaintext(chat: string, signal: AbortSignal): Promise<string | undefined> {
  for (let pauseMs = 250; !knownEncrypted(chat).peek(); pauseMs = Math.min(2 * pauseMs, longestPauseMs)) {
    try {
      const { encrypted, epoch } = await lookUp(chat, signal);
      if (!encrypted) return epoch;
      knownEncrypted(chat).value = true;
    } catch (error) {
      if (!isTemporary(error)) throw error;
      await new Promise((resolve) => setTimeout(resolve, Math.max(pauseMs, error.retryAfterMs)));
    }
  }
  // With this reason, the app shows the message as it is.
  throw new RookeryError("encrypted", encryptedNotice, { reason: "refused" });
}
