import { formatSize } from "./format";

// The server's messages name fields and are meant for developers. These replace them where a user can act.
const explanations = new Map([
  ["network", "The server cannot be reached. Check your connection and try again."],
  ["offline", "You are offline. Try again when the connection is back."],
  ["unavailable", "The server is unavailable right now. Try again in a moment."],
  ["rate_limited", "That was too much at once. Wait a moment and try again."],
  ["media_quota", "You have reached today's limit for uploads."],
  ["disk_full", "The server has no space left for files."],
  ["bad_image", "This image cannot be read. You can send it as a document."],
  ["media_damaged", "The file is damaged."],
  ["mailbox_full", "The recipient's mailbox is full."],
  ["device_not_approved", "This chat is encrypted, and this device is not approved yet."],
  ["safety_number_changed", "The safety number that you verified has changed."],
  ["no_readable_device", "The recipient is not logged in on any device that could read it. Try again when they are back."],
  ["wrong_code", "The keys have changed meanwhile. Compare them again."],
  ["mistyped_recovery_key", "This key has a typo. A recovery key has 8 groups of 4 letters and digits. Check each group."],
  ["wrong_recovery_key", "This is a recovery key, but not the one for your vault. It may be an older one, or that of another account."],
  ["no_vault", "Your account has no vault. Its recovery key may have been deleted."],
  ["vault_damaged", "Your vault on the server is damaged, so no key can open it. Nothing was changed. Use another of your devices, or ask the server's operator about a backup."],
  ["vault_locked", "You have a vault that this device cannot open. Enter its recovery key first."],
  ["vault_unsupported", "This server is too old for recovery keys. Ask its operator to upgrade it."],
  ["wrong_password", "The password is wrong."],
  ["banned", "This account is suspended. Ask the server's operator."],
  ["registration_closed", "This server does not accept new accounts."],
  ["outside_issuer", "This server uses an external login service, which this app does not support."],
  ["QuotaExceededError", "This browser has no storage space left. Delete some chats, or free some disk space."],
]);

/** A sentence for the user about anything that was thrown, or a problem that an event carries. */
export function describeError(error: unknown): string {
  const { reason, code, name, message } = Object(error) as Record<string, unknown>;
  for (const key of [reason, code, name]) {
    const known = typeof key === "string" && explanations.get(key);
    if (known) return known;
  }
  if (typeof message !== "string" || message === "") return "Something went wrong. Try again.";
  const limit = code === "payload_too_large" && /^the file .*(?:at most|limit is) (\d+)/.exec(message)?.[1];
  if (limit) return `The file is too large. The limit is ${formatSize(Number(limit))}.`;
  return message.charAt(0).toUpperCase() + message.slice(1) + (/[.!?]$/.test(message) ? "" : ".");
}
