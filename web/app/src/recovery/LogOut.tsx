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
import { t } from "../text/language";
import type { Leftover } from "../transfer/leftovers";
import { beginSending } from "../transfer/send";
import { sendings } from "../transfer/state";
import { confirmedParts } from "../transfer/stored";
import { Leftovers, SendingBanners } from "../transfer/views";
import { closeDialog, Dialog } from "../ui/Dialog";
import { attempt } from "../ui/toast";
import { filesChecked, missingBesideBackup, missingOnDevices } from "./copies";
import { MakeKey } from "./create";
import { keepMarks } from "./marks";
import { keyUnsaved, refreshVault, vault } from "./state";

/** Bounds the flush, and then the questions to the server. */
const waitMs = 8000;

const outcomes = {
  vault: t("Your recovery key brings them back."),
  partly: t("Your recovery key does not bring back everything."),
  device: t("Only your other devices keep your chats. One of them can approve a new login, and send it the chats that it has. If you have lost them, your chats are lost for good."),
  empty: "",
  none: t("This browser has the only copy of your chats. Without a recovery key, they are lost for good, and your safety number changes."),
  locked: t("This browser has the only copy of its chats, because it cannot open your backup."),
  behind: t("This browser has the only copy of some messages, because the backup is not up to date. Try again later to keep them."),
  unsaved: t("This browser may have the only copy of your chats, because you have not confirmed that you saved your recovery key."),
  unknown: t("The server did not answer, so this browser may have the only copy of your chats."),
};
type Outcome = keyof typeof outcomes;

interface Findings {
  outcome: Outcome;
  /** What neither the backup nor another device is known to have. */
  leftovers?: Leftover[];
  /** The user's other approved devices. */
  others?: LinkedDevice[];
}

function isCurrent({ active, pending, offline }: VaultStatus): boolean {
  return active && pending === 0 && !offline;
}

function isWorse(now: Findings, shown: Findings): boolean {
  const lostDevice = (now.others?.length ?? 0) < (shown.others?.length ?? 0);
  return lostDevice || (isSafe(shown.outcome) && !isSafe(now.outcome)) || (now.leftovers ?? []).some((leftover) => isNews(leftover, shown));
}

/** Only the files are counted, or a busy chat would prevent the logout. */
function isNews({ kind, count }: Leftover, { leftovers = [] }: Findings): boolean {
  const shown = leftovers.find((leftover) => leftover.kind === kind);
  return !shown || (kind === "files" && count > shown.count);
}

function isSafe(outcome: Outcome): boolean {
  return outcome === "vault" || outcome === "empty";
}

/** Resolves with nothing if the work fails or takes too long. */
function bounded<T>(work: (options: { signal: AbortSignal }) => Promise<T>): Promise<T | undefined> {
  const signal = AbortSignal.timeout(waitMs);
  const late = new Promise<undefined>((resolve) => signal.addEventListener("abort", () => resolve(undefined)));
  return Promise.race([work({ signal }).catch(() => undefined), late]);
}

/** Sends the keys and the vault's changes that wait, and finds out where else the chats are. */
async function handOver(): Promise<Findings> {
  if (!online.peek()) return { outcome: "unknown" };
  const { account, encryption, recovery } = client();
  const time = serverTime();
  await bounded((options) => Promise.allSettled([encryption.flush(options), keepMarks().finally(() => recovery.flush(options))]));
  const [status, devices, own] = await Promise.all([bounded((options) => recovery.status(options)), bounded(() => account.devices()), bounded((options) => encryption.safety(me(), options))]);
  const others = devices?.filter(({ device, current }) => !current && own?.excluded.includes(device) === false) ?? [];

  if (status && isCurrent(status) && !keyUnsaved.peek()) {
    const { leftovers, whole } = await missingBesideBackup(status, time, others);
    if (!whole) return { outcome: "partly", leftovers, others };
    if (!status.problem) return { outcome: "vault" };
  }

  const leftovers = await missingOnDevices(others);
  if (chatList.peek().length === 0 && leftovers.length === 0) return { outcome: "empty" };
  // A login that was never approved lists the user's groups, and may have nothing in them.
  if (deviceStatus.peek()?.approved === false && !(await hasMessagesWorthKeeping())) return { outcome: "empty" };
  if (!status || status.offline || !own || !devices) return { outcome: "unknown", leftovers };
  return { outcome: withoutBackup(status, others), leftovers, others };
}

/** A failed check must not prevent a logout. */
function check(): Promise<Findings> {
  return handOver().catch(() => ({ outcome: "unknown" }));
}

function withoutBackup(status: VaultStatus, others: LinkedDevice[]): Outcome {
  if (status.active && keyUnsaved.peek()) return "unsaved";
  // A lost device stays linked, so another device is no proof of another copy.
  if (others.length > 0) return "device";
  if (!status.active) return status.exists ? "locked" : "none";
  return "behind";
}

/** Two devices may have the same name. */
function numberedName(device: number, name: string): string {
  const number = t("Device {device}", { device });
  return name ? `${name} (${number})` : number;
}

/** Names what would be lost, and offers to send it to the devices that are not getting it already. */
function OnlyHere({ findings }: { findings: Findings }) {
  const { leftovers = [], others = [] } = findings;
  if (leftovers.length === 0) return null;
  const busy = sendings.all().filter(({ closed, finished }) => !closed && !finished).map(({ device }) => device);
  const maySend = deviceStatus.value?.approved && leftovers.some(({ kind }) => kind === "messages" || kind === "files");
  return (
    <>
      <div class="caution" role="alert">{t("These may exist only in this browser:")}<Leftovers of={leftovers} /></div>
      <SendingBanners />
      {maySend && others.filter(({ device }) => !busy.includes(device)).map(({ device, name }) => (
        <button key={device} type="button" class="button" onClick={() => beginSending(device)}>
          {t("Send my chats to {name}", { name: numberedName(device, name) })}
        </button>
      ))}
    </>
  );
}

/** The identity provider's logout page, if there is one. */
async function findProviderLogout(): Promise<string | undefined> {
  return site.login && (await discover(site.login)).endSession;
}

export function LogOut() {
  const { exists = false, unsupported } = vault.value ?? {};
  const arrived = sendings.all().filter((sending) => sending.finished && confirmedParts(sending) >= sending.ends.length);
  const { value: findings, reload } = useLoad(check, [exists, keyUnsaved.value, arrived.length]);
  const outcome = findings?.outcome;
  // Uploads and the outbox go on while the dialog is open.
  const { value: unsent, reload: recount } = useLoad(describeUnsent);
  useEffect(() => onChange(recount), []);
  useEffect(() => client().onAny(({ type }) => ["queued", "sent", "failed"].includes(type) && recount()), []);
  const [leaving, setLeaving] = useState(false);
  const { value: endSession } = useLoad(findProviderLogout);
  const alsoAtProvider = useRef<HTMLInputElement>(null);
  const cancel = useRef<HTMLButtonElement>(null);
  useEffect(() => void refreshVault(), []);
  useEffect(() => {
    if (document.activeElement === document.body) cancel.current?.focus(); // the button that had the focus is gone
  });
  const leave = async () => {
    // Messages may have arrived while the dialog was open.
    if (findings && isWorse(await check(), findings)) return reload();
    const unsentNow = await describeUnsent();
    if (unsentNow && !unsent) return recount();
    await plugins.beforeLogout();
    // The check can take long, and leaves out what arrives meanwhile.
    if (vault.peek()?.active) await bounded((options) => client().recovery.flush(options));
    if (site.login && endSession && alsoAtProvider.current?.checked) await withProviderLogout(site.login, endSession, logout);
    else await logout();
  };
  const start = () => {
    setLeaving(true);
    attempt(leave().finally(() => setLeaving(false)));
  };
  const keyHelps = outcome === "none" || outcome === "locked" || outcome === "unsaved" || (outcome === "device" && !exists);
  const offered = keyHelps && deviceStatus.value?.approved && !unsupported;
  return (
    <Dialog title={t("Log out?")} onClose={() => leaving || closeDialog()}>
      <p>
        {t("This deletes your messages from this browser.")} {!outcome && t("Checking where else they are kept…")}
        {outcome && isSafe(outcome) && (unsent && outcome === "vault" ? t("Your recovery key brings back only those that were sent.") : outcomes[outcome])}
      </p>
      {filesChecked.value !== undefined && <progress aria-label={t("Files")} value={filesChecked.value} />}
      {unsent && <p class="caution" role="alert">{unsent}</p>}
      {outcome && !isSafe(outcome) && <p class="caution" role="alert">{outcomes[outcome]}</p>}
      {findings && <OnlyHere findings={findings} />}
      {outcome && !isSafe(outcome) && serverHistory.value && <p class="hint">{t("This concerns your encrypted chats. The server keeps the history of the others.")}</p>}
      {offered && <MakeKey exists={exists} />}
      {site.login && !asksForPassword(site.login.issuer) && (
        <p class="caution" role="alert">{t("Your company's login service lets the next person in without a password. On a shared computer, log out there too.")}</p>
      )}
      {endSession && (
        <label class="choice">
          <input ref={alsoAtProvider} type="checkbox" disabled={leaving} />
          {t("Also log out of my company account")}
        </label>
      )}
      <div class="actions">
        <button ref={cancel} type="button" class="button" autofocus disabled={leaving} onClick={closeDialog}>{t("Cancel")}</button>
        <button type="button" class="button danger" disabled={!outcome || leaving} onClick={start}>
          {(!outcome || leaving) && <span class="spinner" />}
          {t("Log out")}
        </button>
      </div>
    </Dialog>
  );
}
