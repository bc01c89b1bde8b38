/**
 * The drawing of a timeline, for `blixard web` and for the report of `blixard verify`. Nodes are lanes, time runs down.
 */

/** A range of rows in one lane. */
export interface Stretch {
  readonly lane: number;
  readonly from: number;
  readonly to: number;
  readonly kind: "runs" | "maybe" | "leads" | "silent";
}

/** What the drawing shows of a row. */
export interface Glyph {
  readonly lane?: number | undefined;
  /** The lanes of the nodes that have stored the entry before it was decided. */
  readonly stored?: readonly number[] | undefined;
  /** The row that has sent the message. */
  readonly sender?: number | undefined;
  /** The message was sent before the first row. */
  readonly isSentEarlier?: boolean | undefined;
  readonly isBad?: boolean | undefined;
}

export interface Drawn {
  readonly lanes: readonly unknown[];
  readonly rows: readonly Glyph[];
  readonly stretches: readonly Stretch[];
}

/** The width of a lane and the height of a row in pixels, and the rows from `first` to before `last`. */
export interface Sight {
  readonly lane: number;
  readonly row: number;
  readonly first: number;
  readonly last: number;
}

/** An element of SVG. */
export type Shape = readonly [
  tag: string,
  attributes: Readonly<Record<string, string | number>>,
  children?: readonly Shape[],
];

/** Runs in browsers, so it must use nothing of Node.js. */
export class LaneDrawing {
  readonly #drawn: Drawn;
  readonly #sight: Sight;

  constructor(drawn: Drawn, sight: Sight) {
    this.#drawn = drawn;
    this.#sight = sight;
  }

  /** Returns the shapes from the back to the front. The messages of the row `selected` stand out. */
  shapes(selected: number): readonly Shape[] {
    const { lanes, rows, stretches } = this.#drawn;
    const { first, last } = this.#sight;
    const hatching = { width: 4, height: 4, patternUnits: "userSpaceOnUse", patternTransform: "rotate(45)" };
    return [
      ["pattern", { id: "maybe", ...hatching }, [["rect", { class: "hatch", width: 1.5, height: 4 }]]],
      ...lanes.map((_, lane) => this.#lifeLine(lane)),
      ...stretches.map((stretch) => this.#stretch(stretch)),
      ...rows.flatMap((glyph, row) => this.#message(glyph, row, selected)),
      ...rows.slice(first, last).flatMap((glyph, offset) => this.#step(glyph, first + offset)),
    ];
  }

  #x(lane: number): number {
    return (lane + 0.5) * this.#sight.lane;
  }

  #y(row: number): number {
    return (row + 0.5) * this.#sight.row;
  }

  #lifeLine(lane: number): Shape {
    const { rows, stretches } = this.#drawn;
    const gaps = stretches
      .filter((one) => one.lane === lane && one.kind === "silent")
      .map(({ from, to }) => `V${this.#y(from)}M${this.#x(lane)},${this.#y(to)}`);
    return ["path", { class: "life", d: `M${this.#x(lane)},0${gaps.join("")}V${rows.length * this.#sight.row}` }];
  }

  #stretch({ lane, from, to, kind }: Stretch): Shape {
    const x = this.#x(lane);
    const y1 = this.#y(from);
    const y2 = this.#y(to);
    if (kind === "leads" || kind === "silent") return ["line", { class: `life ${kind}`, x1: x, x2: x, y1, y2 }];
    const bar = { x: x - 6, y: y1, width: 12, height: y2 - y1, rx: 3 };
    return ["rect", { class: kind === "runs" ? kind : "runs maybe", ...bar }];
  }

  #message({ lane, sender, isSentEarlier }: Glyph, row: number, selected: number): readonly Shape[] {
    const sight = this.#sight;
    const from = sender ?? row;
    const isInSight = Math.max(from, row) >= sight.first && Math.min(from, row) < sight.last;
    if (lane === undefined || (sender === undefined && !isSentEarlier) || !isInSight) return [];
    const x2 = this.#x(lane);
    const y2 = this.#y(row);
    const x1 = sender === undefined ? x2 - 24 : this.#x(this.#drawn.rows[sender]?.lane ?? 0);
    const y1 = this.#y(sender ?? row - 0.5);
    const length = Math.hypot(x2 - x1, y2 - y1);
    const dx = (x2 - x1) / length;
    const dy = (y2 - y1) / length;
    const tipX = x2 - dx * 8;
    const tipY = y2 - dy * 8;
    const wings = [1, -1].map((side) => `M${tipX - dx * 6 - side * dy * 3.5},${tipY - dy * 6 + side * dx * 3.5}`);
    const d = [`M${x1},${y1}`, ...wings].map((start) => `${start}L${tipX},${tipY}`).join("");
    const kinds = ["sent", sender === undefined && "earlier", (row === selected || from === selected) && "selected"];
    return [["path", { class: kinds.filter(Boolean).join(" "), d }]];
  }

  #step({ lane, stored = [], isBad }: Glyph, row: number): readonly Shape[] {
    if (lane === undefined) return [];
    const cy = this.#y(row);
    const ends = [lane, ...stored].map((one) => this.#x(one));
    const agreed: Shape = ["line", { class: "agreed", x1: Math.min(...ends), x2: Math.max(...ends), y1: cy, y2: cy }];
    const r = isBad ? 5.5 : Math.min(5.5, 1 + this.#sight.row / 3);
    return [
      ...(stored.length > 0 ? [agreed] : []),
      ...stored.map((other): Shape => ["circle", { class: "step stored", cx: this.#x(other), cy, r: 4 }]),
      ["circle", { class: isBad ? "step bad" : "step", cx: this.#x(lane), cy, r }],
    ];
  }
}

/** The page defines the colours. */
export const laneStyle = `
.life { stroke: var(--edge); stroke-width: 1; }
.life.leads { stroke: var(--ink); stroke-width: 3; }
.life.silent { stroke-width: 1.5; stroke-linecap: round; stroke-dasharray: 0 6; }
.runs { fill: var(--good); }
.runs.maybe { fill: url(#maybe); stroke: var(--wait); }
.hatch { fill: var(--wait); }
.agreed { stroke: var(--ink); stroke-width: 1.5; }
.sent { stroke: var(--edge); stroke-width: 1.5; fill: none; }
.sent.earlier { stroke-dasharray: 3 2; }
.sent.selected { stroke: var(--blue); stroke-width: 2.5; }
.step { fill: var(--ink); stroke: var(--paper); stroke-width: 2; }
.step.stored { fill: var(--paper); stroke: var(--ink); stroke-width: 1.5; }
.step.bad { fill: var(--bad); }
`;
