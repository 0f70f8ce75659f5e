// Logging out erases this device, so it first hands over what only this device has.
import type { LinkedDevice, VaultStatus } from "@rookery/client";
import { useEffect, useRef, useState } from "preact/hooks";
import { deviceStatus } from "../encryption/state";
import { serverTime } from "../history/clock";
import { onChange } from "../history/database";
import { hasMessagesWorthKeeping } from "../history/queries";
import { discover } from "../login/discovery";
import { asksForPassword } from "../login/prompt";
import { withProviderLogout } from "../login/providerLogout";
import { useLoad } from "../panels/parts";
import { plugins } from "../plugins";
import { site } from "../site";
import { chatList } from "../state/chats";
import { client, logout, me, online, serverHistory } from "../state/session";
import { describeUnsent } from "../state/unsent";
import { formatList } from "../text/format";
import { plural, t } from "../text/language";
import { beginSending } from "../transfer/send";
import { sendings } from "../transfer/state";
import { SendingBanners } from "../transfer/views";
import { closeDialog, Dialog } from "../ui/Dialog";
import { attempt } from "../ui/toast";
import { filesChecked, findLosses, holdersAmong, type Holder, type Losses } from "./copies";
import { MakeKey } from "./create";
import { leaveWithoutServer, patienceMs } from "./leave";
import { keepMarks } from "./marks";
import { keyUnsaved, refreshVault, vault } from "./state";

/** Bounds the flush, and then the questions to the server. */
const waitMs = 8000;

/** The warnings for a browser whose chats are on no other device, and not in a backup that is up to date. */
const onlyCopy = {
  none: t("This browser has the only copy of your chats, so without a recovery key you lose them for good, and your safety number changes."),
  locked: t("This browser has the only copy of its chats, because it cannot open your backup."),
  behind: t("This browser has the only copy of some messages, because the backup is not up to date. Try again later to keep them."),
  unsaved: t("This browser may have the only copy of your chats, because you have not confirmed that you saved your recovery key."),
  unknown: t("The server did not answer, so this browser may have the only copy of your chats."),
};

/** A browser without chats has none of these. */
interface Findings {
  backupHasAll?: boolean;
  /** What a backup that is up to date lacks. */
  losses?: Losses;
  onlyCopy?: keyof typeof onlyCopy;
  /** The other devices, on which the user should look first. */
  holders: Holder[];
}

const unanswered: Findings = { onlyCopy: "unknown", holders: [] };

function isCurrent({ active, pending, offline }: VaultStatus): boolean {
  return active && pending === 0 && !offline;
}

function warns({ losses, onlyCopy, holders }: Findings): boolean {
  return losses !== undefined || onlyCopy !== undefined || holders.length > 0;
}

/** More messages are no news, or a busy chat would prevent the logout. */
function isWorse(now: Findings, shown: Findings): boolean {
  if (shown.onlyCopy && shown.onlyCopy !== "behind") return false;
  if (!warns(now)) return false;
  if (!warns(shown) || now.holders.length < shown.holders.length) return true;
  if (!now.losses || !shown.losses) return now.onlyCopy !== undefined && now.onlyCopy !== shown.onlyCopy;
  return now.losses.files > shown.losses.files || (now.losses.messages > 0 && shown.losses.messages === 0);
}

/** Resolves with nothing if the work fails or takes too long. */
function bounded<T>(work: (options: { signal: AbortSignal }) => Promise<T>): Promise<T | undefined> {
  const signal = AbortSignal.timeout(waitMs);
  const late = new Promise<undefined>((resolve) => signal.addEventListener("abort", () => resolve(undefined)));
  return Promise.race([work({ signal }).catch(() => undefined), late]);
}

/** Sends the keys and the vault's changes that wait, and finds out what the backup has. */
async function handOver(): Promise<Findings> {
  if (!online.peek()) return unanswered;
  const { account, encryption, recovery } = client();
  const time = serverTime();
  await bounded((options) => Promise.allSettled([encryption.flush(options), keepMarks().finally(() => recovery.flush(options))]));
  const [status, devices, own] = await Promise.all([bounded((options) => recovery.status(options)), bounded(() => account.devices()), bounded((options) => encryption.safety(me(), options))]);
  const backup = status && isCurrent(status) && !keyUnsaved.peek() ? status : undefined;
  const losses = backup && (await findLosses(time, bounded));

  if (backup && !losses && !backup.problem) return { backupHasAll: true, holders: [] };
  if (await isEmpty()) return { holders: [] };
  if (!status || status.offline || !own || !devices) return unanswered;
  const holders = holdersAmong(devices, own.excluded);
  return losses || holders.length > 0 ? { losses, holders } : { onlyCopy: whyOnlyCopy(status), holders };
}

/** A login that was never approved lists the user's groups, and may have nothing in them. */
async function isEmpty(): Promise<boolean> {
  return (chatList.peek().length === 0 || deviceStatus.peek()?.approved === false) && !(await hasMessagesWorthKeeping());
}

/** A failed check must not prevent a logout. */
function check(): Promise<Findings> {
  return handOver().catch(() => unanswered);
}

function whyOnlyCopy(status: VaultStatus): keyof typeof onlyCopy {
  if (!status.active) return status.exists ? "locked" : "none";
  return keyUnsaved.peek() ? "unsaved" : "behind";
}

/** Two devices may have the same name. */
function numberedName({ device, name }: LinkedDevice): string {
  const number = t("Device {device}", { device });
  return name ? `${name} (${number})` : number;
}

function describeKept({ backupHasAll }: Findings, hasUnsent: boolean): string {
  if (!backupHasAll) return "";
  return hasUnsent ? t("Your recovery key brings back only those that were sent.") : t("Your recovery key brings them back.");
}

/** Such a device may be lost, may have been a private window, or may lack chats and files. */
function askToLook({ holders }: Findings): string {
  if (holders.length === 0) return "";
  return t("This browser cannot see what your other devices have. Before you log out, look for your chats and files on {names}.", { names: formatList(holders.map(numberedName)) });
}

function describeLoss({ losses, onlyCopy: why }: Findings): string {
  if (!losses) return why ? onlyCopy[why] : "";
  const items = [
    losses.messages > 0 && plural(losses.messages, "{count} message", "{count} messages"),
    losses.files > 0 && plural(losses.files, "{count} file", "{count} files"),
    losses.disappearing > 0 && plural(losses.disappearing, "{count} disappearing message", "{count} disappearing messages"),
  ];
  return t("You may lose what your backup lacks: {items}.", { items: formatList(items.filter((item) => item !== false)) });
}

/** Offers the one step that saves the most. A transfer needs the other device open, and a recovery key does not. */
function Remedy({ findings: { losses, onlyCopy, holders: [holder] } }: { findings: Findings }) {
  const { exists = false, active } = vault.value ?? {};
  const canBeCopied = losses ? losses.messages + losses.files > 0 : holder !== undefined;
  if (!deviceStatus.value?.approved || onlyCopy === "unknown" || !(canBeCopied || onlyCopy)) return null;
  if (sendings.all().some(({ closed }) => !closed)) return <SendingBanners />;

  // A new key destroys a backup that this device cannot open, so that is the last resort.
  const keyHelps = active ? keyUnsaved.value : !exists || !holder;
  if (keyHelps && !holder?.online) return <MakeKey exists={exists} />;
  if (!holder) return null;
  return (
    <button type="button" class="button" onClick={() => beginSending(holder.device)}>
      {t("Send my chats to {name}", { name: numberedName(holder) })}
    </button>
  );
}

/** The identity provider's logout page, if there is one. */
async function findProviderLogout(): Promise<string | undefined> {
  return site.login && (await discover(site.login)).endSession;
}

export function LogOut() {
  const { value: findings, reload } = useLoad(check, [vault.value?.exists ?? false, keyUnsaved.value]);
  // Uploads and the outbox go on while the dialog is open.
  const { value: unsent, reload: recount } = useLoad(describeUnsent);
  useEffect(() => onChange(recount), []);
  useEffect(() => client().onAny(({ type }) => ["queued", "sent", "failed"].includes(type) && recount()), []);
  const [leaving, setLeaving] = useState(false);
  const waiting = !findings || leaving;
  const [slow, setSlow] = useState(false);
  useEffect(() => {
    const timer = waiting ? setTimeout(() => setSlow(true), patienceMs) : undefined;
    return () => clearTimeout(timer);
  }, [waiting]);
  // A warning that the server is silent comes with the offer too, so that the user need not wait again.
  const offersErasure = slow && (waiting || findings === unanswered);
  const { value: endSession } = useLoad(findProviderLogout);
  const alsoAtProvider = useRef<HTMLInputElement>(null);
  const cancel = useRef<HTMLButtonElement>(null);
  useEffect(() => void refreshVault(), []);
  useEffect(() => {
    if (document.activeElement === document.body) cancel.current?.focus(); // the button that had the focus is gone
  });
  const leave = async () => {
    if (!online.peek()) return leaveWithoutServer();
    // Messages may have arrived while the dialog was open.
    if (findings && isWorse(await check(), findings)) return reload();
    const unsentNow = await describeUnsent();
    if (unsentNow && !unsent) return recount();
    await plugins.beforeLogout();
    // The check can take long, and leaves out what arrives meanwhile.
    if (vault.peek()?.active) await bounded((options) => client().recovery.flush(options));
    const provider = alsoAtProvider.current?.checked ? site.login : undefined;
    // Whatever the server's trouble, the user must be able to take the chats off this computer.
    await (provider && endSession ? withProviderLogout(provider, endSession, logout) : logout()).catch(leaveWithoutServer);
  };
  const start = () => {
    setLeaving(true);
    attempt(leave().finally(() => setLeaving(false)));
  };
  const warnings = [
    findings && describeLoss(findings),
    findings && askToLook(findings),
    unsent,
    site.login && !asksForPassword(site.login.issuer) && t("Your company's login service lets the next person in without a password. On a shared computer, log out there too."),
  ].filter(Boolean);
  return (
    <Dialog title={t("Log out?")} onClose={() => leaving || closeDialog()}>
      <p>
        {t("This deletes your messages from this browser.")} {findings ? describeKept(findings, Boolean(unsent)) : t("Checking where else they are kept…")}
      </p>
      {filesChecked.value !== undefined && <progress aria-label={t("Files")} value={filesChecked.value} />}
      {warnings.length > 0 && <div class="caution stack" role="alert">{warnings.map((warning, i) => <p key={i}>{warning}</p>)}</div>}
      {findings?.onlyCopy && serverHistory.value && <p class="hint">{t("This concerns your encrypted chats. The server keeps the history of the others.")}</p>}
      {findings && <Remedy findings={findings} />}
      {endSession && (
        <label class="choice">
          <input ref={alsoAtProvider} type="checkbox" disabled={leaving} />
          {t("Also log out of my company account")}
        </label>
      )}
      {offersErasure && <button type="button" class="button" onClick={() => attempt(leaveWithoutServer())}>{t("Log out without the server")}</button>}
      <div class="actions">
        <button ref={cancel} type="button" class="button" autofocus disabled={leaving} onClick={closeDialog}>{t("Cancel")}</button>
        <button type="button" class="button danger" disabled={waiting} onClick={start}>
          {waiting && <span class="spinner" />}
          {t("Log out")}
        </button>
      </div>
    </Dialog>
  );
}
