/** Draws the graphs with uPlot. This file is a bundle of its own. All texts become text nodes. */

import uPlot from "uplot";
import {
  type Graph,
  graphs,
  type AnnotationGroup,
  annotationGroups,
  measured,
  type UsageData,
} from "../../client/monitoring/usage-text.ts";
import type { SeriesName } from "../../monitoring/usage/series.ts";

const height = 138;
const font = "11px Inter, system-ui, sans-serif";
const shownAnnotations = 6;
const hour = 60;
const day = 1_440;
const tickMinutes = [10, 15, 30, 3 * hour, 6 * hour, 12 * hour, day, 2 * day];
const tickPixels = 60;

// Load the style sheet by a link, because the content security policy allows no `<style>` element.
await new Promise((loaded) => {
  const sheet = Object.assign(document.createElement("link"), { rel: "stylesheet", href: "/files/charts.css" });
  document.head.append(Object.assign(sheet, { onload: loaded, onerror: loaded }));
});

function element(parent: Element, tag: string, className = "", text = ""): HTMLElement {
  return parent.appendChild(Object.assign(document.createElement(tag), { className, textContent: text }));
}

const clockOf = (timeMs: number): string => new Date(timeMs).toTimeString().slice(0, 5);
const dayOf = (timeMs: number): string => new Date(timeMs).toDateString().slice(4, 10).replace(" 0", " ");
const timeOf = (timeMs: number): string =>
  dayOf(timeMs) === dayOf(Date.now()) ? clockOf(timeMs) : `${dayOf(timeMs)}, ${clockOf(timeMs)}`;

/** The four graphs of one VM or worker, and the list of its moves. */
export class Charts {
  readonly #isWorker: boolean;
  readonly #charts: readonly Chart[];
  readonly #moves: HTMLElement;
  readonly #sizes = new ResizeObserver(() => this.#redraw());
  readonly #scheme = matchMedia("(prefers-color-scheme: dark)");
  readonly #redraw = (): void => this.#charts.forEach((chart) => chart.redraw());

  constructor(container: HTMLElement, isWorker: boolean) {
    this.#isWorker = isWorker;
    const grid = element(container, "div", "figures");
    const figures = graphs.map((graph) => ({ graph, figure: element(grid, "figure") }));
    this.#charts = figures.map(({ graph, figure }) => new Chart(figure, graph));
    this.#moves = element(container, "ul", "moves");
    this.#sizes.observe(grid);
    this.#scheme.addEventListener("change", this.#redraw);
  }

  show(usage: UsageData | null): void {
    const annotations = usage === null ? [] : annotationGroups(usage, this.#isWorker);
    for (const chart of this.#charts) chart.show(usage, annotations);
    this.#moves.replaceChildren();
    if (annotations.length > shownAnnotations)
      element(this.#moves, "li", "", `${annotations.length - shownAnnotations} earlier`);
    for (const { timeMs, kind, text } of annotations.slice(-shownAnnotations)) {
      const item = element(this.#moves, "li", kind === "failover" ? "failover" : "move");
      element(item, "time", "", timeOf(timeMs));
      item.append(` ${text}`);
    }
  }

  close(): void {
    this.#sizes.disconnect();
    this.#scheme.removeEventListener("change", this.#redraw);
    for (const chart of this.#charts) chart.close();
  }
}

class Chart {
  readonly #graph: Graph;
  readonly #figures: HTMLElement;
  readonly #area: HTMLElement;
  readonly #empty: HTMLElement;
  readonly #plot: uPlot;
  #usage: UsageData | null = null;
  #annotations: readonly AnnotationGroup[] = [];

  constructor(figure: HTMLElement, graph: Graph) {
    this.#graph = graph;
    const caption = element(figure, "figcaption");
    element(caption, "h3", "", graph.title);
    this.#figures = element(caption, "p");
    this.#area = element(figure, "div", "plot");
    this.#area.setAttribute("role", "img");
    this.#plot = new uPlot(this.#options(), [[], ...graph.series.map(() => [])], this.#area);
    this.#empty = element(this.#area, "span", "empty");
  }

  show(usage: UsageData | null, annotations: readonly AnnotationGroup[]): void {
    this.#usage = usage;
    this.#annotations = annotations;
    const { title, series, format } = this.#graph;
    const peaks = series.flatMap(({ name, label }) => {
      const values = measured(usage?.points ?? [], name);
      return values.length === 0 ? [] : `${label} at most ${format(Math.max(...values))}`.trim();
    });
    this.#empty.textContent = peaks.length === 0 ? "No samples" : "";
    this.#area.setAttribute("aria-label", `${title} in the last ${usage?.range}: ${peaks.join(", ") || "no samples"}`);
    this.#plot.setData(columnsOf(usage, series));
    this.#showFigures();
  }

  redraw(): void {
    this.#plot.setSize({ width: this.#area.clientWidth, height });
    this.#plot.redraw();
  }

  close(): void {
    this.#plot.destroy();
  }

  /** Shows the values under the pointer, or the latest ones. */
  #showFigures(): void {
    const { series, format, limit } = this.#graph;
    const { cursor, data } = this.#plot;
    const at = (cursor.left ?? -1) < 0 ? null : (cursor.idx ?? null);
    const valueOf = (name: SeriesName, index: number) =>
      (at === null ? this.#usage?.latest?.[name] : data[index + 1]?.[at]) ?? null;
    this.#figures.replaceChildren();
    for (const [index, { name, label }] of series.entries()) {
      const value = valueOf(name, index);
      const part = element(this.#figures, "span", series.length > 1 ? `series-${index}` : "");
      element(part, "b", "", value === null ? "–" : format(value));
      const [most = 0, size = ""] = (this.#usage && limit?.(this.#usage)) ?? [];
      const ofSize =
        value !== null && value > most ? `used: its ${size}, plus the overhead of its process` : `of ${size}`;
      if (at === null || label !== "") part.append(` ${size === "" ? label : ofSize}`);
    }
    if (at !== null) element(this.#figures, "time", "", timeOf((data[0][at] ?? 0) * 1000));
  }

  #options(): uPlot.Options {
    const colour = (name: string) => (): string => colourOf(this.#area, name);
    const axis = { font, stroke: colour("quiet"), ticks: { show: false } };
    return {
      width: this.#area.clientWidth,
      height,
      padding: [14, 2, 0, 0],
      legend: { show: false },
      cursor: { y: false, drag: { x: false, y: false }, sync: { key: "usage" }, points: { size: 6 } },
      scales: {
        x: { time: false, range: () => [(this.#usage?.fromMs ?? 0) / 1000, (this.#usage?.untilMs ?? 1000) / 1000] },
        y: { range: (_plot, _least, most) => [0, this.#top(most ?? 0)] },
      },
      axes: [
        { ...axis, size: 22, gap: 6, splits: timeTicks, grid: { show: false }, values: tickTexts },
        {
          ...axis,
          size: 62,
          gap: 6,
          grid: { width: 1, stroke: colour("rule") },
          splits: (_plot, _axis, _least, most) => [0, most / 2, most],
          values: (_plot, splits) => splits.map((value) => (value === 0 ? "0" : this.#graph.format(value))),
        },
      ],
      series: [
        {},
        ...this.#graph.series.map((_, index): uPlot.Series => {
          const stroke = colour(`series-${index}`);
          const points = { show: false, size: 4, fill: stroke, filter: lonePoints };
          return { stroke, width: 1.5, points, ...(index === 0 && { fill: colour("area") }) };
        }),
      ],
      hooks: { draw: [(plot) => this.#drawAnnotations(plot)], setCursor: [() => this.#showFigures()] },
    };
  }

  /** Returns the top of the y axis: the VM's size if the curve fits, otherwise a power of two, which halves evenly. */
  #top(most: number): number {
    const least = (this.#usage && this.#graph.limit?.(this.#usage)[0]) || this.#graph.leastTop;
    return most <= least ? least : 2 ** Math.ceil(Math.log2(most));
  }

  #drawAnnotations(plot: uPlot): void {
    const { ctx, bbox } = plot;
    ctx.save();
    ctx.lineWidth = Math.round(uPlot.pxRatio);
    for (const { timeMs, kind } of this.#annotations) {
      const x = Math.round(plot.valToPos(timeMs / 1000, "x", true)) - (ctx.lineWidth % 2) / 2;
      ctx.strokeStyle = colourOf(this.#area, kind === "failover" ? "bad" : "quiet");
      ctx.setLineDash(kind === "failover" ? [] : [3 * ctx.lineWidth, 3 * ctx.lineWidth]);
      ctx.beginPath();
      ctx.moveTo(x, bbox.top);
      ctx.lineTo(x, bbox.top + bbox.height);
      ctx.stroke();
    }
    ctx.restore();
  }
}

/** Resolves a CSS variable to a colour, because a canvas understands neither variables nor `light-dark`. */
function colourOf(parent: HTMLElement, name: string): string {
  const probe = element(parent, "i");
  probe.style.color = `var(--${name})`;
  const { color } = getComputedStyle(probe);
  probe.remove();
  return color;
}

/** Returns the times in seconds, and the values of each series. A step without samples has null, which leaves a gap. */
function columnsOf(usage: UsageData | null, series: Graph["series"]): uPlot.AlignedData {
  if (usage === null) return [[], ...series.map(() => [])];
  const { fromMs, untilMs, stepMs, points } = usage;
  const byTime = new Map(points.map((point) => [point.timeMs, point]));
  const times: number[] = [];
  for (let timeMs = Math.ceil(fromMs / stepMs) * stepMs; timeMs <= untilMs; timeMs += stepMs) times.push(timeMs);
  return [
    times.map((timeMs) => timeMs / 1000),
    ...series.map(({ name }) => times.map((timeMs) => byTime.get(timeMs)?.[name] ?? null)),
  ];
}

/** A point between two gaps has no line, so it gets a dot. */
function lonePoints({ data }: uPlot, series: number): number[] {
  const values = [...(data[series] ?? [])];
  return values.flatMap((value, at) => (value != null && values[at - 1] == null && values[at + 1] == null ? at : []));
}

/** Returns round local times in seconds, as many as have room for their labels. */
function timeTicks({ bbox }: uPlot, _axis: number, from: number, until: number): number[] {
  const perPixel = ((until - from) * uPlot.pxRatio) / Math.max(1, bbox.width);
  const minutes = tickMinutes.find((one) => one * 60 >= tickPixels * perPixel) ?? 2 * day;
  const midnight = new Date(from * 1000).setHours(0, 0, 0, 0);
  const all = Array.from({ length: (until - midnight / 1000) / 60 / minutes + 2 }, (_, at) =>
    new Date(midnight).setMinutes(at * minutes),
  );
  // A label at the right edge would be cut.
  return all.map((timeMs) => timeMs / 1000).filter((at) => at >= from && at <= until - (tickPixels / 3) * perPixel);
}

function tickTexts(_plot: uPlot, splits: number[]): string[] {
  return splits.map((seconds) => (clockOf(seconds * 1000) === "00:00" ? dayOf : clockOf)(seconds * 1000));
}
