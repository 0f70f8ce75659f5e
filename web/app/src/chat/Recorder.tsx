import { useEffect, useRef, useState } from "preact/hooks";
import { takeReply } from "../state/drafts";
import { sendFile } from "../state/sending";
import { formatDuration } from "../text/format";
import { t } from "../text/language";
import { Icon, IconButton } from "../ui/Icon";
import { attempt, toast } from "../ui/toast";

/** At the bit rate below, this stays well within the server's default limit for audio. */
const maxMs = 30 * 60_000;
const audioBitsPerSecond = 32_000;

interface Recording {
  elapsed: () => number;
  /** Releases the microphone. */
  stop: () => Promise<Blob>;
}

async function startRecording(): Promise<Recording> {
  const stream = await navigator.mediaDevices.getUserMedia({ audio: true });
  const recorder = new MediaRecorder(stream, { audioBitsPerSecond });
  const started = performance.now();
  let ended: number | undefined;
  const recorded = new Promise<Blob>((resolve) => {
    recorder.ondataavailable = ({ data }) => resolve(data.slice(0, data.size, data.type.split(";")[0]));
  });
  recorder.start();
  return {
    elapsed: () => Math.round((ended ?? performance.now()) - started),
    stop() {
      ended ??= performance.now();
      if (recorder.state !== "inactive") recorder.stop();
      for (const track of stream.getTracks()) track.stop();
      return recorded;
    },
  };
}

export function Recorder({ chat, onDone }: { chat: string; onDone: () => void }) {
  const recording = useRef<Recording | undefined>(undefined);
  const sendButton = useRef<HTMLButtonElement>(null);
  const [elapsed, setElapsed] = useState(0);
  useEffect(() => {
    sendButton.current?.focus();
    const starting = startRecording().then(
      (started) => (recording.current = started),
      () => {
        toast(isSecureContext ? t("The microphone is not available. Allow this site to use it, and try again.") : t("Voice messages need an https address."), true);
        onDone();
      },
    );
    const timer = setInterval(() => {
      const now = recording.current?.elapsed() ?? 0;
      if (now >= maxMs) void recording.current?.stop();
      setElapsed(now);
    }, 200);
    return () => {
      clearInterval(timer);
      void starting.then(() => recording.current?.stop());
    };
  }, []);

  const finish = async () => {
    const { current } = recording;
    if (!current) return;
    onDone();
    const file = await current.stop();
    if (file.size === 0) throw new Error(t("nothing was recorded"));
    const name = `voice.${file.type.includes("mp4") ? "m4a" : file.type.includes("ogg") ? "ogg" : "webm"}`;
    await sendFile(chat, { type: "audio", file, name, durationMs: current.elapsed() }, takeReply(chat));
  };
  return (
    <div class="composer-row recorder" onKeyDown={(event) => event.key === "Escape" && onDone()}>
      <IconButton icon="trash" label={t("Discard the recording")} onClick={onDone} />
      <span class="recording" role="timer" aria-label={t("Recording")}>
        {formatDuration(elapsed)}
      </span>
      <button ref={sendButton} type="button" class="icon-button primary" aria-label={t("Send the voice message")} onClick={() => attempt(finish())}>
        <Icon name="send" />
      </button>
    </div>
  );
}
