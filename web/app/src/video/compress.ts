// Encodes a video again with WebCodecs. The library is large, so only fit.ts loads this file, on demand.
import {
  BlobSource, BufferTarget, Conversion, getFirstEncodableAudioCodec, getFirstEncodableVideoCodec, Input, MATROSKA, MP4, Mp4OutputFormat, Output, QTFF, Quality, WEBM,
  type ConversionAudioOptions, type InputAudioTrack, type VideoSample,
} from "mediabunny";
import { canReadCanvas } from "../../../client/src/internal";
import { pictureFor, totalRate } from "./budget";

export type Obstacle = "too long" | "unsupported";

/** A frame is dropped if the one before it can stand for both within this time. That turns 60 frames a second into 30. */
const longestMergedSeconds = 0.041;
const mostPasses = 3;
const soundRate = 64_000;
/** AAC is copied, not encoded again, if it takes no more than this share of the file. */
const copiedSoundShare = 0.4;

const open = (file: Blob) => new Input({ source: new BlobSource(file), formats: [MP4, QTFF, WEBM, MATROSKA] });

async function planSound(track: InputAudioTrack | null, total: number): Promise<{ rate: number; options?: ConversionAudioOptions }> {
  if (!track) return { rate: 0 };
  const copied = { rate: (await track.computePacketStats()).averageBitrate };
  if ((await track.getCodec()) === "aac" && copied.rate <= total * copiedSoundShare) return copied;

  const options = { numberOfChannels: Math.min(2, await track.getNumberOfChannels()), sampleRate: 48_000, quality: new Quality({ bitrate: soundRate }) };
  const codec = (await track.canDecode()) && (await getFirstEncodableAudioCodec(["aac", "opus"], options));
  return codec ? { rate: soundRate, options: { ...options, codec } } : copied;
}

/** A track in an unknown format does not count: iPhones add one that repeats the sound as spatial audio. */
async function hasSeveralSounds(input: Input): Promise<boolean> {
  const codecs = await Promise.all((await input.getAudioTracks()).map((track) => track.getCodec()));
  return codecs.filter(Boolean).length > 1;
}

/** Keeps each frame's own time. A screen recording has frames only where something moves, so no single rate suits it. */
function thinFrames(): (frame: VideoSample) => VideoSample | null {
  let keptAt = -Infinity;
  return (frame) => {
    if (frame.timestamp + frame.duration - keptAt <= longestMergedSeconds) return null;
    keptAt = frame.timestamp;
    return frame;
  };
}

/** Prefers H.264 and AAC, which every phone plays. */
async function plan(input: Input, bytes: number, target: BufferTarget): Promise<Conversion | Obstacle> {
  const track = await input.getPrimaryVideoTrack();
  if (!track || !canReadCanvas()) return "unsupported"; // frames are scaled on a canvas
  if (await hasSeveralSounds(input)) return "unsupported";

  const seconds = await input.computeDuration();
  if (seconds <= 0) return "unsupported"; // the end of the file is missing

  const total = totalRate(bytes, seconds);
  const soundTrack = await input.getPrimaryAudioTrack();
  const sound = await planSound(soundTrack, total);
  const picture = pictureFor({ width: await track.getDisplayWidth(), height: await track.getDisplayHeight() }, total - sound.rate);
  if (!picture) return "too long";

  const { width, height, bitrate } = picture;
  const encoding = { width, height, quality: new Quality({ bitrate }) };
  const codec = await getFirstEncodableVideoCodec(["avc", "vp9"], encoding);
  if (!codec) return "unsupported";

  const conversion = await Conversion.init({
    input,
    output: new Output({ format: new Mp4OutputFormat({ fastStart: "in-memory" }), target }),
    tracks: "primary",
    video: { ...encoding, codec, fit: "fill", process: thinFrames() },
    audio: sound.options,
    tags: {}, // by default they are copied, with the location
    showWarnings: false,
  });
  const losesTrack = conversion.discardedTracks.some((lost) => lost.track === track || lost.track === soundTrack);
  return conversion.isValid && !losesTrack ? conversion : "unsupported";
}

/** Finds out, without compressing, what keeps a video from fitting into `limit` bytes. */
export async function findObstacle(file: Blob, limit: number): Promise<Obstacle | undefined> {
  const input = open(file);
  try {
    const planned = await plan(input, limit, new BufferTarget());
    return typeof planned === "string" ? planned : undefined;
  } finally {
    input.dispose();
  }
}

/** Returns an MP4 file of at most `limit` bytes. If the encoder exceeds its rate, it starts again with a lower one. */
export async function compress(file: Blob, limit: number, signal: AbortSignal, onProgress: (done: number) => void): Promise<Blob | Obstacle> {
  const input = open(file);
  try {
    for (let pass = 0, budget = limit; pass < mostPasses; pass++) {
      const target = new BufferTarget();
      const conversion = await plan(input, budget, target);
      if (typeof conversion === "string") return conversion;

      signal.throwIfAborted();
      const cancel = () => void conversion.cancel();
      signal.addEventListener("abort", cancel);
      conversion.onProgress = (done) => onProgress(Math.floor(done * 100) / 100);
      await conversion.execute().finally(() => signal.removeEventListener("abort", cancel));

      if (!target.buffer) return "unsupported";
      if (target.buffer.byteLength <= limit) return new Blob([target.buffer], { type: "video/mp4" });
      budget *= (0.85 * limit) / target.buffer.byteLength;
    }
    return "too long";
  } finally {
    input.dispose();
  }
}
