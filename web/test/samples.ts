// Builds photos and videos for the tests.

import assert from "node:assert/strict";
import { BufferSource, BufferTarget, EncodedPacketSink, EncodedVideoPacketSource, Input, Mp4OutputFormat, Output, QTFF } from "mediabunny";

const segment = (marker: string, body: string) => `\xff${marker}${String.fromCharCode(0, body.length + 2)}${body}`;

/** A grey JPEG file of 40 by 24 pixels with a location, as a string with one character for each byte. It has six units of six blocks. */
export function baselineJpeg({ restartInterval = 0 } = {}): string {
  const counts = `\x01\x01${"\0".repeat(14)}`; // the codes are 0 and 10
  // No change of brightness, one coefficient of 8 bits, which makes bytes of 0xff, and the block's end.
  const block = `0 10 ${"1".repeat(8)} 0`.replaceAll(" ", "");

  const intervals = restartInterval ? [restartInterval, 6 - restartInterval] : [6];
  const scan = intervals.map((units) => {
    const bytes = block.repeat(6 * units).match(/.{8}/g) ?? [];
    return String.fromCharCode(...bytes.map((bits) => parseInt(bits, 2))).replaceAll("\xff", "\xff\0");
  });
  return [
    "\xff\xd8",
    segment("\xe1", "Exif\0\0Berlin"),
    segment("\xdb", `\0${"\x01".repeat(64)}`),
    segment("\xc0", "\x08\0\x18\0\x28\x03\x01\x22\0\x02\x11\0\x03\x11\0"),
    segment("\xc4", `\0${counts}\0\x01\x10${counts}\0\x08`),
    segment("\xdd", String.fromCharCode(0, restartInterval)),
    segment("\xda", "\x03\x01\0\x02\0\x03\0\0\x3f\0"),
    scan.join("\xff\xd0"),
    "\xff\xd9",
  ].join("");
}

/** An MP4 file that repeats the first picture of an H.264 QuickTime file at these seconds. */
export async function videoWithFramesAt(movie: Uint8Array, times: number[]): Promise<Uint8Array> {
  const track = await new Input({ source: new BufferSource(movie), formats: [QTFF] }).getPrimaryVideoTrack();
  const picture = track && (await new EncodedPacketSink(track).getFirstPacket());
  const decoderConfig = await track?.getDecoderConfig();
  assert.ok(picture && decoderConfig);

  const target = new BufferTarget();
  const output = new Output({ format: new Mp4OutputFormat(), target });
  const source = new EncodedVideoPacketSource("avc");
  output.addVideoTrack(source);
  await output.start();
  for (const timestamp of times) await source.add(picture.clone({ timestamp, duration: 1 / 30 }), { decoderConfig });
  await output.finalize();
  assert.ok(target.buffer);
  return new Uint8Array(target.buffer);
}
