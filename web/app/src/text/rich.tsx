import type { ComponentChildren } from "preact";
import { placeholder } from "./catalogue";
import { t } from "./language";

/** Translates a sentence whose placeholders hold elements. */
export function rich(text: string, values: Record<string, ComponentChildren>): ComponentChildren {
  return t(text).split(placeholder).map((part, i) => (i % 2 === 0 ? part : <bdi key={i}>{values[part]}</bdi>));
}
