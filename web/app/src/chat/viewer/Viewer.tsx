import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { isFile, type Message } from "../../../../client/src/internal";
import { Warning } from "../../encryption/marks";
import { getMessage } from "../../history/queries";
import { online } from "../../state/session";
import { describeError } from "../../text/errors";
import { t } from "../../text/language";
import { closeDialog, Dialog } from "../../ui/Dialog";
import { IconButton } from "../../ui/Icon";
import { Spinner } from "../../ui/Panel";
import { attempt } from "../../ui/toast";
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

export function Viewer({ first }: { first: Message }) {
  const { message, step, number, total } = usePhotos(first);
  const { chat, id, body } = message;
  const media = isFile(body) ? body.media : undefined;
  const gone = useStored(chat, async () => !(await stillThere(message)), [id]);
  useEffect(() => {
    if (gone) closeDialog();
  }, [gone]);

  const [loaded, setLoaded] = useState<{ id: string; file?: Blob; error?: string }>();
  const { file, error } = loaded?.id === id ? loaded : {};
  useEffect(() => {
    if (file || !media) return;
    let wanted = true;
    loadFile(message, media).then((file) => wanted && setLoaded({ id, file }), (error: unknown) => wanted && setLoaded({ id, error: describeError(error) }));
    return () => (wanted = false);
  }, [id, online.value]);
  const url = useObjectUrl(file);
  const { stage, zoom } = useGestures(step);
  if (!media) return null;

  const unreadable = () => setLoaded({ id, error: t("This browser cannot show this file. You can save it from the message's menu.") });
  const long = (media.height ?? 0) > 3 * (media.width ?? Infinity);
  return (
    <Dialog title={media.name || t("Photo")} class="viewer">
      <div ref={stage} class="viewer-stage" role="group" aria-label={t("Photo")} tabIndex={0} autofocus>
        {url ? <img key={id} class={long ? "long" : ""} src={url} alt={media.caption || t("Photo")} draggable={false} onError={unreadable} /> : error ? <p role="alert">{error}</p> : <Spinner />}
      </div>
      <Warning protection={message.protection} />
      <p dir="auto" aria-live="polite">{media.caption}</p>
      <div class="viewer-bar">
        <IconButton icon="next" class="previous" label={t("Previous photo")} aria-disabled={number === 1} onClick={() => step(-1)} />
        <span role="status">{number > 0 && t("{number} of {total}", { number, total })}</span>
        <IconButton icon="next" label={t("Next photo")} aria-disabled={number === total} onClick={() => step(1)} />
        <IconButton icon="minus" label={t("Zoom out")} onClick={() => zoom(1 / zoomStep)} />
        <IconButton icon="plus" label={t("Zoom in")} onClick={() => zoom(zoomStep)} />
        <IconButton icon="download" label={t("Save")} onClick={() => attempt(saveFile(message, media))} />
      </div>
    </Dialog>
  );
}
