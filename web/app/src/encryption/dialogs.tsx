// The dialogs that approve devices and compare safety numbers.
import { useRef } from "preact/hooks";
import { isGroup } from "../history/model";
import { Check, Form, Pending, useLoad } from "../panels/parts";
import { askForKey } from "../recovery/beginRestore";
import { vault } from "../recovery/state";
import { isChannel } from "../state/chats";
import { nameOf } from "../state/people";
import { client, me, requireConnection } from "../state/session";
import { describeError } from "../text/errors";
import { formatDay, formatTime, isolate, plural } from "../text/format";
import { closeDialog, confirm, Dialog } from "../ui/Dialog";
import { attempt, toast } from "../ui/toast";
import { deviceStatus, lockOf, trustChanged, trustChanges } from "./state";
import { sendHistory, sendTimers } from "./transfer";

export function ThisDevice() {
  const { approved, code, problem } = deviceStatus.value ?? {};
  const reset = async () => {
    const instead = vault.peek()?.exists ? " Your recovery key would avoid all of that." : "";
    const text = `This logs out your other devices. Your earlier messages stay unreadable here, and your contacts see that your safety number has changed.${instead}`;
    if (!(await confirm("Reset your account key?", text, "Reset"))) return;
    requireConnection();
    await client().encryption.reset();
    trustChanged();
  };
  if (approved) {
    return (
      <Dialog title="This device is approved">
        <p>It can read and send encrypted messages.</p>
        <div class="actions"><button type="button" class="button primary" onClick={closeDialog}>Done</button></div>
      </Dialog>
    );
  }
  const recoverable = vault.value?.exists;
  return (
    <Dialog title="Approve this device">
      {recoverable && !code && !problem ? (
        <p>Until you approve it, this device cannot read or send encrypted messages. You have no other device that could approve it, but your recovery key does.</p>
      ) : (
        <>
          <p>Until you approve it, this device cannot read or send encrypted messages. Open Rookery on a device that you already use, and check that it shows this code:</p>
          {code ? <p class="code">{code}</p> : <p class="error-text">{problem ? describeError({ message: problem }) : "The code needs a connection to the server."}</p>}
          <p class="hint">In the web app, choose Review. In the terminal, type /approve and the code.</p>
        </>
      )}
      <div class="actions">
        {recoverable && <button type="button" class="button primary" onClick={askForKey}>Use your recovery key</button>}
        <button type="button" class="button" onClick={() => attempt(reset())}>{recoverable && !code ? "I have lost my recovery key" : "I have lost my other devices"}</button>
      </div>
    </Dialog>
  );
}

export function NewDevice({ device, code }: { device: number; code: string }) {
  const linked = useLoad(() => client().account.devices()).value?.find((other) => other.device === device);
  // If the history fails, the same button tries only that again.
  const approved = useRef(false);
  const approve = async (field: (name: string) => string) => {
    const withHistory = field("history") !== "";
    requireConnection();
    if (!approved.current) await client().encryption.approve(code);
    approved.current = true;
    trustChanged();
    try {
      await (withHistory ? sendHistory(device) : sendTimers(device));
    } catch (error) {
      throw new Error(`The device is approved, but ${withHistory ? "the history was" : "the disappearing timers were"} not sent. ${describeError(error)}`, { cause: error });
    }
    closeDialog();
    toast("The device is approved.");
  };
  const unlink = async () => {
    await client().account.unlink(device);
    trustChanged();
    closeDialog();
    toast("The device is unlinked. If it was not yours, change your password.");
  };
  return (
    <Dialog title="Approve a new device?">
      <Form action="The codes match" submit={approve}>
        <p>
          <b><bdi>{linked?.name || `Device ${device}`}</bdi></b> has logged in to your account{linked && ` (${formatDay(linked.linkedAt)}, ${formatTime(linked.linkedAt)})`}.
          Approve it only if it is in front of you and shows this code. It can then read your messages.
        </p>
        <p class="code">{code}</p>
        <Check label="Send it my chat history" name="history" checked />
      </Form>
      <button type="button" class="link-button error-text" onClick={() => attempt(unlink())}>The codes differ, or it is not mine: unlink it</button>
    </Dialog>
  );
}

function whyPlain(chat: string): string {
  const problem = deviceStatus.value?.problem;
  if (isChannel(chat)) return "Channels are never encrypted.";
  if (problem) return describeError({ message: problem });
  return `${isGroup(chat) ? "A member" : isolate(nameOf(chat))} has no keys: a bot, or a user whose apps do not encrypt. The chat becomes encrypted when that changes.`;
}

export function ChatEncryption({ chat }: { chat: string }) {
  if (lockOf(chat) === "plain") {
    return <Dialog title="Not encrypted"><p>The server can read the messages of this chat. {whyPlain(chat)}</p></Dialog>;
  }
  if (!isGroup(chat) && chat !== me()) return <SafetyNumber user={chat} />;
  return (
    <Dialog title="End-to-end encrypted">
      <p>{isGroup(chat) ? "Only the members’ approved devices can read new messages. To verify a member, open your chat with them and choose the lock." : "Only your approved devices can read these messages."}</p>
    </Dialog>
  );
}

function SafetyNumber({ user }: { user: string }) {
  const safety = useLoad(async () => (requireConnection(), client().encryption.safety(user)), [trustChanges.value]);
  const name = isolate(nameOf(user));
  const { number, verified, changed, excluded = [] } = safety.value ?? {};
  const mark = (verified: boolean) => () => attempt(client().encryption.setVerified(user, number ?? "", verified).finally(trustChanged));
  return (
    <Dialog title="Safety number">
      <Pending of={safety} />
      {safety.value && !number && <p>There is no safety number yet, because one of you has no keys.</p>}
      {number && (
        <>
          {changed && <p class="error-text">This is not the number that you verified. {name} may have lost all devices, or someone else may be using the account.</p>}
          <p>Compare this number with the one that {name} sees, in person or on a call. If both are the same, no one else can read your chat.</p>
          <p class="safety-number">{number.replace(/((?:\d+ ){3}\d+) /g, "$1\n")}</p>
          {excluded.length > 0 && <p class="hint">{name} has {plural(excluded.length, "device")} without approval, which cannot read your messages.</p>}
          <p role="status">{verified && !changed ? "You have verified this number." : "You have not verified this number."}</p>
          <div class="actions">
            {changed && <button type="button" class="button" onClick={mark(false)}>Accept without verifying</button>}
            {verified && !changed ? (
              <button type="button" class="button" onClick={mark(false)}>Clear verification</button>
            ) : (
              <button type="button" class="button primary" onClick={mark(true)}>Mark as verified</button>
            )}
          </div>
        </>
      )}
    </Dialog>
  );
}
