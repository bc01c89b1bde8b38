/** The space-time diagram of a finding: a lane for each node, and a row for each line of the trace. */

import { LaneDrawing, type Glyph, type Shape } from "../../../../trace/lane-drawing.ts";
import type { FindingData, ShownLine } from "../report-data.ts";
import { type Diagram, drawing, extent, plane } from "./controls.ts";
import { append, classNames, elementById, setAttributes } from "./elements.ts";
import { nodeName, showLine } from "./finding-details.ts";

// All sizes are in pixels.
/** The clocks stand left of the lanes. */
const lanesLeft = 84;
const minTextWidth = 280;
/** The names of the nodes stay at the top of the window. */
const namesHeight = 26;
const minRowHeight = 4;
const maxRowHeight = 64;
/** Rows of less than these heights omit the clock and the event. */
const minHeightForClock = 12;
const minHeightForEvent = 10;

/** Number of rows that are drawn above and below the window. */
const marginRows = 10;

const names = elementById("names", HTMLElement);

export class FindingDiagram implements Diagram {
  readonly timeAxis = "vertical";
  readonly keySteps = new Map([
    ["ArrowDown", 1],
    ["j", 1],
    ["ArrowUp", -1],
    ["k", -1],
  ]);
  readonly #data: FindingData;
  readonly #glyphs: readonly Glyph[];
  readonly #laneWidth: number;
  readonly #textLeft: number;
  #rowHeight = 24;
  #width = 0;
  #selected = -1;

  constructor(data: FindingData) {
    this.#data = data;
    this.#glyphs = data.lines.map(({ column, sender, early }, index) => ({
      lane: column,
      sender,
      isSentEarlier: early,
      isBad: index === data.failing,
    }));
    const nameWidths = data.nodes.map(({ name }) => Math.min(140, 9 * name.length + 12));
    this.#laneWidth = Math.max(44, ...nameWidths);
    this.#textLeft = lanesLeft + data.nodes.length * this.#laneWidth + 12;
  }

  selectedIndex(): number {
    return this.#selected;
  }

  itemCount(): number {
    return this.#data.lines.length;
  }

  searchText(index: number): string {
    const line = this.#data.lines[index];
    return line === undefined ? "" : `${nodeName(this.#data, line)} ${line.text ?? JSON.stringify(line.event)}`;
  }

  select(index: number, { scroll }: { readonly scroll: boolean }): void {
    const line = this.#data.lines[index];
    if (line === undefined) return;
    this.#selected = index;
    showLine(this.#data, line, index);
    if (scroll) plane.scrollTop = index * this.#rowHeight - plane.clientHeight / 2 + namesHeight;
    this.draw();
  }

  selectFailure(): void {
    this.select(this.#data.failing, { scroll: true });
  }

  scrollToEnd(): void {
    plane.scrollTop = this.itemCount() * this.#rowHeight;
    this.draw();
  }

  zoom(factor: number, anchor: number): void {
    const anchorRow = (plane.scrollTop + anchor - namesHeight) / this.#rowHeight;
    this.#rowHeight = Math.max(minRowHeight, Math.min(maxRowHeight, this.#rowHeight * factor));
    this.layOut();
    plane.scrollTop = anchorRow * this.#rowHeight - anchor + namesHeight;
    this.draw();
  }

  /** Sets the size of the whole diagram, and writes the names of the nodes above their lanes. */
  layOut(): void {
    this.#width = Math.max(plane.clientWidth, this.#textLeft + minTextWidth);
    extent.style.height = `${this.itemCount() * this.#rowHeight}px`;
    extent.style.width = `${this.#width}px`;
    names.style.width = `${this.#width}px`;
    names.replaceChildren();
    for (const [lane, { id, name }] of this.#data.nodes.entries()) {
      const label = append(names, "span", { title: id }, name);
      label.style.left = `${lanesLeft + lane * this.#laneWidth}px`;
      label.style.width = `${this.#laneWidth}px`;
    }
  }

  draw(): void {
    const { first, last } = this.#visibleRows();
    const top = first * this.#rowHeight;
    const height = (last - first) * this.#rowHeight;
    drawing.replaceChildren();
    drawing.style.top = `${top}px`;
    setAttributes(drawing, { width: this.#width, height, viewBox: `0 ${top} ${this.#width} ${height}` });
    for (const [offset, line] of this.#data.lines.slice(first, last).entries()) this.#drawRow(line, first + offset);
    const lanes = new LaneDrawing(
      { lanes: this.#data.nodes, rows: this.#glyphs, stretches: [] },
      { lane: this.#laneWidth, row: this.#rowHeight, first, last },
    );
    const group = append(drawing, "g", { id: "lanes", transform: `translate(${lanesLeft})` });
    this.#drawIntervals(group, first, last);
    drawShapes(group, lanes.shapes(this.#selected));
  }

  /**
   * Draws a bar in its lane for each interval. Neighbours in one lane may share rows, so they take turns in the side.
   */
  #drawIntervals(group: Element, first: number, last: number): void {
    const counts = new Map<number, number>();
    for (const [index, { span, column }] of this.#data.lines.entries()) {
      const count = counts.get(column) ?? 0;
      counts.set(column, count + 1);
      if (span === undefined || span[1] < first || span[0] >= last) continue;
      const classes = classNames({
        interval: true,
        bad: index === this.#data.failing,
        chosen: index === this.#selected,
      });
      const x = (column + 0.5) * this.#laneWidth - (count % 2 === 0 ? 9 : 3);
      const height = (span[1] - span[0] + 0.8) * this.#rowHeight;
      append(group, "rect", { class: classes, x, y: (span[0] + 0.1) * this.#rowHeight, width: 12, height, rx: 4 });
    }
  }

  /** Returns the rows from `first` to before `last`. */
  #visibleRows(): { readonly first: number; readonly last: number } {
    const top = Math.max(0, plane.scrollTop - namesHeight);
    const bottom = top + plane.clientHeight;
    return {
      first: Math.max(0, Math.floor(top / this.#rowHeight) - marginRows),
      last: Math.min(this.itemCount(), Math.ceil(bottom / this.#rowHeight) + marginRows),
    };
  }

  #drawRow(line: ShownLine, index: number): void {
    const height = this.#rowHeight;
    const classes = classNames({ row: true, bad: index === this.#data.failing, chosen: index === this.#selected });
    const row = append(drawing, "g", { class: classes, "data-at": index });
    append(row, "rect", { x: 0, y: index * height, width: this.#width, height });
    const baseline = (index + 0.5) * height + 4;
    if (height >= minHeightForClock) append(row, "text", { class: "quiet", x: 18, y: baseline }, `${line.event.clock}`);
    if (height < minHeightForEvent) return;
    const text = append(row, "text", { x: this.#textLeft, y: baseline });
    append(text, "tspan", { "font-weight": 600 }, nodeName(this.#data, line));
    append(text, "tspan", {}, ` ${line.event.event}`);
    text.style.fontSize = `${Math.max(8, Math.min(14, height * 0.55))}px`;
  }
}

function drawShapes(parent: Element, shapes: readonly Shape[]): void {
  for (const [tag, attributes, children = []] of shapes) drawShapes(append(parent, tag, attributes), children);
}
