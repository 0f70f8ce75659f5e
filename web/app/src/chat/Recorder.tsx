import { useEffect, useRef, useState } from "preact/hooks";
import { endRecording, type Recording } from "../state/recordings";
import { formatDuration } from "../text/format";
import { t } from "../text/language";
import { onFirstClick } from "../ui/clicks";
import { askToDiscard } from "../ui/Dialog";
import { Icon, IconButton } from "../ui/Icon";
import { attempt } from "../ui/toast";
import { sendRecording } from "./record";

function Elapsed({ recording }: { recording: Recording }) {
  const [, setNow] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 200);
    return () => clearInterval(timer);
  }, []);
  if (!recording.take) return <span class="recording starting" role="status">{t("Waiting for the microphone…")}</span>;
  return (
    <span class="recording" role="timer" aria-label={t("Recording")}>
      {formatDuration(recording.take.elapsed())}
    </span>
  );
}

export function Recorder({ recording }: { recording: Recording }) {
  const sendButton = useRef<HTMLButtonElement>(null);
  useEffect(() => sendButton.current?.focus(), []);
  const discard = () => endRecording(recording);
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key !== "Escape") return;
    event.preventDefault(); // or this key would close the question too
    askToDiscard(discard);
  };
  return (
    <div class="composer-row recorder" onKeyDown={onKeyDown}>
      <IconButton icon="trash" label={t("Discard the recording")} onClick={discard} />
      <Elapsed recording={recording} />
      <button ref={sendButton} type="button" class="icon-button primary" aria-label={t("Send the voice message")} onClick={onFirstClick(() => attempt(sendRecording(recording)))}>
        <Icon name="send" />
      </button>
    </div>
  );
}
