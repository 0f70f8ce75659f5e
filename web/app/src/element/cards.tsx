// Lets the page draw its custom messages.
import { signal } from "@preact/signals";
import type { VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { isSuspect, type Message } from "../../../client/src/internal";
import { host } from "../site";
import { t } from "../text/language";
import type { CustomMessage, Renderer, Renderers } from "./contract";

export const renderers = signal<Renderers | undefined>(undefined);

/** A message that may be forged keeps its text, so that it has no buttons to act on. */
export function card({ id, chat, from, body, protection }: Message): VNode | undefined {
  if (body.type !== "text" || !body.custom || isSuspect(protection)) return undefined;
  const all = renderers.value ?? {};
  // The sender chooses the type, which may be "constructor".
  const draw = Object.hasOwn(all, body.custom.type) ? all[body.custom.type] : undefined;
  return draw && <Card draw={draw} message={{ id, conversation: chat, from, text: body.text, type: body.custom.type, data: body.custom.data ?? {} }} />;
}

function Card({ draw, message }: { draw: Renderer; message: CustomMessage }) {
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const shown = new AbortController();
    const text = message.text || t("This app cannot show this message");
    addEventListener("pagehide", ({ persisted }) => persisted || shown.abort(), { signal: shown.signal });
    try {
      box.current?.replaceChildren(draw(structuredClone(message), shown.signal) ?? text);
    } catch (error) {
      box.current?.replaceChildren(text);
      host?.report({ code: "renderer", message: `the renderer of ${message.type} failed: ${String(error)}` });
    }
    return () => shown.abort();
  }, [renderers.value, JSON.stringify(message)]);
  return <div ref={box} class="custom-card" dir="auto" />;
}
