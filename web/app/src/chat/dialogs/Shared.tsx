// What another app has shared. Any site can post the same, so it goes no further than a draft and the dialog for files.
import { useEffect, useState } from "preact/hooks";
import type { Share, ShareRequest } from "../../../../worker/src/messages";
import { whyReadOnly } from "../../state/chats";
import { draftOf, updateDraft } from "../../state/drafts";
import { openChat } from "../../state/navigation";
import { t } from "../../text/language";
import { closeDialog, Dialog } from "../../ui/Dialog";
import { Spinner } from "../../ui/Panel";
import { attach } from "../Composer";
import { Picker } from "./Picker";

/** No message is longer, and drafts must fit into localStorage. */
const longestText = 64_000;

function takeShare(id: string): Promise<Share | undefined> {
  return new Promise((resolve) => {
    const worker = "serviceWorker" in navigator && navigator.serviceWorker.controller;
    if (!worker) return resolve(undefined);
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = (event: MessageEvent<Share | undefined>) => resolve(event.data);
    worker.postMessage({ takeShare: id } satisfies ShareRequest, [port2]);
  });
}

function compose(chat: string, { text, files }: Share): void {
  closeDialog();
  openChat(chat);

  const chosen = new DataTransfer();
  for (const file of files) chosen.items.add(file);
  if (text.length > longestText) chosen.items.add(new File([text], "text.txt", { type: "text/plain" }));
  else updateDraft(chat, { text: [draftOf(chat).text, text].filter(Boolean).join(" ") });
  attach(chat, chosen.files);
}

function Choice({ share }: { share?: Share }) {
  if (!share) return <p role="alert">{t("Nothing has arrived. Share it again.")}</p>;
  const summary = [share.text, ...share.files.map(({ name }) => name)].filter(Boolean).join(", ");
  return (
    <>
      <p class="hint ellipsis" dir="auto">{summary.slice(0, 200)}</p>
      <Picker filter={(chat) => !whyReadOnly(chat)} empty={t("There is no chat to send to.")} onPick={(chat) => compose(chat, share)} />
    </>
  );
}

export function Shared({ id }: { id: string }) {
  const [answer, setAnswer] = useState<{ share?: Share }>();
  useEffect(() => void takeShare(id).then((share) => setAnswer({ share })), [id]);
  return <Dialog title={t("Send to")}>{answer ? <Choice share={answer.share} /> : <Spinner />}</Dialog>;
}
