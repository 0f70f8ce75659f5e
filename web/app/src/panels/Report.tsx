import type { Content } from "@rookery/client";
import { isContent, isFile, isNotice, isPlaceholder, type Message } from "../../../client/src/internal";
import { messagesFrom, positionBefore } from "../history/queries";
import { summaryOf } from "../state/chats";
import { nameOf } from "../state/people";
import { client } from "../state/session";
import { t } from "../text/language";
import { closeDialog, Dialog } from "../ui/Dialog";
import { toast } from "../ui/toast";
import { blocked, setBlocked } from "./lists";
import { Check, Field, Form, useLoad } from "./parts";

/** The server's limit. */
const mostMessages = 20;
const searched = 200;

/** The user's messages up to the given one, or else the latest, newest first. */
async function candidates(user: string, chat: string, last = "~"): Promise<Message[]> {
  const messages = await messagesFrom(chat, await positionBefore(chat, last, searched), searched + 1);
  return messages.filter((m) => m.from === user && m.position <= last && isContent(m.body) && !isNotice(m.body) && !isPlaceholder(m)).slice(-mostMessages).reverse();
}

/** Thumbnails would use up the report's space. */
function copyOf({ id, body }: Message) {
  return { id, content: isFile(body) ? { ...body, media: { ...body.media, thumbnail: undefined } } : (body as Content) };
}

export function Report({ user, chat, message }: { user: string; chat: string; message?: Message }) {
  const offered = useLoad(() => candidates(user, chat, message?.position)).value ?? [];
  const submit = async (field: (name: string) => string) => {
    // First, so that a refused report still protects the user.
    if (field("block")) await setBlocked(user, true);
    const messages = offered.filter(({ id }) => field(id)).reverse().map(copyOf);
    await client().account.report({ user, reason: field("reason").trim(), conversation: chat, messages });
    closeDialog();
    toast(t("Your report was sent."));
  };
  return (
    <Dialog title={t("Report {name}", { name: nameOf(user) })}>
      <Form class="tall" action={t("verb|Report")} danger submit={submit}>
        <p class="hint">{t("The server's operator can read the messages and files that you choose, even from an encrypted chat. The user is not told.")}</p>
        <Field label={t("Reason")} name="reason" dir="auto" maxLength={1000} autofocus />
        {!blocked.value.includes(user) && <Check label={t("Report and block")} name="block" />}
        {offered.length > 0 && (
          <fieldset class="choices">
            <legend>{t("Messages to include")}</legend>
            {offered.map((m) => (
              <label key={m.id} class="choice">
                <input type="checkbox" name={m.id} defaultChecked={m.id === message?.id} />
                <bdi class="ellipsis">{summaryOf(m)}</bdi>
              </label>
            ))}
          </fieldset>
        )}
      </Form>
    </Dialog>
  );
}
