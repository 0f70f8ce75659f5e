import { useEffect, useMemo, useState } from "preact/hooks";
import { isFile, spanAt, withoutLocation, type Message } from "../../../../client/src/internal";
import { model } from "../../history/database";
import { chatTitle } from "../../state/chats";
import { hasPast, patiently, reach } from "../../state/past";
import { describeError } from "../../text/errors";
import { plural, t } from "../../text/language";
import { closeDialog, Dialog } from "../../ui/Dialog";
import { Spinner } from "../../ui/Panel";
import { toast } from "../../ui/toast";
import { loadFile, saveBlob } from "../files";
import { newestMessages } from "./stored";
import { transcriptEntry } from "./transcript";
import type { ZipEntry } from "./zip";

/** Fetches the rest of the server's history, and reports whether it has reached the start. */
async function fetchPast(id: string, signal: AbortSignal): Promise<boolean> {
  for (let cursor: string | undefined = ""; ; ) {
    const chat = await model().storedChat(id);
    const span = spanAt(chat.spans, "~");
    if (!hasPast(chat) || span?.from === "") return true;
    if (span?.before === cursor || signal.aborted) return false;
    cursor = span?.before;
    await patiently(() => reach(id, "~", "before", Infinity)).catch(() => undefined);
  }
}

/** Saves the conversation, and returns a note on what the result lacks. */
async function exportChat(chat: string, withFiles: boolean, signal: AbortSignal): Promise<string> {
  const notes = (await fetchPast(chat, signal)) ? [] : [t("The export may lack earlier messages, because the server did not send them.")];
  const lasting = ({ expiresAt }: Message) => !expiresAt;
  const files = new Map<string, Blob | undefined>();
  for (const message of withFiles ? await newestMessages(chat, lasting) : []) {
    signal.throwIfAborted();
    const { id, body } = message;
    if (isFile(body)) files.set(id, await loadFile(message, body.media).then((file) => withoutLocation(message, file)).catch(() => undefined));
  }
  // Messages may have been deleted during the downloads.
  const messages = (await newestMessages(chat, lasting)).reverse();
  const entries: ZipEntry[] = [];
  const lines = messages.map((message) => {
    const file = files.get(message.id);
    if (!file || !isFile(message.body)) return transcriptEntry(message);
    const name = `${entries.length + 1}-${Array.from(message.body.media.name).slice(-60).join("").replace(/[/\\]/g, "_")}`;
    entries.push({ name, file, time: message.time });
    return transcriptEntry(message, name);
  });
  const missing = withFiles ? messages.filter(({ body }) => isFile(body)).length - entries.length : 0;
  if (missing > 0) notes.push(plural(missing, "{count} file is not available, and was left out.", "{count} files are not available, and were left out."));
  const text = new Blob([[...notes, ...lines, ""].join("\n")]);
  const result = withFiles ? await (await import("./zip")).zip([{ name: "chat.txt", file: text, time: Date.now() }, ...entries], signal) : text;
  signal.throwIfAborted();
  saveBlob(result, `${chatTitle(chat)}.${withFiles ? "zip" : "txt"}`);
  return notes.join(" ");
}

export function Export({ chat }: { chat: string }) {
  const [withFiles, setWithFiles] = useState(false);
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState("");
  const closed = useMemo(() => new AbortController(), []);
  useEffect(() => () => closed.abort(), []);
  const run = async () => {
    if (busy) return;
    setBusy(true);
    try {
      const note = await exportChat(chat, withFiles, closed.signal);
      closeDialog();
      if (note) toast(note, true);
    } catch (error) {
      setError(describeError(error));
      setBusy(false);
    }
  };
  return (
    <Dialog title={t("Export chat")}>
      <p>{t("This saves the chat in a file that is not encrypted. Deleted and disappearing messages are left out.")}</p>
      <label class="choice">
        <input type="checkbox" checked={withFiles} disabled={busy} onChange={() => setWithFiles(!withFiles)} />
        {t("Include photos and files")}
      </label>
      {error && <p class="error-text" role="alert">{error}</p>}
      <div class="actions">
        <button type="button" class="button primary" autofocus onClick={() => void run()}>{busy && <Spinner />}{t("verb|Export")}</button>
      </div>
    </Dialog>
  );
}
