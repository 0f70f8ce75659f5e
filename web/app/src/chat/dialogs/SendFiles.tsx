import type { Signal } from "@preact/signals";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { chatTitle } from "../../state/chats";
import { draftOf, sendDraft, updateDraft } from "../../state/drafts";
import { sendFile, type Attachment } from "../../state/sending";
import { safeBlob } from "../../text/files";
import { formatSize } from "../../text/format";
import { isolate, plural, t } from "../../text/language";
import { placeWarning } from "../../text/place";
import { closeDialog, Dialog } from "../../ui/Dialog";
import { useFittingHeight } from "../../ui/fittingHeight";
import { Icon, IconButton } from "../../ui/Icon";
import { isSendKey } from "../../ui/keys";
import { Spinner } from "../../ui/Panel";
import { attempt, toast } from "../../ui/toast";
import { sizeLimit } from "../../video/fit";
import { useObjectUrl } from "../files";
import { VideoPlayer } from "../VideoPlayer";
import { inspect, unchanged, type Inspected } from "./inspect";

const maxFiles = 30;
const maxFileBytes = 1 << 30;
const maxCaptionBytes = 8 << 10;

/**
 * Returns an error text if a file is too large for the server. Photos and videos always pass, because they are reduced
 * before the upload. All other files are checked against the limit for documents, because GIFs and audio can be sent as
 * documents too.
 */
async function whyTooLarge({ attachment: { type, file }, obstacle }: Inspected): Promise<string | undefined> {
  const isReduced = type === "video" || (type === "image" && file.type !== "image/gif");
  if (isReduced) return undefined;
  const limit = await sizeLimit("document");
  return file.size > limit ? (obstacle ?? t("The file is too large. The limit is {size}.", { size: formatSize(limit) })) : undefined;
}

/** Reports whether the server would accept a file, and tells the user if not. */
async function checkSize(item: Inspected): Promise<boolean> {
  const reason = await whyTooLarge(item);
  if (reason) toast(`${isolate(item.original.name)}: ${reason}`, true);
  return !reason;
}

async function inspectAll(files: File[], asDocuments: boolean, room: number): Promise<Inspected[]> {
  if (files.length > room) toast(plural(maxFiles, "You can send {count} file at once. The others were left out.", "You can send {count} files at once. The others were left out."), true);
  const ready: Inspected[] = [];
  for (const file of files.slice(0, room)) {
    if (file.size > maxFileBytes) {
      toast(t("{name} is larger than 1 GiB.", { name: file.name }), true);
      continue;
    }
    const item = await inspect(file, asDocuments).catch(() => undefined);
    if (!item) toast(t("{name} cannot be read. If it is a folder, send its files or a ZIP file.", { name: file.name }), true);
    else if (await checkSize(item)) ready.push(item);
  }
  return ready;
}

const isVisual = ({ attachment: { type } }: Inspected) => type === "image" || type === "video";

interface SendFilesProps {
  chat: string;
  /** It only grows. */
  chosen: Signal<File[]>;
  asDocuments: boolean;
  /** Called for each paste and drop while the dialog is open. */
  onFiles: (event: ClipboardEvent | DragEvent) => void;
}

/** The caption is the conversation's draft, so it survives a reload and a change of mind. */
export function SendFiles({ chat, chosen, asDocuments, onFiles }: SendFilesProps) {
  const files = chosen.value;
  const [{ kept, inspected }, setState] = useState({ kept: [] as Inspected[], inspected: 0 });
  const items = inspected === files.length ? kept : undefined;
  const remove = (item: Inspected) => setState({ kept: kept.filter((other) => other !== item), inspected });
  useEffect(() => {
    let current = true;
    const add = (added: Inspected[]) => setState((old) => ({ kept: [...old.kept, ...added], inspected: files.length }));
    attempt(inspectAll(files.slice(inspected), asDocuments, maxFiles - kept.length).then((added) => current && add(added)));
    return () => (current = false);
  }, [files]);
  useLayoutEffect(() => {
    if (items?.length === 0) closeDialog();
  }, [items]);
  useLayoutEffect(() => {
    // The event that has opened the dialog is past its capture phase, so its files are not added twice.
    const closed = new AbortController();
    for (const type of ["paste", "drop"] as const) addEventListener(type, onFiles, { capture: true, signal: closed.signal });
    return () => closed.abort();
  }, []);

  const [original, setOriginal] = useState(false);
  const outgoing = kept.map((item) => (original && isVisual(item) ? { ...unchanged(item.original), revealing: true } : item));
  useEffect(() => {
    const largest = original ? kept.filter(isVisual).sort((a, b) => b.original.size - a.original.size)[0] : undefined;
    if (largest) attempt(checkSize(unchanged(largest.original)).then((fits) => fits || setOriginal(false)));
  }, [original, kept]);

  const { text } = draftOf(chat);
  const caption = useRef<HTMLTextAreaElement>(null);
  useFittingHeight(caption, [text]);
  const tooLong = new TextEncoder().encode(text).length > maxCaptionBytes;
  const revealing = outgoing.filter((item) => item.revealing).map((item) => isolate(item.original.name));
  const unfit = outgoing.filter((item) => item.obstacle);
  const send = () => {
    closeDialog();
    attempt(
      sendDraft(chat, async (draft, onSaved) => {
        await Promise.all(outgoing.map(({ attachment: item }, i) => (i === 0 ? sendFile(chat, { ...item, caption: draft.text.trim() || undefined }, draft.replyTo, onSaved) : sendFile(chat, item))));
      }),
    );
  };
  // A user who is faster than the inspection must still see its warning.
  const submittedEarly = useRef(false);
  useEffect(() => {
    if (!items?.length) return;
    if (submittedEarly.current && revealing.length + unfit.length === 0 && !tooLong) send();
    submittedEarly.current = false;
  }, [items]);
  const submit = (event: Event) => {
    event.preventDefault();
    if (tooLong) return;
    submittedEarly.current = !items;
    if (items) send();
  };
  return (
    <Dialog title={t("Send to {name}", { name: chatTitle(chat) })}>
      <ul class="attachments" aria-label={t("Files")} data-chosen>
        {kept.map((item) => (
          <li key={files.indexOf(item.original)} class={isVisual(item) ? "visual" : ""}>
            <Preview item={item.attachment} />
            <IconButton icon="close" label={t("Remove {name}", { name: item.original.name })} onClick={() => remove(item)} />
          </li>
        ))}
      </ul>
      {!items && <Spinner />}
      {kept.some(isVisual) && (
        <label class="choice">
          <input type="checkbox" checked={original} onChange={() => setOriginal(!original)} />
          {t("Send the original, as a file")}
        </label>
      )}
      {outgoing.some((item) => item.tooLarge) && <p class="hint">{t("Large videos are compressed first. Keep the app open until they are sent.")}</p>}
      {unfit.map((item) => (
        <p key={files.indexOf(item.original)} class="banner" role="alert">
          {item.obstacle} {t("{name} will be sent as a document.", { name: item.original.name })}
        </p>
      ))}
      {revealing.length > 0 && <p class="banner" role="alert">{placeWarning(revealing)}</p>}
      {tooLong && <p class="error-text">{t("The caption is too long. The limit is 8 kB.")}</p>}
      <form class="composer-row" onSubmit={submit}>
        <div class="composer-field">
          <textarea
            ref={caption}
            rows={1}
            dir="auto"
            aria-label={t("Caption")}
            placeholder={t("Add a caption")}
            autofocus
            value={text}
            onInput={(event) => updateDraft(chat, { text: event.currentTarget.value })}
            onKeyDown={(event) => isSendKey(event) && submit(event)}
          />
        </div>
        <button class="icon-button primary" aria-label={t("Send")} disabled={tooLong}>
          <Icon name="send" />
        </button>
      </form>
    </Dialog>
  );
}

function Preview({ item: { type, file, name } }: { item: Attachment }) {
  const url = useObjectUrl(useMemo(() => safeBlob(file, file.type), [file]));
  if (type === "image") return <img src={url} alt={name} />;
  if (type === "video") return <VideoPlayer url={url} label={name} />;
  return (
    <div class="card">
      <span class="card-icon">
        <Icon name={type === "audio" ? "mic" : "file"} />
      </span>
      <span class="row-text">
        <bdi class="card-title">{name}</bdi>
        <span class="hint">{formatSize(file.size)}</span>
      </span>
    </div>
  );
}
