// Support has no Rookery account, so it reads a chat through the shop's backend.
import { $, action, call, h, names } from "./page.js";

/** @typedef {{ id: string, from: { user: string }, kind: string, payload?: string }} Message */

let lastRequest = 0;

/** A sender may have put anything into the payload. @param {Message} message */
function textOf({ kind, payload = "" }) {
  const text = new TextDecoder().decode(Uint8Array.from(atob(payload), (c) => c.charCodeAt(0)));
  if (kind === "TEXT") return text;
  try {
    const { custom, media, edit } = JSON.parse(text);
    if (kind === "CONTROL") return edit ? `Edited a message to: ${edit.text}` : "";
    return String(custom?.text ?? `(${kind.toLowerCase()}) ${media?.caption ?? ""}`);
  } catch {
    return "This message cannot be shown here.";
  }
}

/** Shows a chat's newest messages, or adds those before a cursor. @param {string} group */
export async function review(group, before = "") {
  const [path, request] = [`/api/support/${group}/messages`, ++lastRequest];
  /** @type {{ messages?: { deliver?: Message }[], before?: string }} */
  const page = await call("GET", path + (before && `?before=${before}`));
  if (request !== lastRequest) return;
  const articles = (page.messages ?? []).flatMap(({ deliver }) => deliver ?? []).filter(textOf).map((m) => {
    const remove = () => call("DELETE", `${path}/${m.id}`).then(() => review(group));
    return h("article", {}, h("small", {}, names[m.from.user] ?? m.from.user), h("div", { dir: "auto" }, textOf(m)), action("Remove", remove));
  });
  $("messages").replaceChildren(...articles, ...(before ? $("messages").children : []));
  $("earlier").hidden = !page.before;
  $("earlier").onclick = () => review(group, page.before);
}
