import { signal } from "@preact/signals";
import { serverTime } from "../history/clock";
import { isolate, locale, plural, t } from "./language";

const dayMs = 86_400_000;
const clock = new Intl.DateTimeFormat(locale, { timeStyle: "short" });
const relative = new Intl.RelativeTimeFormat(locale, { numeric: "auto" });
const weekday = new Intl.DateTimeFormat(locale, { weekday: "long" });
const shortDate = new Intl.DateTimeFormat(locale, { dateStyle: "short" });
const longDate = new Intl.DateTimeFormat(locale, { dateStyle: "long" });

export function startOfDay(time: number): number {
  return new Date(time).setHours(0, 0, 0, 0);
}

/** It is polled, because a timer for midnight would be late after the device has slept or changed its time zone. */
const dayPollMs = 5000;
let dayPoll: ReturnType<typeof setInterval> | undefined;
const today = signal(startOfDay(serverTime()), {
  watched() {
    dayPoll = setInterval(() => (this.value = startOfDay(serverTime())), dayPollMs);
  },
  unwatched: () => clearInterval(dayPoll),
});

/** A view that calls this renders again at midnight. */
export function daysAgo(time: number): number {
  void today.value;
  return Math.round((startOfDay(serverTime()) - startOfDay(time)) / dayMs);
}

export function formatTime(time: number): string {
  return clock.format(time);
}

/** "Today", "Yesterday", a day of the last week, or the date. */
export function formatDay(time: number, date = longDate): string {
  const days = daysAgo(time);
  if (days === 0 || days === 1) return relative.format(-days, "day").replace(/^./, (first) => first.toUpperCase());
  return (days > 1 && days < 7 ? weekday : date).format(time);
}

/** The time of day for today, and otherwise the day. */
export function formatWhen(time: number): string {
  return daysAgo(time) === 0 ? formatTime(time) : formatDay(time, shortDate);
}

/** Milliseconds as "1:07" or "1:02:03". */
export function formatDuration(ms: number): string {
  const seconds = Math.round(ms / 1000);
  const [h, m, s] = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60, seconds % 60];
  const two = (n: number) => String(n).padStart(2, "0");
  return h > 0 ? `${h}:${two(m)}:${two(s)}` : `${m}:${two(s)}`;
}

export function formatMoment(time: number): string {
  return t("{day}, {time}", { day: formatDay(time), time: formatTime(time) });
}

/** An amount in one of the units of Intl.NumberFormat, such as "8 hours". */
export function formatUnit(amount: number, unit: string, unitDisplay: "long" | "short" = "long", decimals = 0): string {
  return amount.toLocaleString(locale, { style: "unit", unit, unitDisplay, minimumFractionDigits: decimals, maximumFractionDigits: decimals });
}

/** "Ann, Bo, and Cy". A short list has no "and", if the language allows that. */
export function formatList(items: string[], length: "long" | "short" = "long"): string {
  return new Intl.ListFormat(locale, { style: length === "long" ? "long" : "narrow" }).format(items.map(isolate));
}

export function countMembers(count: number, channel: boolean): string {
  return channel ? plural(count, "{count} subscriber", "{count} subscribers") : plural(count, "{count} member", "{count} members");
}

/** Seconds in the largest unit that divides them, such as "7 days". */
export function formatPeriod(seconds: number): string {
  const units = [[86_400, "day"], [3600, "hour"], [60, "minute"]] as const;
  const [size, unit] = units.find(([size]) => seconds % size === 0) ?? [1, "second"];
  return formatUnit(seconds / size, unit);
}

export function formatSize(bytes: number): string {
  if (bytes < 1000) return t("{bytes} B", { bytes });
  return bytes < 999_500 ? formatUnit(bytes / 1e3, "kilobyte", "short") : formatUnit(bytes / 1e6, "megabyte", "short", 1);
}

/** The first letters of the first and the last word. */
export function initials(name: string): string {
  const words = name.match(/[\p{L}\p{N}][\p{L}\p{N}\p{M}']*/gu) ?? [name];
  const first = (word = "") => Array.from(word)[0] ?? "";
  const last = words.length > 1 ? first(words.at(-1)) : "";
  const gap = /\p{sc=Arabic}/u.test(last) ? "\u200c" : ""; // or the letters would join into a word
  return (first(words[0]) + gap + last).toUpperCase();
}

/** One of the eight colors in the style sheet, always the same for an id. */
export function colorOf(id: string): number {
  return Array.from(id).reduce((hash, character) => (hash * 31 + character.charCodeAt(0)) % 65_521, 7) % 8;
}

/** Whether a text's first letter is of a script that runs from right to left. */
export function isRightToLeft(text: string): boolean {
  return /^\P{L}*(?=\p{L})[\u0590-\u08ff]/u.test(text);
}

/** Whether a text is one to three emoji, which are shown large. */
export function isOnlyEmoji(text: string): boolean {
  return text.length < 50 && /^(?:\p{RI}{2}|\p{Extended_Pictographic}(?:\ufe0f|\p{Emoji_Modifier}|\u200d\p{Extended_Pictographic})*){1,3}$/u.test(text);
}

/** What may be the start of a web address, of a domain or e-mail address, of a phone number, or of a surrogate pair. */
const unfinished = /(?:(?:https?:\/\/|www\.)\S*|(?<![!-~])[!-~]{1,254}\.[!-~]*|[+(\d][\d ().-]{0,30}|[\ud800-\udbff])$/i;

/** The start of a long text: up to 25 lines and 1,500 characters. It does not end inside a link, which would then lead elsewhere. */
export function opening(text: string): string {
  const limit = 1500;
  const lines = text.slice(0, limit).split("\n").slice(0, 25).join("\n");
  return lines.length === limit && text.length > limit ? lines.replace(unfinished, "") : lines;
}
