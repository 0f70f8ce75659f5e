// Tests how the SDK treats location data in files, from a table of cases. The Go SDK runs the same table, and must
// treat each file in the same way. The table's header explains the format.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { RookeryError, type MediaType } from "../src/index.js";
import { prepareFile } from "../src/picture.js";

// A file is a string here, with one character for each byte.
const read = (path: string) => readFileSync(new URL(`../../../${path}`, import.meta.url), "latin1");
const unquote = (word: string) => word.slice(1, -1).replace(/\\x(..)/g, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)));
const place = /Berlin|52\.5/;

interface TableFile {
  data: string;
  contentType: string;
  kind?: MediaType;
  keeps: string[];
}

function buildFile(words: string[]): TableFile {
  const file: TableFile = { data: "", contentType: "application/octet-stream", keeps: [] };
  const next = () => words.shift() ?? assert.fail("a word is missing");
  const text = () => unquote(next());
  const repeated = (times = Number(next())) => text().repeat(times);
  const splice = (at: number, length: number, added: string) => (file.data = file.data.slice(0, at) + added + file.data.slice(at + length));
  let samplesEnd = 0;

  const actions: Record<string, (() => unknown) | undefined> = {
    utf16: () => (file.data += Buffer.from(text(), "utf16le").toString("latin1")),
    repeat: () => (file.data += repeated()),
    replace() {
      const old = text();
      assert.ok(file.data.includes(old));
      splice(file.data.lastIndexOf(old), old.length, text());
    },
    cut: () => (file.data = file.data.slice(0, Number(next()))),
    unused() {
      const [unused, box] = [repeated(), file.data.lastIndexOf("mdat") - 4];
      const size = Buffer.from(file.data.slice(box, box + 4), "latin1");
      samplesEnd = box + size.readUInt32BE();
      size.writeUInt32BE(samplesEnd - box + unused.length);
      splice(box, 4, size.toString("latin1"));
      splice(samplesEnd, 0, unused);
    },
    type: () => (file.contentType = next()),
    as: () => (file.kind = next() as MediaType),
    keeps: () => file.keeps.push(text()),
    "keeps-samples": () => file.keeps.push(file.data.slice(file.data.indexOf("mdat"), samplesEnd)),
  };
  while (words.length > 0) {
    const word = next();
    if (actions[word]) actions[word]();
    else file.data += word.startsWith('"') ? unquote(word) : read(`client/internal/${word.replace("/", "/testdata/")}`);
  }
  return file;
}

async function outcomeOf({ data, contentType, kind, keeps }: TableFile): Promise<string> {
  let sent: string;
  try {
    const { file } = await prepareFile(new Blob([Buffer.from(data, "latin1")], { type: contentType }), kind);
    sent = Buffer.from(await file.arrayBuffer()).toString("latin1");
  } catch (e) {
    if (e instanceof RookeryError) return e.code;
    throw e;
  }

  for (const part of keeps) {
    assert.ok(data.includes(part));
    assert.equal(sent.split(part).length, data.split(part).length);
  }
  if (sent === data) return "unchanged";
  return place.test(data) && !place.test(sent) ? "cleaned" : "changed, but not cleaned";
}

for (const [i, line] of read("sdk/conformance/locations.txt").split("\n").entries()) {
  if (line === "" || line.startsWith("#")) continue;
  const [wanted, ...words] = line.match(/"[^"]*"|\S+/g) ?? [];
  test(`line ${i + 1}: ${line}`, async () => {
    assert.match(await outcomeOf(buildFile(words)), new RegExp(wanted === "refused" ? "^(bad_image|may_hold_location)$" : `^${wanted}$`));
  });
}
