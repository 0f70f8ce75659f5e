import { nameOf } from "../../state/people";
import { describeError } from "../../text/errors";
import { t } from "../../text/language";
import { Avatar } from "../../ui/Avatar";
import { closeDialog, Dialog, showDialog } from "../../ui/Dialog";
import { LongList } from "../parts";
import { InviteDialog } from "./invitations";

export interface Refusal {
  user: string;
  code?: string;
  reason?: string;
}

function describeRefusal(refusal: Refusal): string {
  if (refusal.code === "not_found") return t("This account does not exist.");
  return describeError(refusal, t("This user cannot be added. You can send them an invite link."));
}

export function NotAdded({ group, refusals }: { group: string; refusals: Refusal[] }) {
  return (
    <Dialog title={t("Not everyone was added")}>
      <LongList
        label={t("Not added")} items={refusals}
        row={(refusal) => (
          <li key={refusal.user}>
            <div class="row">
              <Avatar id={refusal.user} size={40} />
              <span class="row-text"><bdi>{nameOf(refusal.user)}</bdi><span class="hint">{describeRefusal(refusal)}</span></span>
            </div>
          </li>
        )}
      />
      <div class="actions">
        <button type="button" class="button" onClick={() => showDialog(<InviteDialog group={group} />)}>{t("Invite with a link")}</button>
        <button type="button" class="button primary" autofocus onClick={closeDialog}>{t("Done")}</button>
      </div>
    </Dialog>
  );
}
