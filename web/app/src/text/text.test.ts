import assert from "node:assert/strict";
import { test } from "node:test";
import { findMentions } from "../../../client/src/internal";
import { parseCoordinates } from "./coordinates";
import { describeError } from "./errors";
import { previewSize, safeBlob } from "./files";
import { formatDuration, formatPeriod, formatSize, initials, isOnlyEmoji, opening } from "./format";
import { findLinks, linksInMessage } from "./links";
import { nameMentions } from "./mentions";
import { findPhones } from "./phones";
import { excerpt, matches, searchWords } from "./search";

await test("links end where the sentence goes on, and only web addresses become links", () => {
  const cases: [string, string[]][] = [
    ["see https://example.org/a?b=1#c.", ["https://example.org/a?b=1#c"]],
    ["(www.example.org/x), HTTP://EXAMPLE.COM!", ["https://www.example.org/x", "http://example.com/"]],
    ["(https://example.org/Rook_(bird))", ["https://example.org/Rook_(bird)"]],
    ['<a href="https://example.org">', ["https://example.org/"]],
    ["见https://example.org。好", ["https://example.org/"]],
    ["https://example.org/\u202egpj.exe", ["https://example.org/"]],
    ["https://ex\u0430mple.org", ["https://xn--exmple-4nf.org/"]],
    ["javascript:alert(1) data:text/html,x file:///etc/passwd", []],
    ["https://bank.example@evil.example/", []],
    ["http:// https://... www. awww.nice", []],
    ["", []],
  ];
  for (const [text, links] of cases) {
    const spans = findLinks(text);
    assert.deepEqual(spans.flatMap((span) => span.href ?? []), links, text);
    assert.equal(spans.map((span) => span.text).join(""), text);
  }
});

await test("e-mail addresses, bare domains and phone numbers become links, but no mention, date or amount", () => {
  const cases: [string, string[]][] = [
    ["(Ann.Lee+x@example.org), mailto:b@example.org.", ["mailto:Ann.Lee%2Bx@example.org", "mailto:b@example.org"]],
    ["a?bcc=eve&x@example.org", ["mailto:a%3Fbcc%3Deve%26x@example.org"]],
    ["example.org, example.app/a?b=1! 见example.com。", ["https://example.org/", "https://example.app/a?b=1", "https://example.com/"]],
    ["example.org/\u202egpj.exe", ["https://example.org/"]],
    ["https://bank.com@evil.com/ ftp://example.org //example.org report.pdf v1.2.3 e.g.", []],
    ["@ann.de @b.c@d.org @+4930901820", []],
    ["030 9018200, +1 (213) 373-4253 or ٠٣٠ ٩٠١٨٢٠٠.", ["tel:0309018200", "tel:+12133734253", "tel:0309018200"]],
    ["example.org/0309018200 0309018200@example.org", ["https://example.org/0309018200", "mailto:0309018200@example.org"]],
    ["12.03.2027, 2027-03-12 10:30, 1.250.000 €, 4711, 192.168.178.1", []],
    ["02.01.2027 10:30, 10.30 2.1.2027, 02.01.2027 - 05.01.2027, 02.01.-05.01.2027, 02.01.27 - 05.01.27, 02-01-2027 10 Uhr", []],
    ["030 9018200 02.01.2027, 06.12.10.20.27, 030/12-10-27", ["tel:0309018200", "tel:0612102027", "tel:030121027"]],
  ];
  for (const [text, links] of cases) {
    const spans = findLinks(text, (rest) => findPhones(rest, "DE"));
    assert.deepEqual(spans.flatMap((span) => span.href ?? []), links, text);
    assert.equal(spans.map((span) => span.text).join(""), text);
  }
});

await test("file names, run-on sentences and code are no links, and a domain may have a port", () => {
  const cases: [string, string[]][] = [
    ["I am home.It was late. Ok.So what? Bin da.Es regnet", []],
    ["README.md, main.py, src/lib.rs, INSTALL.SH, libc.so, test.unit.py, main.py:12, README.md#usage, net.py", []],
    ["amazon.it, Amazon.de, EXAMPLE.COM, abc.com.py", ["https://amazon.it/", "https://amazon.de/", "https://example.com/", "https://abc.com.py/"]],
    ["docs.rs/serde www.point.md https://bun.sh Example.Com/a", ["https://docs.rs/serde", "https://www.point.md/", "https://bun.sh/", "https://example.com/a"]],
    ["example.com:8080/x, (example.org:8443) example.net/a.js:12", ["https://example.com:8080/x", "https://example.org:8443/", "https://example.net/a.js:12"]],
    ["example.com:99999 example.com:8080@evil.com/x", []],
    ["`example.com` `curl https://example.org a@example.org` example.net", ["https://example.net/"]],
  ];
  for (const [text, links] of cases) {
    const spans = findLinks(text);
    assert.deepEqual(spans.flatMap((span) => span.href ?? []), links, text);
    assert.equal(spans.map((span) => span.text).join(""), text);
  }
  const message = "*see `example.com` or example.net*\n```\nhttps://example.org\n```";
  assert.deepEqual(linksInMessage(message).map(({ text }) => text), ["example.net"]);
});

await test("search ignores case, accents and the order of words", () => {
  assert.ok(matches("Meet at the Café Müller", searchWords(" MULLER  cafe ")));
  assert.ok(!matches("Meet at the Café", searchWords("cafe muller")));
  assert.deepEqual(excerpt("👍 ﬁne Cafe\u0301s", "cafe"), ["👍 ﬁne ", "Cafe\u0301", "s"]);
  assert.deepEqual(excerpt(`${"x".repeat(100)}end`, "end"), [`…${"x".repeat(24)}`, "end", ""]);
});

await test("search finds phrases in quotes, and either kana", () => {
  const text = 'My Red\n bicycle has a 5" bell, ラーメン';
  for (const query of ['"red bicycle"', "“red bicycle” bell", "„red bicycle“", "« red bicycle »", '"red bicy', '5" my', "らーめん"]) assert.ok(matches(text, searchWords(query)), query);
  for (const query of ['"bicycle red"', '"red bicycle" car']) assert.ok(!matches(text, searchWords(query)), query);
  assert.deepEqual(searchWords("‘jo’s red bicycle’ it's 'a b' 'tis"), ["jo's red bicycle", "it's", "a b", "'tis"]);
  assert.deepEqual(excerpt("a red\nbicycle", "red bicycle"), ["a ", "red\nbicycle", ""]);
});

await test("search finds what the server finds, so a message is still found once it is fetched", () => {
  const pairs = { strasse: "Straße", isik: "ışık", lodz: "Łódź", "it's": "it’s", οδος: "οδοστρωτήρας", שלום: "שָׁלוֹם", كتب: "كَتَـبَ", bicycle: "bi\u00adcycle" };
  for (const [query, text] of Object.entries(pairs)) assert.ok(matches(text, searchWords(query)), query);
});

await test("no file gets a type that a browser runs as a page", () => {
  const typeOf = (type: string) => safeBlob(new Blob(["x"], { type: "text/html" }), type).type;
  for (const type of ["text/html", "image/svg+xml", "application/pdf", "video/x+xml", "audio/ogg,text/html", ""]) {
    assert.equal(typeOf(type), "application/octet-stream", type);
  }
  assert.equal(typeOf("Audio/WebM; codecs=opus"), "audio/webm");
});

await test("a picture of any shape gets a usable box", () => {
  assert.deepEqual(previewSize(2000, 1000), { width: 330, height: 165 });
  assert.deepEqual(previewSize(1, 65_536), { width: 160, height: 360 });
  assert.deepEqual(previewSize(), { width: 300, height: 225 });
});

await test("coordinates are read as maps copy them", () => {
  assert.deepEqual(parseCoordinates(" 52.5163,13.3777 "), { latitude: 52.5163, longitude: 13.3777 });
  assert.deepEqual(parseCoordinates("33.86° S, 70.5° W"), { latitude: -33.86, longitude: -70.5 });
  assert.deepEqual(parseCoordinates("−1.5 2"), { latitude: -1.5, longitude: 2 });
  for (const bad of ["91, 0", "0, 181", "52.5", "Berlin"]) assert.equal(parseCoordinates(bad), undefined, bad);
});

await test("figures, initials and emoji are formatted for people", () => {
  assert.deepEqual([7300, 59_600, 3_723_000].map(formatDuration), ["0:07", "1:00", "1:02:03"]);
  assert.deepEqual([90, 3600, 604_800].map(formatPeriod), ["90 seconds", "1 hour", "7 days"]);
  assert.deepEqual([0, 48_213, 999_999].map(formatSize), ["0 B", "48 kB", "1.0 MB"]);
  assert.deepEqual(["ann", "Ann van Dijk", "🦊", "+4915"].map(initials), ["A", "AD", "🦊", "4"]);
  assert.deepEqual(["👍🏽", "🇩🇪❤️", "👨‍👩‍👧", "1", "ok 👍", "👍👍👍👍"].map(isOnlyEmoji), [true, true, true, false, false, false]);
});

await test("a long text is cut by lines or characters, but not inside a link or an emoji", () => {
  const filler = "x".repeat(1479);
  assert.equal(opening("short\ntext"), "short\ntext");
  assert.equal(opening("a\n".repeat(100)).split("\n").length, 25);
  assert.equal(opening(`${filler} https://example.org.example.net`), `${filler} `);
  for (const link of ["someone@example.co.uk.org", "my-long-example.co.uk.org", "+49 (0) 30 90 18 20 - 123"]) assert.equal(opening(`${filler} ${link}`), `${filler} `);
  assert.equal(opening(filler + "👍".repeat(20)), filler + "👍".repeat(10));
});

await test("an error is explained by its reason or its code, unless the app has worded it", () => {
  assert.match(describeError({ code: "rate_limited", reason: "media_quota" }), /today's limit/);
  assert.match(describeError({ code: "network", message: "fetch failed" }), /cannot be reached/);
  assert.equal(describeError(new Error("the file is gone")), "The file is gone.");
  const message = "the file has 3146496 bytes once it is encrypted: Upload-Length: a file of type document may have at most 2097152 bytes";
  assert.equal(describeError({ code: "payload_too_large", message }), "The file is too large. The limit is 2.1 MB.");
  assert.match(describeError(undefined), /went wrong/);
});

await test("addresses and the end of a sentence are no part of a mention", () => {
  assert.deepEqual(findMentions("@ann, (@b.c@d.org) ask @ann or @+49. Not me@mail.org, https://x.org/@eve, @g_1 or @"), ["ann", "b.c@d.org", "+49"]);
});

await test("a mention shows a name, and keeps its @ in front among Arabic words", () => {
  const named = (text: string) => nameMentions(text, ["ben1"], () => "Ben");
  assert.equal(named("hi @Ben1, not @eve"), "hi @Ben, not @eve");
  assert.equal(named("مرحبا @ben1 كيف"), "مرحبا \u2068@Ben\u2069 كيف");
  assert.ok(matches(named("مرحبا @ben1 كيف"), searchWords('"@ben كيف"')));
});
