import { formatMoment, formatSize } from "./format";
import { t } from "./language";

const noSpace = t("This browser has no storage space left. Free some disk space, and try again.");

const unavailable = t("The server is unavailable right now. Try again in a moment.");
const overLimit = t("That would exceed a limit of the server.");

// The messages of the server and the SDK are in English, and meant for developers. No screen shows them.
const explanations = new Map([
  ["network", t("The server cannot be reached. Check your connection and try again.")],
  ["offline", t("You are offline. Try again when the connection is back.")],
  ["unavailable", unavailable],
  ["vault_unavailable", unavailable],
  ["rate_limited", t("That was too much at once. Wait a moment and try again.")],
  ["media_quota", t("You have reached today's limit for uploads.")],
  ["disk_full", t("The server has no space left for files.")],
  ["bad_image", t("This image cannot be read. You can send it as a document.")],
  ["may_hold_location", t("This file may reveal where it was taken. You can save it and send it as a document.")],
  ["media_damaged", t("The file is damaged.")],
  ["mailbox_full", t("The recipient's mailbox is full.")],
  ["encrypted", t("This chat is encrypted, and this page cannot read it or write to it.")],
  ["device_not_approved", t("This chat is encrypted, and this device is not approved yet.")],
  ["safety_number_changed", t("The safety number that you verified has changed.")],
  ["no_readable_device", t("The recipient is not logged in on any device that could read it. Try again when they are back.")],
  ["recipient_cannot_decrypt", t("The recipient's devices cannot read encrypted messages.")],
  ["reset_while_waiting", t("The safety number changed while this waited. Send it again only if you trust that it is the same person.")],
  ["wrong_code", t("The keys have changed meanwhile. Compare them again.")],
  ["mistyped_recovery_key", t("This key has a typo. A recovery key has 8 groups of 4 letters and digits. Check each group.")],
  ["wrong_recovery_key", t("This is a recovery key, but not the one for your backup. It may be an older one, or that of another account.")],
  ["no_vault", t("Your account has no backup. Its recovery key may have been deleted.")],
  ["vault_damaged", t("Your backup on the server is damaged, so no key can open it. Nothing was changed. Use another of your devices, or ask the server's operator for an earlier copy.")],
  ["vault_locked", t("You have a backup that this device cannot open. Enter its recovery key first.")],
  ["wrong_password", t("The password is wrong.")],
  ["banned", t("This account is suspended. Ask the server's operator.")],
  ["other_server", t("The server does not recognize this device. Your chats are kept. Try again later, or ask the server's operator.")],
  ["device_lost", t("This device was logged out because it was not in use, or because the server was restored. Your chats are kept.")],
  ["start_chats", t("On this server you can reach only the contacts that it gave you, and people who wrote to you first.")],
  ["create_groups", t("This server does not let users create groups or channels.")],
  ["edit_profile", t("This server does not let users change their profiles.")],
  ["look_up", t("This server does not let users look people up.")],
  ["encrypt", t("This server does not allow encryption.")],
  ["privacy", t("This user does not let you add them to groups. You can send them an invite link.")],
  ["strangers", t("You have written to too many new people today. Try again tomorrow.")],
  ["reports", t("You have made too many reports today. Try again tomorrow.")],
  ["too_many_members", t("The group is full.")],
  ["too_many_groups", overLimit],
  ["too_many_subscriptions", overLimit],
  ["queue_full", t("Too many messages are waiting to be sent. Try again later.")],
  ["file_gone", t("the file is no longer available")],
  ["registration_closed", t("This server does not accept new accounts.")],
  ["outside_issuer", t("This server now uses a company login. Reload the page.")],
  ["QuotaExceededError", noSpace],
  ["storage_full", noSpace],
]);

const summaries = new Map([
  ["permission_denied", t("You are not allowed to do that.")],
  ["not_found", t("That does not exist, or no longer does.")],
  ["already_exists", t("That exists already.")],
  ["invalid_argument", t("That is not valid.")],
  ["payload_too_large", t("That is too large.")],
  ["failed_precondition", t("That is not possible right now.")],
  ["unauthenticated", t("You are not logged in.")],
]);

/** The labels of the form fields, keyed by the field names with which the server's error messages begin. */
const fieldLabels = new Map([
  ["user", t("Username")],
  ["name", t("Name")],
  ["password", t("Password")],
  ["new", t("New password")],
  ["proof", t("Verification code")],
  ["about", t("in a profile|About")],
  ["description", t("Description")],
  ["reason", t("Reason")],
  ["q", t("Search")],
]);

function describeInvalidField(text: string): string | undefined {
  const field = fieldLabels.get(/^(\w+): /.exec(text)?.[1] ?? "");
  if (!field) return undefined;
  if (text.includes("at most")) return t("“{field}” is too long. Please shorten it.", { field });
  return / \d+ to \d+ bytes/.test(text) ? t("“{field}” is too short or too long.", { field }) : t("“{field}” is not valid.", { field });
}

/** The causes that have no reason of their own, by a phrase of their message. */
export const phrases: [RegExp, string][] = [
  [/there is no such user/, t("This account does not exist.")],
  [/you are not a member of/, t("You are not a member of this group.")],
];

function asSentence(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1) + (/[.!?؟।]$/.test(text) ? "" : ".");
}

/** A sentence in the user's language about anything that was thrown, or a problem that an event carries. */
export function describeError(error: unknown, fallback?: string): string {
  const { reason, code, name, message } = Object(error) as Record<string, unknown>;
  const text = typeof message === "string" ? message : "";
  if ((reason === "refused" || reason === "registration_refused") && text) return text; // the operator's own words
  if (name === "Error" && code === undefined && text) return asSentence(text); // the app's own words

  if (reason === "banned" && code === "permission_denied") return t("This account is banned from the group. Only an admin can lift the ban.");
  const banEnd = reason === "banned" && Date.parse(/ until (\S+Z)/.exec(text)?.[1] ?? "");
  if (banEnd) return t("This account is suspended. The suspension ends: {time}.", { time: formatMoment(banEnd) });
  for (const key of [reason, code, name]) {
    const known = typeof key === "string" && explanations.get(key);
    if (known) return asSentence(known);
  }

  const invalidField = code === "invalid_argument" && describeInvalidField(text);
  if (invalidField) return invalidField;
  const limit = code === "payload_too_large" && /^the file .*(?:at most|limit is) (\d+)/.exec(text)?.[1];
  if (limit) return t("The file is too large. The limit is {size}.", { size: formatSize(Number(limit)) });
  return phrases.find(([phrase]) => phrase.test(text))?.[1] ?? fallback ?? summaries.get(String(code)) ?? t("Something went wrong. Try again.");
}

/** Explains the `problem` in the status of this device's encryption. */
export function describeDeviceProblem(problem: string): string {
  const device = /^device (\d+) has another account key/.exec(problem)?.[1];
  if (!device) return t("The server has not accepted this device's encryption keys. Ask the server's operator.");
  return t("Device {device} has another encryption key, which your contacts may trust. Unlink that device, or reset your encryption.", { device });
}
