// Starts and sends voice messages. Only a conversation does that, so this is not in the first load.
import { takeReply } from "../state/drafts";
import { startTake } from "../state/microphone";
import { endRecording, recordings, stopRecording, type Recording } from "../state/recordings";
import { sendFile } from "../state/sending";
import { t } from "../text/language";
import { toast } from "../ui/toast";

export function startRecording(chat: string): void {
  // What is said to this chat must not end up in the message to another.
  recordings.value.forEach(stopRecording);
  const recording: Recording = { chat };
  recording.started = startTake().then(
    (take) => (recording.take = take),
    () => {
      toast(isSecureContext ? t("The microphone is not available. Allow this site to use it, and try again.") : t("Voice messages need an https address."), true);
      endRecording(recording);
    },
  );
  recordings.value = [...recordings.value, recording];
}

export async function sendRecording(recording: Recording): Promise<void> {
  const { chat, take } = recording;
  endRecording(recording);
  const file = await take?.stop();
  if (!take || !file?.size) throw new Error(t("nothing was recorded"));
  const name = `voice.${file.type.includes("mp4") ? "m4a" : file.type.includes("ogg") ? "ogg" : "webm"}`;
  await sendFile(chat, { type: "audio", file, name, durationMs: take.elapsed() }, takeReply(chat));
}
