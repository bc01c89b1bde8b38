/** The parts that both reports have: a diagram that scrolls and zooms, a search, and the details of one item. */

import { elementById } from "./elements.ts";

/** The window that scrolls. */
export const plane = elementById("plane", HTMLElement);
/** It has the size of the whole diagram, although only the visible part is drawn. */
export const extent = elementById("height", HTMLElement);
export const drawing = elementById("drawing", SVGSVGElement);
export const details = elementById("details", HTMLElement);
export const summary = elementById("summary", HTMLElement);
export const failureButton = elementById("failure", HTMLButtonElement);
const searchBox = elementById("search", HTMLInputElement);

export const zoomInFactor = 1.25;
export const zoomOutFactor = 0.8;
const wheelFactor = 1.15;

/** A diagram of items: lines of a trace, or operations. The element of an item has its index in `data-at`. */
export interface Diagram {
  readonly timeAxis: "horizontal" | "vertical";
  /** By how many items each key moves the selection. */
  readonly keySteps: ReadonlyMap<string, number>;
  /** Index of the selected item, or -1. */
  selectedIndex(): number;
  itemCount(): number;
  /** Returns the text of an item in which the search looks. */
  searchText(index: number): string;
  /** Does nothing if there is no such item. */
  select(index: number, options: { readonly scroll: boolean }): void;
  selectFailure(): void;
  /** Scales the time axis. What is `anchor` pixels from the edge of the window stays there. */
  zoom(factor: number, anchor: number): void;
  /** Draws the visible part. */
  draw(): void;
}

/** Lets the mouse, the keyboard, the buttons and the search control the diagram. */
export function connectControls(diagram: Diagram): void {
  plane.addEventListener("scroll", () => requestAnimationFrame(() => diagram.draw()));
  failureButton.addEventListener("click", () => diagram.selectFailure());
  connectSelection(diagram);
  connectZoom(diagram);
  connectSearch(diagram);
}

/** Whether the key belongs to the search or to a list, and not to the diagram. */
export function isForInput({ target }: KeyboardEvent): boolean {
  return target instanceof HTMLInputElement || target instanceof HTMLSelectElement;
}

export function zoomAtCentre(diagram: Diagram, factor: number): void {
  const visiblePixels = diagram.timeAxis === "horizontal" ? plane.clientWidth : plane.clientHeight;
  diagram.zoom(factor, visiblePixels / 2);
}

function connectSelection(diagram: Diagram): void {
  drawing.addEventListener("click", ({ target }) => {
    const item = target instanceof Element ? target.closest("[data-at]") : null;
    if (item !== null) diagram.select(Number(item.getAttribute("data-at")), { scroll: false });
  });
  window.addEventListener("keydown", (event) => {
    const step = diagram.keySteps.get(event.key);
    if (step === undefined || isForInput(event)) return;
    event.preventDefault();
    diagram.select(diagram.selectedIndex() + step, { scroll: true });
  });
}

function connectZoom(diagram: Diagram): void {
  elementById("closer", HTMLButtonElement).addEventListener("click", () => zoomAtCentre(diagram, zoomInFactor));
  elementById("wider", HTMLButtonElement).addEventListener("click", () => zoomAtCentre(diagram, zoomOutFactor));
  const zoomByWheel = (event: WheelEvent): void => {
    if (!event.ctrlKey) return;
    event.preventDefault();
    const { left, top } = plane.getBoundingClientRect();
    const anchor = diagram.timeAxis === "horizontal" ? event.clientX - left : event.clientY - top;
    diagram.zoom(event.deltaY < 0 ? wheelFactor : 1 / wheelFactor, anchor);
  };
  plane.addEventListener("wheel", zoomByWheel, { passive: false });
}

function connectSearch(diagram: Diagram): void {
  searchBox.addEventListener("keydown", ({ key }) => {
    if (key === "Enter" && searchBox.value !== "") diagram.select(findNext(diagram, searchBox.value), { scroll: true });
  });
}

/** Returns the next item after the selected one that contains `text`, or -1. The search wraps around at the end. */
function findNext(diagram: Diagram, text: string): number {
  const wanted = text.toLowerCase();
  const count = diagram.itemCount();
  for (let step = 1; step <= count; step++) {
    const index = (diagram.selectedIndex() + step) % count;
    if (diagram.searchText(index).toLowerCase().includes(wanted)) return index;
  }
  return -1;
}
