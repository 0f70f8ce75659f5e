// Tells every tab which messages have just arrived. What was sent before the connection began is a backlog, and is left out.
import { effect } from "@preact/signals";
import type { Message } from "../../../client/src/internal";
import { serverTime } from "../history/clock";
import { scoped } from "../site";
import { online } from "./session";

type Arrival = Pick<Message, "chat" | "id">;

// A channel does not hear itself, so listeners have their own.
const openChannel = () => new BroadcastChannel(scoped("rookery-arrivals"));
const tabs = openChannel();

let connectedAt = Infinity;
effect(() => {
  if (online.value) connectedAt = serverTime();
});

export function reportArrivals(messages: Message[]): void {
  const arrivals: Arrival[] = messages.filter(({ time }) => time >= connectedAt).map(({ chat, id }) => ({ chat, id }));
  if (arrivals.length > 0) tabs.postMessage(arrivals);
}

export function onArrival(listener: (arrival: Arrival) => void): void {
  openChannel().onmessage = ({ data }: MessageEvent<Arrival[]>) => data.forEach(listener);
}
