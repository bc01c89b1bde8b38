/** The diagram of a history: clients are rows, operations are bars in time, and a line shows the order. */

import type { ShownObject } from "../report-data.ts";
import { type Diagram, drawing, extent, failureButton, plane, summary } from "./controls.ts";
import { append, classNames, setAttributes } from "./elements.ts";
import { operationTitle, showOperation } from "./history-details.ts";
import { type Bar, type HistoryLayout, layOutHistory } from "./history-layout.ts";

// All sizes are in pixels.
/** The names of the clients stay at the left of the window. */
const namesWidth = 90;
const rowHeight = 34;
const characterWidth = 7;
const minColumnWidth = 3;
const maxColumnWidth = 200;
/** What is drawn left and right of the window. */
const margin = 200;

export class HistoryDiagram implements Diagram {
  readonly timeAxis = "horizontal";
  readonly keySteps = new Map([
    ["ArrowRight", 1],
    ["ArrowDown", 1],
    ["ArrowLeft", -1],
    ["ArrowUp", -1],
  ]);
  readonly #path: string;
  #layout: HistoryLayout;
  #columnWidth = 0;
  #selected = -1;

  /** `path` is the file of the history. */
  constructor(path: string, object: ShownObject) {
    this.#path = path;
    this.#layout = layOutHistory(object);
    this.#showFromStart();
  }

  changeObject(object: ShownObject): void {
    this.#layout = layOutHistory(object);
    this.#showFromStart();
  }

  selectedIndex(): number {
    return this.#selected;
  }

  itemCount(): number {
    return this.#layout.bars.length;
  }

  searchText(index: number): string {
    const bar = this.#layout.bars[index];
    return bar === undefined ? "" : operationTitle(bar.operation);
  }

  select(index: number, { scroll }: { readonly scroll: boolean }): void {
    const bar = this.#layout.bars[index];
    if (bar === undefined) return;
    this.#selected = index;
    showOperation(this.#path, this.#layout, bar.operation);
    if (scroll) {
      plane.scrollLeft = this.#xOf(bar.operation.from) - plane.clientWidth / 2;
      plane.scrollTop = topOf(bar.row) - plane.clientHeight / 2;
    }
    this.draw();
  }

  selectFailure(): void {
    this.select(this.#culpritIndex(), { scroll: true });
  }

  zoom(factor: number, anchor: number): void {
    const anchorColumn = (plane.scrollLeft + anchor - namesWidth) / this.#columnWidth;
    this.#setColumnWidth(Math.max(minColumnWidth, Math.min(maxColumnWidth, this.#columnWidth * factor)));
    plane.scrollLeft = anchorColumn * this.#columnWidth - anchor + namesWidth;
    this.draw();
  }

  draw(): void {
    const left = plane.scrollLeft - margin;
    const right = plane.scrollLeft + plane.clientWidth + margin;
    drawing.replaceChildren();
    setAttributes(drawing, this.#size());
    for (const [index, bar] of this.#layout.bars.entries()) {
      const isVisible = this.#xOf(bar.end) >= left && this.#xOf(bar.operation.from) <= right;
      if (isVisible) this.#drawBar(bar, index);
    }
    this.#drawOrder(left, right + 2 * margin);
    for (const [row, client] of this.#layout.rowClients.entries()) {
      append(drawing, "text", { x: plane.scrollLeft + 6, y: topOf(row) + 17 }, client);
    }
  }

  /** Fits the object into the window if its bars stay readable, and selects the impossible result, if there is one. */
  #showFromStart(): void {
    const { object, rowClients, bars, points } = this.#layout;
    const fittingWidth = (plane.clientWidth - namesWidth - 20) / (object.columns + 1);
    this.#setColumnWidth(Math.max(40, Math.min(120, fittingWidth)));
    const culprit = this.#culpritIndex();
    failureButton.hidden = culprit < 0;
    const counts = `${bars.length} operations of ${new Set(rowClients).size} clients; ${points.length} in the order`;
    summary.textContent = `${counts}; arrow keys move, ctrl and wheel zoom`;
    this.select(Math.max(0, culprit), { scroll: true });
  }

  #culpritIndex(): number {
    return this.#layout.bars.findIndex(({ operation }) => operation.isCulprit);
  }

  #setColumnWidth(columnWidth: number): void {
    this.#columnWidth = columnWidth;
    const { width, height } = this.#size();
    extent.style.width = `${width}px`;
    extent.style.height = `${height}px`;
  }

  #size(): { readonly width: number; readonly height: number } {
    const { object, rowClients } = this.#layout;
    return { width: this.#xOf(object.columns + 1), height: rowClients.length * rowHeight + 30 };
  }

  #xOf(column: number): number {
    return namesWidth + 10 + column * this.#columnWidth;
  }

  #drawBar({ operation, row, end }: Bar, index: number): void {
    const { text, orderIndex, isLeft, isCulprit } = operation;
    const left = this.#xOf(operation.from);
    const right = this.#xOf(end);
    const top = topOf(row);
    const classes = classNames({
      bar: true,
      placed: orderIndex !== null,
      left: isLeft,
      culprit: isCulprit,
      chosen: index === this.#selected,
    });
    const group = append(drawing, "g", { class: classes, "data-at": index });
    append(group, "rect", { x: left, y: top, width: Math.max(6, right - left), height: rowHeight - 8 });
    append(group, "title", {}, operationTitle(operation));
    const visibleWidth = right - Math.max(left, plane.scrollLeft);
    const maxCharacters = Math.floor((visibleWidth - 8) / characterWidth);
    if (maxCharacters <= 3) return;
    const label = text.length > maxCharacters ? `${text.slice(0, maxCharacters - 1)}…` : text;
    append(group, "text", { x: Math.max(left, plane.scrollLeft + namesWidth) + 5, y: top + 13 }, label);
  }

  /** Draws the points between `left` and `right`. The line begins at the point before them. */
  #drawOrder(left: number, right: number): void {
    const points = this.#layout.points.map(({ bar, column }) => ({ x: this.#xOf(column), y: topOf(bar.row) + 22 }));
    const firstVisible = points.findIndex(({ x }) => x >= left);
    const shown = points.slice(Math.max(0, firstVisible - 1)).filter(({ x }) => x <= right);
    append(drawing, "polyline", { class: "order", points: shown.map(({ x, y }) => `${x},${y}`).join(" ") });
    for (const { x, y } of shown) append(drawing, "circle", { class: "point", cx: x, cy: y, r: 3 });
  }
}

function topOf(row: number): number {
  return row * rowHeight + 6;
}
