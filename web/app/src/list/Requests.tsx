import { openPanel } from "../state/navigation";
import { requests } from "../state/requests";
import { t } from "../text/language";
import { Icon } from "../ui/Icon";
import { Panel } from "../ui/Panel";
import { ChatRows } from "./ChatRows";

/** A flood of requests must not push the chats out of sight. */
const newest = 3;

function AllRequests() {
  return <Panel title={t("Requests")}><ChatRows chats={requests.value} label={t("Requests")} /></Panel>;
}

/** The newest requests, above the chats. */
export function Requests() {
  if (requests.value.length === 0) return null;
  return (
    <div class="requests">
      <button type="button" class="section-title" onClick={() => openPanel(<AllRequests />)}>
        <span>{t("Requests")}</span>
        {requests.value.length > newest && <span class="badge quiet">{requests.value.length}</span>}
        <Icon name="next" size={16} />
      </button>
      <ChatRows chats={requests.value.slice(0, newest)} label={t("Requests")} />
    </div>
  );
}
