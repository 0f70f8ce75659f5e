// The drafts that others stream while they write. They are never stored.
import { keyedSignals } from "./keyed";
import { client } from "./session";

/** A draft ends by itself, because its sender may have stopped. */
const lastsMs = 30_000;
/** In one conversation. Further drafts are not shown. */
const mostShown = 8;

interface Stream {
  id: string;
  from: string;
  text: string;
  timer: ReturnType<typeof setTimeout>;
}

export const streams = keyedSignals<Stream[]>(() => []);

function end(chat: string, from: string, id?: string): void {
  const rest = streams(chat).value.filter((stream) => stream.from !== from || (id && stream.id !== id));
  if (rest.length < streams(chat).value.length) streams(chat).value = rest;
}

export function startStreams(): void {
  client().on("typing", ({ conversation, from: { user: from }, on, id, draft }) => {
    if (!on || draft === "") return end(conversation, from, id);
    if (!id || !draft) return;
    const shown = streams(conversation).value;
    const old = shown.find((stream) => stream.id === id && stream.from === from);
    clearTimeout(old?.timer);
    const next: Stream = { id, from, text: draft, timer: setTimeout(() => streams(conversation).value.includes(next) && end(conversation, from, id), lastsMs) };
    streams(conversation).value = old ? shown.map((stream) => (stream === old ? next : stream)) : [...shown, next].slice(0, mostShown);
  });
  // The timeline hides a draft in the render that shows its message, which follows this event.
  client().on("message", ({ message: { conversation, from, id } }) => {
    if (streams(conversation).value.length > 0) setTimeout(end, 1000, conversation, from.user, id);
  });
}
