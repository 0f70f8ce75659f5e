// Makes a video fit the server's limit, or says why it cannot.
import { client, online } from "../state/session";
import { formatSize } from "../text/format";
import { t } from "../text/language";
import type { Obstacle } from "./compress";

const patienceMs = 5000;
/** A server's defaults, until this one has answered. */
const knownLimits = { video: 16_773_120, document: 104_832_000 };

export async function sizeLimit(type: "video" | "document"): Promise<number> {
  if (!online.peek()) return knownLimits[type];
  const asked = client().media.sizeLimit(type, { signal: AbortSignal.timeout(patienceMs) });
  knownLimits[type] = await asked.catch(() => knownLimits[type]);
  return knownLimits[type];
}

function explain(obstacle: Obstacle, limit: number): string {
  const size = formatSize(limit);
  return obstacle === "too long" ? t("The video is too long to fit into {size}.", { size }) : t("This browser cannot compress the video to {size}.", { size });
}

/** Tells what `fitVideo` would do. `obstacle` is a sentence for the user. */
export async function checkVideo(file: Blob): Promise<{ tooLarge: boolean; obstacle?: string }> {
  const limit = await sizeLimit("video");
  if (file.size <= limit) return { tooLarge: false };

  const finding = import("./compress").then((m) => m.findObstacle(file, limit));
  const obstacle = await finding.catch(() => "unsupported" as const);
  return { tooLarge: true, obstacle: obstacle && explain(obstacle, limit) };
}

/** Returns the file itself if it fits, and otherwise compresses it. */
export async function fitVideo(file: Blob, signal: AbortSignal, onProgress: (done: number) => void): Promise<Blob> {
  const limit = await sizeLimit("video");
  if (file.size <= limit) return file;

  const { compress } = await import("./compress");
  const result = await compress(file, limit, signal, onProgress).catch((cause: unknown) => {
    signal.throwIfAborted();
    throw new Error(t("The video could not be compressed. Try again, or send it as a document."), { cause });
  });
  if (typeof result === "string") throw new Error(explain(result, limit));
  return result;
}
