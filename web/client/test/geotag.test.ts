// This SDK cleans an image without decoding it, unlike the Go SDK. locations.test.ts has the rules that both share.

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

test("a photo is refused if its pixels cannot be told from a trailer", async () => {
  const unended = `${photo.slice(0, -2)}Berlin`;
  const strayMarker = `${baselineJpeg().slice(0, -20)}\0\xff\x19${baselineJpeg().slice(-17)}`;
  for (const file of [unended, strayMarker]) await assert.rejects(prepareFile(blob(file)), { code: "bad_image" });
});

test("a drawing is sent as a document", async () => {
  assert.equal((await prepareFile(blob("<svg/>", "image/svg+xml"))).type, "document");
});

test("a thumbnail is cleaned", async () => {
  assert.deepEqual(await cleanThumbnail(Buffer.from(photo, "latin1")), new Uint8Array(Buffer.from(await cleaned(photo), "latin1")));
});

test("a damaged byte makes no cleaner throw", async () => {
  for (const file of [fixture("route.mp4"), fixture("photo.heic"), fixture("fragments.mp4"), photo, fixture("animated.png", "picture")]) {
    for (let at = 0; at < Math.min(file.length, 1500); at += 19) await assert.doesNotReject(removeLocation(blob(`${file.slice(0, at)}\xff${file.slice(at + 1)}`)));
  }
});
