import { describeError } from "../text/errors";
import { t } from "../text/language";

/** Explains the `problem` in the status of the vault, which the SDK gives only as an English sentence. */
export function describeVaultProblem(problem: string): string {
  const lost = /^the server has lost up to (\d+) messages/.exec(problem)?.[1];
  if (lost) return t("Messages that the server may have lost from your backup: {count}. Make a new recovery key on a device that has them.", { count: Number(lost) });
  if (problem.includes("was interrupted before you saw the key")) return t("You have not confirmed that you saved the key. If you do not have it, replace it.");
  if (problem.includes("the vault is full of files")) return t("Your backup is full, and no longer keeps your oldest files.");
  if (problem.includes("the vault on the server is damaged")) return t("Your backup is damaged. Make a new recovery key on a device that has your chats.");
  if (problem.includes("cannot open the account's vault")) return describeError({ reason: "vault_locked" });
  if (problem.includes("the vault is not available now")) return describeError({ reason: "vault_unavailable" });
  return t("Your backup has a problem.");
}
