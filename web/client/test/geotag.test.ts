// No photo or recording keeps its location, or else it is refused. The files are those of the Go SDK's tests.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { baselineJpeg } from "../../test/samples.js";
import { removeLocation } from "../src/geotag/index.js";
import { cleanThumbnail, prepareFile } from "../src/picture.js";

// A file is a string here, with one character for each byte.
const fixture = (name: string, of = "geotag") => readFileSync(new URL(`../../../client/internal/${of}/testdata/${name}`, import.meta.url), "latin1");
const blob = (file: string, type = "") => new Blob([Buffer.from(file, "latin1")], { type });
const place = /Berlin|52\.5/;
const photo = fixture("progressive.jpg", "picture");

async function cleaned(original: string): Promise<string> {
  const { file, state } = await removeLocation(blob(original));
  const text = Buffer.from(await file.arrayBuffer()).toString("latin1");
  assert.equal(state, "clean");
  assert.equal(place.exec(text)?.[0], undefined);
  return text;
}

test("an image keeps its pixels, and loses its tags and a motion photo's video", async () => {
  const pixels = { "progressive.jpg": "\xff\xda", "cmyk.jpg": "\xff\xda", "animated.png": "fdAT", "alpha.webp": "ALPH", "animated.webp": "ANMF" };
  for (const [name, start] of Object.entries(pixels)) {
    const original = fixture(name, "picture");
    const at = original.indexOf(start);
    assert.match(original, place);
    assert.ok((await cleaned(original + fixture("xyz.mov"))).includes(original.slice(at, at + 30)), name);
    assert.equal(Boolean((await removeLocation(blob(original))).animated), name.startsWith("animated"));
  }

  const gif = (comment: string) => `GIF89a\x01\0\x01\0\x80\0\0rgbRGB${comment},\0\0\0\0\x01\0\x01\0\0\x02\x02D\x01\0;`;
  assert.equal(await cleaned(gif("!\xfe\x06Berlin\0")), gif(""));
});

test("a photo keeps its orientation, also where a tag follows the pixels", async () => {
  const exif = "Exif\0\0II*\0\x08\0\0\0\x01\0\x12\x01\x03\0\x01\0\0\0\x06\0\0\0\0\0\0\0Berlin";
  const tagged = `\xff\xd8\xff\xe1\0${String.fromCharCode(exif.length + 2)}${exif}${photo.slice(2, -2)}\xff\xfe\0\x08Berlin\xff\xd9`;
  assert.ok((await cleaned(tagged)).includes("\x01\x12\0\x03\0\0\0\x01\0\x06"));
});

test("a photo without an end marker loses its trailer, as Samsung's panoramas need", async () => {
  for (const original of [fixture("cmyk.jpg", "picture"), baselineJpeg(), baselineJpeg({ restartInterval: 4 })]) {
    const whole = await cleaned(original);
    for (const rest of ["", "\xff", "\xff\xd0", "\xff\x19", "\xff\xc4\0\x08Berlin", "\xff\xd8\xff\xd9", fixture("xyz.mov")]) {
      assert.equal(await cleaned(`${original.slice(0, -2)}Berlin${rest}`), whole);
    }
  }
});

test("a photo that is cut short keeps the pixels that it has", async () => {
  const whole = await cleaned(baselineJpeg());
  assert.equal(await cleaned(baselineJpeg().slice(0, -7)), `${whole.slice(0, -7)}\xff\xd9`);
});

test("a format that can be cleaned is refused if it is damaged", async () => {
  const unended = `${photo.slice(0, -2)}Berlin`;
  const strayMarker = `${baselineJpeg().slice(0, -20)}\0\xff\x19${baselineJpeg().slice(-17)}`;
  for (const file of [photo.slice(0, 600), unended, strayMarker, fixture("animated.png", "picture").slice(0, -20)]) {
    await assert.rejects(prepareFile(blob(file)), { code: "bad_image" });
    await assert.rejects(prepareFile(blob(file), "video"), { code: "may_hold_location" });
  }
  for (const file of [fixture("photo.heic").slice(0, 600), fixture("xyz.mov").slice(0, 60)]) await assert.rejects(prepareFile(blob(file)), { code: "may_hold_location" });
});

test("a file of boxes loses its items, tags, routes and trailers, and keeps its frames", async () => {
  const route = fixture("route.mp4");
  const subtitles = route.replace("\0\0\0\0meta", "\0\0\0\0sbtl");
  const vendorBox = fixture("xyz.mov").replace("udta", "gps ");
  const frames = (file: string) => ["\0\0\x01\xb6", "\x28\x01\xaf", "\x12\0\x0a"].map((start) => file.split(start).length);
  const files = ["photo.heic", "photo.avif", "xyz.mov", "keys.mp4", "fragments.mp4"].map((name) => fixture(name));
  for (const original of [...files, route, subtitles, vendorBox]) {
    assert.match(original, place);
    for (const trailer of ["", "\0\0\0\x0empvdBerlin", "no box at all: Berlin"]) assert.deepEqual(frames(await cleaned(original + trailer)), frames(original));
  }
});

test("data that no track refers to goes, however long it is, and every sample stays", async () => {
  for (const name of ["xyz.mov", "memo.m4a", "sound-fragments.mp4", "pcm.mov", "ima4.mov"]) {
    const unused = "Berlin".repeat(name === "xyz.mov" ? 1 << 20 : 1);
    const bytes = Buffer.from(fixture(name), "latin1");
    const last = bytes.lastIndexOf("mdat") - 4;
    const end = last + bytes.readUInt32BE(last);
    bytes.writeUInt32BE(end - last + unused.length, last);
    const result = await cleaned(bytes.toString("latin1", 0, end) + unused + bytes.toString("latin1", end));
    assert.ok(result.includes(bytes.toString("latin1", bytes.indexOf("mdat"), end)), name);
  }
});

test("what cannot be cleaned is refused, and other files are not", async () => {
  const refused = (file: string, type?: string) => assert.rejects(prepareFile(blob(file, type)), { code: "may_hold_location" });
  for (const name of ["camera.avi", "camera.mts", "memo.mp3", "memo.opus", "photo.tiff", "place.webm"]) await refused(fixture(name));
  await refused(fixture("plain.webm").replace("\x86\x85V_VP9", "\x86\x8bS_TEXT/UTF8"));
  for (const type of ["video/x-new", "image/x-new"]) await refused("a format of the future", type);
  assert.equal((await prepareFile(blob("<svg/>", "image/svg+xml"))).type, "document");

  const song = "ID3\x03\0\0\0\0\x01\0TIT2\0\0\0\x30\0\0\0On location\0";
  for (const file of ["", "The wide streets of Berlin", "G".repeat(1000), song, fixture("plain.webm"), fixture("plain.opus")]) await assert.doesNotReject(prepareFile(blob(file)));
});

test("a photo is cleaned under any type, and as a thumbnail", async () => {
  for (const type of [undefined, "image", "video", "audio"] as const) assert.doesNotMatch(await (await prepareFile(blob(photo), type)).file.text(), place);
  assert.deepEqual(await cleanThumbnail(Buffer.from(photo, "latin1")), new Uint8Array(Buffer.from(await cleaned(photo), "latin1")));
});

test("a damaged byte makes no cleaner throw", async () => {
  for (const file of [fixture("route.mp4"), fixture("photo.heic"), fixture("fragments.mp4"), photo, fixture("animated.png", "picture")]) {
    for (let at = 0; at < Math.min(file.length, 1500); at += 19) await assert.doesNotReject(removeLocation(blob(`${file.slice(0, at)}\xff${file.slice(at + 1)}`)));
  }
});
