import type { Visibility } from "@rookery/client";
import { useEffect, useState } from "preact/hooks";
import { nameOf } from "../../state/people";
import { client } from "../../state/session";
import { t } from "../../text/language";
import { Panel } from "../../ui/Panel";
import { attempt, toastError } from "../../ui/toast";
import { blocked, refreshLists, setBlocked } from "../lists";
import { Choices, LongList, Pending, Person, useLoad } from "../parts";

function Audience({ setting, legend, initial = "EVERYONE" }: { setting: "lastSeen" | "groups"; legend: string; initial?: Visibility }) {
  const [value, setValue] = useState(initial);
  const choose = (chosen: Visibility) => {
    setValue(chosen);
    client().account.update({ privacy: { [setting]: chosen } }).catch((error: unknown) => {
      setValue(value);
      toastError(error);
    });
  };
  const options = { EVERYONE: t("Everyone"), CONTACTS: t("Contacts and chat partners"), NOBODY: t("Nobody") };
  return <div class="padded"><Choices legend={legend} value={value} options={options} choose={choose} /></div>;
}

export function Privacy() {
  const profile = useLoad(() => client().account.profile());
  useEffect(() => void refreshLists(), []);
  return (
    <Panel title={t("Privacy")}>
      <Pending of={profile} />
      {profile.value?.privacy && <Audience setting="lastSeen" legend={t("Who can see when I am online")} initial={profile.value.privacy.lastSeen} />}
      {profile.value?.privacy && <Audience setting="groups" legend={t("Who can add me to groups")} initial={profile.value.privacy.groups} />}
      <h3 class="section-title divided">{t("Blocked users")}</h3>
      {blocked.value.length === 0 && <p class="muted note">{t("You have blocked no one. To block a user, open the chat and select the name at its top.")}</p>}
      <LongList
        label={t("Blocked users")} items={blocked.value}
        row={(user) => (
          <li key={user} class="row">
            <Person user={user} />
            <button type="button" class="button" aria-label={t("Unblock {name}", { name: nameOf(user) })} onClick={() => attempt(setBlocked(user, false))}>{t("Unblock")}</button>
          </li>
        )}
      />
    </Panel>
  );
}
