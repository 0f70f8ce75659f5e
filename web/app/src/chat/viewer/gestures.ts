// Zooming sets the photo's width, and the browser scrolls the stage around it.
import { useLayoutEffect, useRef } from "preact/hooks";
import { rightToLeft } from "../../text/language";
import { onFirstClick } from "../../ui/clicks";

export const zoomStep = 1.5;
/** How many times its own size a photo can be shown. */
const mostZoom = 4;
const swipePixels = 50;
const right = rightToLeft ? -1 : 1;

type Point = Pick<Touch, "clientX" | "clientY">;
type Step = (by: number) => void;

/** The part of the photo at the point stays there. The photo never gets smaller than it began. */
function zoom(stage: HTMLElement, factor: number, { clientX, clientY }: Point = { clientX: innerWidth / 2, clientY: innerHeight / 2 }): void {
  const image = stage.querySelector("img");
  if (!image?.naturalWidth) return;
  const before = image.getBoundingClientRect();
  const width = Math.min(before.width * factor, image.naturalWidth * mostZoom);
  image.style.cssText = "";
  if (width > image.width + 1) Object.assign(image.style, { width: `${width}px`, maxWidth: "none", maxHeight: "none" });
  const after = image.getBoundingClientRect();
  const grown = after.width / before.width;
  stage.scrollBy(after.x + (clientX - before.x) * grown - clientX, after.y + (clientY - before.y) * grown - clientY);
}

const scrollsSideways = (stage: HTMLElement) => stage.scrollWidth > stage.clientWidth;

function followKeys(stage: HTMLElement, step: Step): void {
  stage.closest("dialog")?.addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const by = { ArrowRight: right, ArrowLeft: -right }[event.key];
    const factor = { "+": zoomStep, "=": zoomStep, "-": 1 / zoomStep }[event.key] ?? (/^(Digit|Numpad)0$/.test(event.code) ? 0 : undefined);
    if (by && !(event.target === stage && scrollsSideways(stage))) step(by);
    else if (factor !== undefined) zoom(stage, factor);
    else return;
    event.preventDefault();
  });
}

function followMouse(stage: HTMLElement, close: () => void): void {
  // A drag from the photo to the space beside it also ends in a click on the stage.
  let pressedBeside = false;
  stage.addEventListener("mousedown", (event) => (pressedBeside = event.target === stage));
  stage.addEventListener("click", onFirstClick(() => pressedBeside && close()));
  stage.addEventListener("dblclick", (event) => zoom(stage, stage.querySelector("img")?.style.width ? 0 : zoomStep ** 2, event));
  stage.addEventListener("mousemove", (event) => event.buttons === 1 && event.target !== stage && stage.scrollBy(-event.movementX, -event.movementY));
  stage.addEventListener("wheel", (event) => {
    // A pinch on a touchpad comes as the wheel with Ctrl.
    if (!event.ctrlKey) return;
    event.preventDefault();
    zoom(stage, Math.max(1 / zoomStep, Math.min(zoomStep, Math.exp(-event.deltaY / 100))), event);
  });
}

function followFingers(stage: HTMLElement, step: Step): void {
  let start: Point | undefined;
  let spread = 0;
  const distance = (a: Point, b: Point) => Math.hypot(a.clientX - b.clientX, a.clientY - b.clientY);
  stage.addEventListener("touchstart", ({ touches: { 0: a, 1: b } }) => {
    start = b || scrollsSideways(stage) ? undefined : a;
    spread = a && b ? distance(a, b) : 0;
  });
  stage.addEventListener("touchmove", (event) => {
    const { 0: a, 1: b } = event.touches;
    if (!a || !b || !spread) return;
    if (event.cancelable) event.preventDefault();
    zoom(stage, distance(a, b) / spread, { clientX: (a.clientX + b.clientX) / 2, clientY: (a.clientY + b.clientY) / 2 });
    spread = distance(a, b);
  });
  stage.addEventListener("touchend", ({ changedTouches: { 0: end } }) => {
    if (!start || !end) return;
    const across = start.clientX - end.clientX;
    if (Math.abs(across) > Math.max(swipePixels, Math.abs(start.clientY - end.clientY))) step(Math.sign(across) * right);
  });
}

/** It keeps the first `step` and `close` that it is given. */
export function useGestures(step: Step, close: () => void) {
  const stage = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (!stage.current) return;
    followKeys(stage.current, step);
    followMouse(stage.current, close);
    followFingers(stage.current, step);
  }, []);
  return { stage, zoom: (factor: number) => stage.current && zoom(stage.current, factor) };
}
