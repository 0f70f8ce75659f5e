import { useEffect, useState } from "preact/hooks";
import { decodeContent } from "../../client/src/content";
import { decrypt } from "../../client/src/filecrypt";
import { Kind } from "../../client/src/gen/rookery/client/v1/client_pb";
import type { Media } from "../../client/src/types";
import { download } from "./api";
import { formatSize, sentence } from "./format";

/** The types that a browser shows without running anything. Every other file can only be saved. */
const showable = /^(?:image\/(?:jpeg|png|gif|webp|avif)|(?:audio|video)\/[a-z0-9.-]+)$/;

/** A message of a report. A payload that the page does not understand is shown as text. */
export function Reported({ kind, payload }: { kind: string; payload: string }) {
  const bytes = Uint8Array.from(atob(payload), (c) => c.charCodeAt(0));
  const content = decodeContent(Kind[kind as keyof typeof Kind] ?? Kind.TEXT, bytes);
  if ("media" in content) return <ReportedFile media={content.media} />;
  return <p class="quoted" dir="auto">{new TextDecoder().decode(bytes)}</p>;
}

/** The file loads only on a click, because it may be disturbing, and each read is an entry in the audit log. */
function ReportedFile({ media: { id, key, size, name, caption, contentType } }: { media: Media }) {
  const [url, setUrl] = useState<string>();
  const [error, setError] = useState<string>();
  const [busy, setBusy] = useState(false);
  useEffect(() => () => void (url && URL.revokeObjectURL(url)), [url]);
  const type = showable.test(contentType) ? contentType : "application/octet-stream";

  async function open(): Promise<void> {
    setBusy(true);
    setError(undefined);
    try {
      const stored = await download(id);
      setUrl(URL.createObjectURL(new Blob([key ? await decrypt(key, stored, size) : stored], { type })));
    } catch (thrown) {
      setError(thrown instanceof Error ? thrown.message : String(thrown));
    }
    setBusy(false);
  }

  return (
    <>
      <p><bdi>{name || "A file"}</bdi> · {contentType} · {formatSize(size)} · {id}</p>
      {caption && <p class="quoted" dir="auto">{caption}</p>}
      {url && type.startsWith("image/") && <img src={url} alt="The reported image" />}
      {url && type.startsWith("video/") && <video src={url} controls />}
      {url && type.startsWith("audio/") && <audio src={url} controls />}
      <div class="controls" aria-live="polite">
        {url ? <a class="button" href={url} download={name || id}>Save the file</a> : <button class="button" disabled={busy} onClick={() => void open()}>Open the file</button>}
        {error && <p class="error-text">{sentence(error)}</p>}
      </div>
    </>
  );
}
