import type { FunctionComponent } from "preact";
import type { CallRecord } from "../../../../client/src/internal";
import { write } from "../../history/database";
import { everyChat } from "../../state/chats";
import { openChat } from "../../state/navigation";
import { nameOf } from "../../state/people";
import { formatDuration, formatMoment } from "../../text/format";
import { t } from "../../text/language";
import { Avatar } from "../../ui/Avatar";
import { confirm } from "../../ui/Dialog";
import { IconButton } from "../../ui/Icon";
import { Empty, Panel } from "../../ui/Panel";
import { attempt } from "../../ui/toast";
import { LongList } from "../parts";
import { phone } from "./phone";

function isMissed({ outgoing, result }: CallRecord): boolean {
  return !outgoing && (result === "missed" || result === "reported");
}

function describeKind(call: CallRecord): string {
  if (call.outgoing) return call.video ? t("Outgoing video call") : t("Outgoing voice call");
  if (isMissed(call)) return call.video ? t("Missed video call") : t("Missed voice call");
  return call.video ? t("Incoming video call") : t("Incoming voice call");
}

function describeResult({ result, outgoing, durationMs }: CallRecord): string {
  switch (result) {
    case "answered": return durationMs === undefined ? "" : formatDuration(durationMs);
    case "declined": return t("Call declined");
    case "elsewhere": return t("Answered on another device");
    case "failed": return t("Did not connect");
    case "missed": case "reported": return outgoing ? t("No answer") : "";
  }
}

async function clear(): Promise<void> {
  if (!(await confirm(t("Clear the list of calls?"), t("Your other devices keep their own lists."), t("Clear list")))) return;
  await write(async (writer) => {
    for (const { id, calls } of everyChat()) if (calls) delete (await writer.chat(id)).calls;
  });
}

export function CallList({ CallButtons }: { CallButtons: FunctionComponent<{ chat: string }> }) {
  const ongoing = phone.call.value?.phase.value === "ended" ? undefined : phone.call.value?.id;
  const all = everyChat()
    .flatMap(({ id: user, stranger, calls = [] }) => (stranger ? [] : calls.map((call) => ({ ...call, user }))))
    .filter(({ id }) => id !== ongoing)
    .sort((a, b) => b.time - a.time);
  return (
    <Panel title={t("Calls")} actions={all.length > 0 && <IconButton icon="trash" label={t("Clear the list of calls")} onClick={() => attempt(clear())} />}>
      {all.length === 0 && <Empty icon="phone" title={t("No calls yet")}>{t("To call someone, open your chat with them.")}</Empty>}
      <LongList
        label={t("Calls")} items={all}
        row={(call) => (
          <li key={`${call.user} ${call.id}`}>
            <button type="button" class="row" onClick={() => openChat(call.user)}>
              <Avatar id={call.user} size={40} />
              <span class="row-text">
                <bdi class="ellipsis">{nameOf(call.user)}</bdi>
                <span class={isMissed(call) ? "hint error-text" : "hint"}>{describeKind(call)}</span>
                <span class="hint">{[formatMoment(call.time), describeResult(call)].filter(Boolean).join(" · ")}</span>
              </span>
            </button>
            <CallButtons chat={call.user} />
          </li>
        )}
      />
    </Panel>
  );
}
