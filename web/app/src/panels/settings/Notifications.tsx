import { t } from "../../text/language";
import { Icon } from "../../ui/Icon";
import { attempt } from "../../ui/toast";
import { notifications, turnNotificationsOff, turnNotificationsOn } from "../notifications";

const hints = {
  unsupported: t("They need HTTPS. On an iPhone, add the app to the Home Screen first"),
  off: t("Off on this device"),
  starting: t("Turning on…"),
  page: t("On while the app is open. Push is not available in this browser or on this server"),
  push: t("On, also while the app is closed"),
};

export function Notifications() {
  const state = notifications.value;
  return (
    <label class="row choice">
      <span class="row-icon"><Icon name="bell" /></span>
      <span class="row-text">
        {t("Notifications")}
        <span class="hint">{hints[state]}</span>
      </span>
      <input
        type="checkbox" role="switch" disabled={state === "unsupported"} checked={state !== "off" && state !== "unsupported"}
        onChange={(event) => attempt(event.currentTarget.checked ? turnNotificationsOn() : turnNotificationsOff())}
      />
    </label>
  );
}
