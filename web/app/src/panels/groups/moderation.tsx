// The lists of who is kept out of a group, and of the links that let people in.
import { nameOf } from "../../state/people";
import { client } from "../../state/session";
import { formatMoment } from "../../text/format";
import { t } from "../../text/language";
import { Dialog } from "../../ui/Dialog";
import { attempt } from "../../ui/toast";
import { LongList, Pending, Person, useLoad } from "../parts";

export function Bans({ group }: { group: string }) {
  const bans = useLoad(() => client().groups.bans(group));
  const row = (user: string) => (
    <li key={user} class="row">
      <Person user={user} />
      <button type="button" class="button" onClick={() => attempt(client().groups.unban(group, user).then(bans.reload))}>{t("Lift ban")}</button>
    </li>
  );
  return (
    <Dialog title={t("Banned users")}>
      <Pending of={bans} />
      {bans.value?.length === 0 && <p class="muted">{t("No one is banned.")}</p>}
      <LongList label={t("Banned users")} items={bans.value ?? []} row={row} />
    </Dialog>
  );
}

export function ActiveLinks({ group }: { group: string }) {
  const links = useLoad(() => client().groups.invites(group));
  return (
    <Dialog title={t("Active links")}>
      <Pending of={links} />
      {links.value?.length === 0 && <p class="muted">{t("There are no links that you can revoke.")}</p>}
      <LongList
        label={t("Active links")} items={links.value ?? []}
        row={({ id, by, expiresAt }) => (
          <li key={id} class="row">
            <span class="row-text">
              {by ? t("Made by {name}", { name: nameOf(by) }) : t("Made by the server")}
              <span class="hint">{t("Works until {time}", { time: formatMoment(expiresAt) })}</span>
            </span>
            <button type="button" class="button" onClick={() => attempt(client().groups.revokeInvite(group, id).then(links.reload))}>{t("Revoke link")}</button>
          </li>
        )}
      />
    </Dialog>
  );
}
