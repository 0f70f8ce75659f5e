// The part of Rookery's protocol that the shop needs. docs/protocol.md has all of it.

/**
 * @typedef {{ id: string, from: { user: string }, conversation: { group?: string } }} Origin
 * @typedef {Origin & { seq?: string, order: string, time: string, kind?: string, payload?: string, replyTo?: string, mentions?: string[] }} Message
 * @typedef {Origin & { on?: boolean, draft?: string }} Typing
 * @typedef {{ welcome?: object, deliver?: Message, typing?: Typing, groupEvent?: object }} Frame
 */

const signedOut = "You are signed out. Sign in again.";

export const encode = (/** @type {string} */ text) => btoa(String.fromCharCode(...new TextEncoder().encode(text)));
export const decode = (payload = "") => new TextDecoder().decode(Uint8Array.from(atob(payload), (c) => c.charCodeAt(0)));

/** Returns the content of a message that is not text. Its sender may have put anything there. @param {Message} message */
export function content(message) {
  try {
    return Object(JSON.parse(decode(message.payload)));
  } catch {
    return {};
  }
}

/** @param {string} token @param {string} method @param {string} path @param {object} [body] */
export async function call(token, method, path, body) {
  const response = await fetch(path, { method, headers: { Authorization: `Bearer ${token}`, "Content-Type": "application/json" }, body: JSON.stringify(body) });
  if (response.ok) return response.json();
  if (response.status === 401) throw new Error(signedOut);
  throw new Error((await response.json().catch(() => ({}))).detail ?? response.statusText);
}

/** Stays connected while the token is good. @param {string} token @param {(frame: Frame) => void} onFrame @param {(why: string) => void} onClose */
export function connect(token, onFrame, onClose) {
  const socket = new WebSocket(`${location.origin.replace("http", "ws")}/v1/ws`, "rookery.v1.json");
  const send = (/** @type {object} */ frame) => socket.readyState === WebSocket.OPEN && socket.send(JSON.stringify(frame));
  const heartbeat = setInterval(send, 20_000, { ping: {} });
  socket.onopen = () => send({ hello: { token } });
  socket.onmessage = ({ data }) => {
    for (const line of data.trim().split("\n")) {
      const frame = JSON.parse(line);
      onFrame(frame);
      // The page stores nothing before it acks, because the server keeps the history.
      const seq = (frame.deliver ?? frame.receipt ?? frame.groupEvent ?? frame.deviceEvent)?.seq;
      if (seq) send({ ack: { seq } });
    }
  };
  socket.onclose = ({ code }) => {
    const refused = code >= 4100; // such as a bad token, or an unlinked device
    clearInterval(heartbeat);
    onClose(refused ? signedOut : "Offline. Reconnecting…");
    if (!refused) setTimeout(connect, 1000 + 2000 * Math.random(), token, onFrame, onClose);
  };
}
