import { useState } from "preact/hooks";
import { serverTime } from "../history/clock";
import { closeDialog, Dialog, showDialog } from "../ui/Dialog";
import { attempt } from "../ui/toast";
import { muted, setMuted } from "./lists";
import { ActionRow, Choices, Form } from "./parts";

const HOUR_MS = 3_600_000;
const periods = { hour: HOUR_MS, day: 8 * HOUR_MS, week: 168 * HOUR_MS, always: 0 };

export function MuteDialog({ chat }: { chat: string }) {
  const [period, setPeriod] = useState<keyof typeof periods>("day");
  const submit = () => setMuted(chat, true, periods[period] ? serverTime() + periods[period] : undefined).then(closeDialog);
  return (
    <Dialog title="Mute notifications">
      <Form action="Mute" submit={submit}>
        <Choices legend="On all your devices, for" value={period} choose={setPeriod} options={{ hour: "1 hour", day: "8 hours", week: "1 week", always: "Always" }} />
      </Form>
    </Dialog>
  );
}

export function MuteRow({ chat }: { chat: string }) {
  return muted.value.includes(chat) ? (
    <ActionRow icon="bellOff" label="Unmute" hint="Notifications are muted" run={() => attempt(setMuted(chat, false))} />
  ) : (
    <ActionRow icon="bell" label="Mute notifications" run={() => showDialog(<MuteDialog chat={chat} />)} />
  );
}
