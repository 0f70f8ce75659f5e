import type { Media } from "@rookery/client";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { isFile, type Message } from "../../../../client/src/internal";
import { Warning } from "../../encryption/marks";
import { getMessage } from "../../history/queries";
import { uncoverChat } from "../../state/navigation";
import { isFormerOwner, nameIn } from "../../state/people";
import { me, online } from "../../state/session";
import { describeError } from "../../text/errors";
import { formatMoment } from "../../text/format";
import { t } from "../../text/language";
import { Avatar } from "../../ui/Avatar";
import { closeDialog, countDialogs, Dialog } from "../../ui/Dialog";
import { IconButton } from "../../ui/Icon";
import { Spinner } from "../../ui/Panel";
import { attempt } from "../../ui/toast";
import { mayAnswer, mayForward, showMessageMenu, startForward, startReply } from "../actions";
import { isPresent, newestMessages, useStored } from "../collections/stored";
import { loadFile, saveFile, useObjectUrl } from "../files";
import { useGestures, zoomStep } from "./gestures";
import "./viewer.css";

async function stillThere({ chat, id }: Message): Promise<Message | undefined> {
  const message = await getMessage(chat, id);
  return message && isPresent(message) ? message : undefined;
}

/** The photo that is shown, among those that its conversation had when the viewer opened. */
function usePhotos(first: Message) {
  const [message, setMessage] = useState(first);
  const listing = useMemo(async () => (await newestMessages(first.chat, ({ body }) => body.type === "image")).reverse(), []);
  const [photos, setPhotos] = useState<Message[]>([]);
  useEffect(() => attempt(listing.then(setPhotos)), []);
  const neighbour = async (from: Message, by: number) => {
    const all = await listing;
    const at = all.findIndex(({ id }) => id === from.id);
    for (const photo of by > 0 ? all.slice(at + 1) : all.slice(0, at).reverse()) {
      const found = await stillThere(photo);
      if (found) return found;
    }
    return from;
  };
  // Each step waits for the one before it, so that quick presses all count.
  const last = useRef(Promise.resolve(first));
  const step = (by: number) => {
    last.current = last.current.then((from) => neighbour(from, by));
    attempt(last.current.then(setMessage));
  };
  return { message, step, number: photos.findIndex(({ id }) => id === message.id) + 1, total: photos.length };
}

/** The message as it is stored now. The viewer closes when that is gone, once no other dialog is above it. */
function useCurrent(message: Message): Message | undefined {
  const { chat, id } = message;
  const stored = useStored(chat, async () => ({ id, message: await stillThere(message) }), [id]);
  const current = stored?.id === id ? stored.message : message;
  const dialogs = countDialogs();
  const onTop = useRef(dialogs).current === dialogs;
  useEffect(() => {
    if (!current && onTop) closeDialog();
  }, [current, onTop]);
  return current;
}

function returnToChat(): void {
  closeDialog();
  uncoverChat();
}

function Actions({ message, media }: { message: Message; media: Media }) {
  const reply = () => {
    returnToChat();
    startReply(message);
  };
  return (
    <div class="viewer-actions">
      {mayAnswer(message) && <IconButton icon="reply" label={t("Reply")} onClick={reply} />}
      {mayForward(message) && <IconButton icon="forward" label={t("Forward")} onClick={() => startForward([message], returnToChat)} />}
      <IconButton icon="download" label={t("Save")} onClick={() => attempt(saveFile(message, media))} />
      <IconButton icon="more" label={t("Message actions")} aria-haspopup="menu" onClick={(event) => showMessageMenu(event, [message], returnToChat)} />
    </div>
  );
}

export function Viewer({ first }: { first: Message }) {
  const { message: listed, step, number, total } = usePhotos(first);
  const current = useCurrent(listed);
  const message = current ?? listed;
  const { id, from, time, body } = message;
  const media = isFile(body) ? body.media : undefined;

  const [loaded, setLoaded] = useState<{ id: string; file?: Blob; error?: string }>();
  const { file, error } = loaded?.id === id ? loaded : {};
  useEffect(() => {
    if (file || !media) return;
    let wanted = true;
    loadFile(message, media).then((file) => wanted && setLoaded({ id, file }), (error: unknown) => wanted && setLoaded({ id, error: describeError(error) }));
    return () => (wanted = false);
  }, [id, online.value]);
  const url = useObjectUrl(current && file);
  const { stage, zoom } = useGestures(step, closeDialog);
  if (!media) return null;

  const unreadable = () => setLoaded({ id, error: t("This browser cannot show this file. You can save it from the message's menu.") });
  const long = (media.height ?? 0) > 3 * (media.width ?? Infinity);
  return (
    <Dialog
      class="viewer" title={from === me() ? t("You") : nameIn(message)} subtitle={formatMoment(time)}
      picture={<Avatar id={from} size={40} former={isFormerOwner(from, message)} />} actions={<Actions message={message} media={media} />}
    >
      <div ref={stage} class="viewer-stage" role="group" aria-label={t("Photo")} tabIndex={0} autofocus>
        {url ? <img key={id} class={long ? "long" : ""} src={url} alt={media.caption || t("Photo")} draggable={false} onError={unreadable} /> : error ? <p role="alert">{error}</p> : <Spinner />}
      </div>
      <Warning protection={message.protection} />
      <p dir="auto" aria-live="polite">{current && media.caption}</p>
      <div class="viewer-bar">
        <IconButton icon="next" class="previous" label={t("Previous photo")} aria-disabled={number === 1} onClick={() => step(-1)} />
        <span role="status">{number > 0 && t("{number} of {total}", { number, total })}</span>
        <IconButton icon="next" label={t("Next photo")} aria-disabled={number === total} onClick={() => step(1)} />
        <IconButton icon="minus" label={t("Zoom out")} onClick={() => zoom(1 / zoomStep)} />
        <IconButton icon="plus" label={t("Zoom in")} onClick={() => zoom(zoomStep)} />
      </div>
    </Dialog>
  );
}
