import type { RefObject } from "preact";
import { useLayoutEffect } from "preact/hooks";

/** Fits a text area's height to its text, and does so again whenever a value in `inputs` changes. */
export function useFittingHeight(field: RefObject<HTMLTextAreaElement | null>, inputs: unknown[]): void {
  useLayoutEffect(() => {
    const area = field.current;
    if (!area?.parentElement) return;
    // The parent keeps its height during the measurement, so nothing around it scrolls.
    area.parentElement.style.height = `${area.parentElement.offsetHeight}px`;
    area.style.height = "";
    const borders = area.offsetHeight - area.clientHeight;
    if (area.value) area.style.height = `${area.scrollHeight + borders}px`;
    area.parentElement.style.height = "";
  }, inputs);
}
