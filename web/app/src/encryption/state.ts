// What this tab knows about encryption. The answers come from the client, which may have to wait for the server.
import { computed, effect, signal, untracked } from "@preact/signals";
import { RookeryError, type EncryptionStatus, type StoredEvent } from "@rookery/client";
import { isGroup } from "../../../client/src/internal";
import { write } from "../history/database";
import { messagesFrom } from "../history/queries";
import { chatOf, everyChat, isChannel } from "../state/chats";
import { coalesce, keyedSignals } from "../state/keyed";
import { client, connection, may, me, online } from "../state/session";
import { t } from "../text/language";
import { isStopped, unfinishedReceivings } from "../transfer/state";
import { attempt, toast } from "../ui/toast";
import { continueTransfers } from "./inbox";

const firstKeysMs = 30_000;

/** The last three are encrypted conversations to which this device may not send. */
export type Lock = "plain" | "encrypted" | "device_not_approved" | "safety_number_changed" | "encrypt";

export function isRefusal(reason: unknown): reason is Exclude<Lock, "plain" | "encrypted"> {
  return reason === "device_not_approved" || reason === "safety_number_changed" || reason === "encrypt";
}

export const deviceStatus = signal<EncryptionStatus | undefined>(undefined);

/** The user's devices that have no keys. They cannot be approved. */
export const keylessDevices = signal<number[]>([]);

/** Counts the events after which a conversation's lock or a safety number may be another. */
export const trustChanges = signal(0);

const locks = keyedSignals<Lock | undefined>(() => undefined);

/**
 * The client's answer decides, because the client does the sending. Without one, a stored encrypted message tells,
 * unless the user may have agreed to plaintext since.
 */
export function lockOf(chat: string): Lock | undefined {
  if (isChannel(chat)) return "plain";
  return locks(chat).value ?? (chatOf(chat)?.encrypted && may("encrypt") ? "encrypted" : undefined);
}

/** Asks whether a conversation is encrypted. `prepare` also sets up its sessions, so that the first send is quick. */
export async function checkLock(chat: string, prepare = false): Promise<Lock | undefined> {
  if (isChannel(chat)) return "plain";
  const { encryption } = client();
  try {
    locks(chat).value = (await (prepare ? encryption.prepare(chat) : encryption.isEncrypted(chat))) ? "encrypted" : "plain";
  } catch (error) {
    const reason = error instanceof RookeryError && error.reason;
    if (isRefusal(reason)) locks(chat).value = reason;
    // An encrypted conversation stays so, but a plain one may have changed. A send would report the error.
    else if (locks(chat).peek() === "plain") locks(chat).value = undefined;
  }
  return locks(chat).peek();
}

/** Copies the members' latest trust notices into a group. The client's events name only the user. */
export async function showMemberNotices(group: string): Promise<void> {
  const chat = chatOf(group);
  if (!isGroup(group) || !chat || chat.left || isChannel(group)) return;
  const notices = everyChat().flatMap(({ trustNotices }) => Object.values(trustNotices ?? {})).filter(({ time }) => time > (chat.noticedAt ?? 0));
  if (notices.length === 0) return;
  const members = new Set((await client().groups.members(group)).map(({ user }) => user));
  const [first] = await messagesFrom(group, "", 1);
  await write(async (writer) => {
    (await writer.chat(group)).noticedAt = Math.max(...notices.map(({ time }) => time));
    for (const notice of notices) {
      const { from, body, time } = notice;
      const oldDevice = body.type === "trust" && body.change === "unapprovedDevice" && time < (first?.time ?? Infinity);
      if (members.has(from) && !oldDevice) await writer.put({ ...notice, chat: group });
    }
  });
}

/** Set while the client's own check at each connection is not enough. */
let mustAskServer = false;

const refreshStatus = coalesce(async () => {
  if (!online.peek()) return;
  const cached = !mustAskServer;
  mustAskServer = false;
  const status = await client().encryption.status({ cached });
  // A new value makes the app ask for the vault too.
  if (!cached || JSON.stringify(status) !== JSON.stringify(deviceStatus.peek())) deviceStatus.value = status;
  const excluded = status.approved ? (await client().encryption.safety(me())).excluded : [];
  keylessDevices.value = excluded.filter((device) => !status.waiting.some((waiting) => waiting.device === device));
});

export function trustChanged(): void {
  mustAskServer = true;
  showTrust();
}

function showTrust(): void {
  trustChanges.value = trustChanges.peek() + 1;
  attempt(refreshStatus());
}

/** A sign-up ends when others can encrypt for the new user. If the server is slow, the client goes on trying after that. */
export async function firstKeys(): Promise<void> {
  await client().encryption.status({ cached: true, signal: AbortSignal.timeout(firstKeysMs) }).catch(() => undefined);
}

/** No event reports that a recovery key or a third device has approved a device. That device then asks for the marks. */
export function noticeApprovals(events: StoredEvent[]): void {
  const unapproved = [...keylessDevices.peek(), ...(deviceStatus.peek()?.waiting ?? []).map(({ device }) => device)];
  const senders = events.flatMap((event) => (event.type === "message" ? [event.message.from] : []));
  if (senders.some(({ user, device }) => user === me() && unapproved.includes(device))) trustChanged();
}

export function startEncryption(): void {
  client().on("trust", trustChanged);
  client().on("devices", trustChanged);
  client().on("devices", continueTransfers);
  client().on("readers", ({ group, source }) => {
    if (!group && source === "unannounced") toast(t("A contact that none of your approved devices added can read your status posts. See Status."), true);
  });
  client().on("failed", ({ message }) => void checkLock(message.conversation));
  // Another tab may have approved a device, or accepted a safety number.
  addEventListener("focus", trustChanged);
  effect(() => {
    if (!online.value) return;
    if (!deviceStatus.peek()) showTrust(); // a long backlog must not hide that the device needs approval
    untracked(continueTransfers);
  });
  const synced = computed(() => connection.value.synced);
  effect(() => {
    if (synced.value) showTrust();
  });

  const senderStopped = computed(() => unfinishedReceivings().some(isStopped));
  effect(() => {
    if (senderStopped.value) untracked(continueTransfers);
  });
}
