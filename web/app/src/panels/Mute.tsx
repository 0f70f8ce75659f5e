import { useState } from "preact/hooks";
import { serverTime } from "../history/clock";
import { formatUnit } from "../text/format";
import { isMuted, timelineOf } from "../state/chats";
import { t } from "../text/language";
import { closeDialog, Dialog, showDialog } from "../ui/Dialog";
import { attempt } from "../ui/toast";
import { ActionRow, Choices, Form } from "./parts";

const HOUR_MS = 3_600_000;
const periods = { hour: HOUR_MS, day: 8 * HOUR_MS, week: 168 * HOUR_MS, always: 0 };

export function MuteDialog({ chat }: { chat: string }) {
  const [period, setPeriod] = useState<keyof typeof periods>("day");
  const submit = () => timelineOf(chat).mute(periods[period] ? serverTime() + periods[period] : undefined).then(closeDialog);
  return (
    <Dialog title={t("Mute notifications")}>
      <Form action={t("Mute")} submit={submit}>
        <Choices legend={t("On all your devices, for")} value={period} choose={setPeriod} options={{ hour: formatUnit(1, "hour"), day: formatUnit(8, "hour"), week: formatUnit(1, "week"), always: t("Always") }} />
      </Form>
    </Dialog>
  );
}

export function MuteRow({ chat }: { chat: string }) {
  return isMuted(chat) ? (
    <ActionRow icon="bellOff" label={t("Unmute")} hint={t("Notifications are muted")} run={() => attempt(timelineOf(chat).unmute())} />
  ) : (
    <ActionRow icon="bell" label={t("Mute notifications")} run={() => showDialog(<MuteDialog chat={chat} />)} />
  );
}
