import { useComputed } from "@preact/signals";
import type { Media, MediaContent } from "@rookery/client";
import { useEffect, useRef, useState } from "preact/hooks";
import { mostFetchedBytes, type Message } from "../../../client/src/internal";
import { isStranger } from "../state/chats";
import { removeMessage, uploadProgress } from "../state/sending";
import { online } from "../state/session";
import { describeError } from "../text/errors";
import { audioName, previewSize } from "../text/files";
import { formatDuration, formatSize } from "../text/format";
import { t } from "../text/language";
import { closeDialog, showDialog } from "../ui/Dialog";
import { Icon, IconButton } from "../ui/Icon";
import { lazy } from "../ui/Panel";
import { attempt } from "../ui/toast";
import { downloadProgress, loadFile, saveFile, storedFile, useObjectUrl, useThumbnail } from "./files";
import { LeftOut } from "./LeftOut";
import { pauseOthers, VideoPlayer } from "./VideoPlayer";

const Viewer = lazy(() => import("./viewer/Viewer").then((m) => m.Viewer), closeDialog);

interface Props {
  message: Message;
  media: Media;
  /** Neither this device nor the server has the file. */
  gone?: boolean;
}

export function FileView({ message, content: { type, media } }: { message: Message; content: MediaContent }) {
  const View = { image: Photo, video: Video, audio: Audio, document: Document }[type];
  const [gone, setGone] = useState(false);
  return (
    <>
      <View message={message} media={media} gone={gone} />
      <Transfer message={message} media={media} />
      {!message.state && <LeftOut message={message} media={media} onGone={setGone} />}
    </>
  );
}

export function showPhoto(message: Message): void {
  showDialog(<Viewer first={message} />);
}

/** One bar for those of the messages whose files are still to be uploaded. */
export function Upload({ messages }: { messages: Message[] }) {
  const held = messages.filter(({ state }) => state === "held");
  if (held.length === 0) return null;
  const left = held.reduce((sum, { id }) => sum + 1 - (uploadProgress(id).value ?? 0), 0);
  const cancel = async () => {
    // Removing the first would start the upload of the second.
    for (const message of [...held].reverse()) await removeMessage(message);
  };
  return (
    <div class="transfer">
      <progress aria-label={t("Upload")} value={1 - left / messages.length} />
      <button type="button" class="link-button" onClick={() => attempt(cancel())}>
        {t("Cancel")}
      </button>
    </div>
  );
}

function Transfer({ message, media }: Props) {
  if (message.state === "held") return <Upload messages={[message]} />;
  const done = downloadProgress(media.id).value;
  return done === undefined ? null : <progress class="download" aria-label={t("Download")} value={done} />;
}

function useFile({ message, media }: Props) {
  const [blob, setBlob] = useState<Blob>();
  const [error, setError] = useState("");
  const load = async (find: typeof storedFile = loadFile) => {
    setError("");
    try {
      const found = await find(message, media);
      setBlob((known) => known ?? found);
    } catch (error) {
      setError(describeError(error));
    }
  };
  return { url: useObjectUrl(blob), error, load, unplayable: () => setError(t("This browser cannot show this file. You can save it from the message's menu.")) };
}

function frameStyle(media: Media) {
  const { width, height } = previewSize(media.width, media.height);
  return { width: `${width}px`, aspectRatio: `${width} / ${height}` };
}

/** What is left of a photo or a video that cannot be loaded any more. */
function Gone({ media, label }: { media: Media; label: string }) {
  const thumbnail = useThumbnail(media);
  return <div class="frame" style={frameStyle(media)} role="img" aria-label={label}>{thumbnail && <img class="blurred" src={thumbnail} alt="" />}</div>;
}

export function loadsUnasked(media: Media, fromStranger: boolean): boolean {
  return media.size <= mostFetchedBytes && !fromStranger;
}

/** Loads a photo once its `frame` is in view, from the server only if it `mayDownload`. It tries again when `missing` changes. */
export function usePhoto(photo: Props, mayDownload: boolean, missing?: boolean) {
  const file = useFile(photo);
  const frame = useRef<HTMLButtonElement>(null);
  const connected = online.value;
  useEffect(() => {
    if (file.url || !frame.current) return;
    const observer = new IntersectionObserver((entries) => {
      if (!entries.some((entry) => entry.isIntersecting)) return;
      observer.disconnect();
      void file.load(mayDownload && connected ? loadFile : storedFile);
    });
    observer.observe(frame.current);
    return () => observer.disconnect();
  }, [file.url, connected, mayDownload, missing, photo.media.id]);
  return { ...file, frame };
}

function Photo({ message, media, gone }: Props) {
  const stranger = useComputed(() => isStranger(message.chat)).value;
  const automatic = loadsUnasked(media, stranger);
  const { frame, url, error, load, unplayable } = usePhoto({ message, media }, automatic);
  const thumbnail = useThumbnail(media);

  if (gone && !url) return <Gone media={media} label={t("Photo")} />;
  const open = () => (url ? showPhoto(message) : void load());
  return (
    <button ref={frame} type="button" class="frame" style={frameStyle(media)} title={url ? t("Open photo") : t("Load photo")} onClick={open}>
      {!url && thumbnail && <img class="blurred" src={thumbnail} alt="" />}
      {url && !error && <img src={url} alt={t("Photo {name}", { name: media.name })} onError={unplayable} />}
      {(error || (!url && !automatic)) && <span class="frame-note">{error || t("Load photo ({size})", { size: formatSize(media.size) })}</span>}
    </button>
  );
}

function Video({ message, media, gone }: Props) {
  const { url, error, load } = useFile({ message, media });
  const thumbnail = useThumbnail(media);
  if (gone && !url) return <Gone media={media} label={t("Video")} />;
  if (url) return <VideoPlayer class="frame" style={frameStyle(media)} url={url} label={t("Video")} autoplay save={() => attempt(saveFile(message, media))} />;
  return (
    <button type="button" class="frame" style={frameStyle(media)} onClick={() => void load()}>
      {thumbnail && <img src={thumbnail} alt="" />}
      <span class="frame-note">
        <Icon name="play" size={18} label={t("Play video")} />
        {error || [media.durationMs && formatDuration(media.durationMs), formatSize(media.size)].filter(Boolean).join(" · ")}
      </span>
    </button>
  );
}

/** How many milliseconds of each unfinished recording were played, since the page loaded. */
const playedMs = new Map<string, number>();

function Audio({ message, media }: Props) {
  const { url, error, load, unplayable } = useFile({ message, media });
  const player = useRef<HTMLAudioElement>(null);
  const [playing, setPlaying] = useState(false);
  const key = `${message.chat} ${message.id}`;
  const [at, setAt] = useState(playedMs.get(key) ?? 0);
  const moveTo = (ms: number) => {
    setAt(ms);
    if (ms > 0) playedMs.set(key, ms);
    else playedMs.delete(key);
  };
  // A browser's recording does not state its length, so the sender's figure comes first.
  const measured = (player.current?.duration ?? 0) * 1000;
  const length = media.durationMs || (Number.isFinite(measured) ? measured : 0);
  const toggle = () => {
    if (!player.current) void load();
    else if (playing) player.current.pause();
    else attempt(player.current.play());
  };
  const onPlay = (event: Event) => {
    setPlaying(true);
    pauseOthers(event);
  };
  return (
    <div class="audio">
      <IconButton class="primary" icon={playing ? "pause" : "play"} label={playing ? t("Pause") : t("Play")} onClick={toggle} />
      <span class="row-text">
        {audioName(media) && <bdi class="card-title">{media.name}</bdi>}
        <input
          type="range"
          aria-label={t("Position")}
          aria-valuetext={formatDuration(at)}
          max={length}
          step="any"
          value={at}
          disabled={!url}
          onInput={(event) => player.current && (player.current.currentTime = event.currentTarget.valueAsNumber / 1000)}
        />
        <span class={error ? "hint error-text" : "hint"}>{error || (at || length ? formatDuration(at || length) : formatSize(media.size))}</span>
      </span>
      {url && (
        <audio
          ref={player}
          src={url}
          autoplay
          onPlay={onPlay}
          onPause={() => setPlaying(false)}
          onLoadedMetadata={(event) => at > 0 && (event.currentTarget.currentTime = at / 1000)}
          onEnded={() => moveTo(0)}
          onTimeUpdate={(event) => moveTo(event.currentTarget.currentTime * 1000)}
          onError={unplayable}
        />
      )}
    </div>
  );
}

function Document({ message, media }: Props) {
  const extension = /\.(\w{1,8})$/.exec(media.name)?.[1]?.toUpperCase();
  return (
    <button type="button" class="card" title={t("Save")} onClick={() => attempt(saveFile(message, media))}>
      <span class="card-icon">
        <Icon name="file" />
      </span>
      <span class="row-text">
        <bdi class="card-title">{media.name || t("Document")}</bdi>
        <span class="hint">{[extension, formatSize(media.size)].filter(Boolean).join(" · ")}</span>
      </span>
      <Icon name="download" size={20} />
    </button>
  );
}
