/**
 * Draws line charts as SVG. Colours follow the light or dark mode of the viewer, by a media query in the SVG itself.
 */

import { type Scale, type ScaleKind, scaleOf } from "./scale.ts";

export interface Axis {
  /** The name of the quantity, with its unit. */
  readonly label: string;
  readonly scale: ScaleKind;
  /** Values to label on the axis. By default, the scale chooses them. */
  readonly ticks?: readonly number[];
  readonly format?: (value: number) => string;
}

export interface Point {
  readonly x: number;
  readonly y: number;
  /** The lowest and highest measured value. They are drawn as an error bar. */
  readonly low?: number;
  readonly high?: number;
}

export interface Line {
  readonly name: string;
  readonly points: readonly Point[];
  readonly dashed?: boolean;
  /** Index of the colour, 0 to 3. Related lines share a colour. */
  readonly colour: number;
}

export interface Chart {
  readonly title: string;
  readonly x: Axis;
  readonly y: Axis;
  readonly lines: readonly Line[];
}

const width = 560;
const height = 360;
const legendRow = 18;
const margin = { left: 78, right: 24, bottom: 52 } as const;
/** Colours for light and dark mode. Lines can also be distinguished by their marks. */
const colours = [
  ["#0b5fa5", "#58a6ff"],
  ["#b3470b", "#ff9b5c"],
  ["#1a7f37", "#56d364"],
  ["#8250df", "#c297ff"],
] as const;

/** Formats a number with three significant digits and thousands separators. */
export function plainNumber(value: number): string {
  const rounded = Number(value.toPrecision(3));
  return rounded.toLocaleString("en", { maximumFractionDigits: 6 });
}

/** Escapes the special characters of XML. */
export function escapeXml(text: string): string {
  const names: Readonly<Record<string, string>> = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;" };
  return text.replace(/[&<>"]/g, (character) => names[character] as string);
}

/** Draws the chart as an SVG document. Throws `RangeError` if a value cannot be shown on its axis. */
export function drawChart(chart: Chart): string {
  const points = chart.lines.flatMap((line) => line.points);
  const ys = points.flatMap(({ y, low = y, high = y }) => [y, low, high]);
  const area = new PlotArea(
    scaleOf(
      chart.x.scale,
      points.map(({ x }) => x),
      chart.x.ticks,
    ),
    scaleOf(chart.y.scale, ys, chart.y.ticks),
    chart.lines.length,
  );
  const parts = [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" role="img">`,
    `<title>${escapeXml(chart.title)}</title>`,
    styleSheet(),
    `<rect class="ground" width="${width}" height="${height}"/>`,
    text(width / 2, 22, chart.title, "middle", "title"),
    ...horizontals(chart.y, area),
    ...verticals(chart.x, area),
    ...chart.lines.flatMap((line, at) => drawLine(line, at, area)),
    "</svg>",
  ];
  return `${parts.join("\n")}\n`;
}

/** Converts values to coordinates in the image. */
class PlotArea {
  readonly xs: Scale;
  readonly ys: Scale;
  readonly top: number;
  readonly bottom = height - margin.bottom;

  constructor(xs: Scale, ys: Scale, lines: number) {
    this.xs = xs;
    this.ys = ys;
    this.top = 44 + legendRow * Math.ceil(lines / 2);
  }

  /** A margin keeps the marks of the outermost values off the frame. */
  x(value: number): number {
    const inner = width - margin.left - margin.right - 32;
    return round(margin.left + 16 + this.xs.at(value) * inner);
  }

  y(value: number): number {
    return round(this.bottom - this.ys.at(value) * (this.bottom - this.top));
  }
}

function round(value: number): number {
  return Math.round(value * 10) / 10;
}

function text(x: number, y: number, words: string, anchor: "start" | "middle" | "end", style = ""): string {
  return `<text x="${x}" y="${y}" text-anchor="${anchor}"${style === "" ? "" : ` class="${style}"`}>${escapeXml(words)}</text>`;
}

function horizontals({ label, format = plainNumber }: Axis, area: PlotArea): readonly string[] {
  const middle = round((area.top + area.bottom) / 2);
  const title = `<text transform="translate(18 ${middle}) rotate(-90)" text-anchor="middle">${escapeXml(label)}</text>`;
  const lines = area.ys.ticks.map((tick) => {
    const y = area.y(tick);
    return `<line class="grid" x1="${margin.left}" y1="${y}" x2="${width - margin.right}" y2="${y}"/>${text(margin.left - 8, round(y + 4), format(tick), "end")}`;
  });
  return [...lines, title];
}

function verticals({ label, format = plainNumber }: Axis, area: PlotArea): readonly string[] {
  const { bottom } = area;
  const markers = area.xs.ticks.map((tick) => {
    const x = area.x(tick);
    return `<line class="axis" x1="${x}" y1="${bottom}" x2="${x}" y2="${bottom + 5}"/>${text(x, bottom + 20, format(tick), "middle")}`;
  });
  const frame = `<line class="axis" x1="${margin.left}" y1="${bottom}" x2="${width - margin.right}" y2="${bottom}"/>`;
  return [frame, ...markers, text(round((margin.left + width - margin.right) / 2), height - 10, label, "middle")];
}

function drawLine({ name, points, dashed = false, colour }: Line, at: number, area: PlotArea): readonly string[] {
  const style = `c${colour}${dashed ? " dashed" : ""}`;
  const path = points.map(({ x, y }) => `${area.x(x)},${area.y(y)}`).join(" ");
  const bars = points.flatMap(({ x, low, high }) => {
    if (low === undefined || high === undefined || area.y(low) === area.y(high)) return [];
    return [
      `<line class="${style} bar" x1="${area.x(x)}" y1="${area.y(low)}" x2="${area.x(x)}" y2="${area.y(high)}"/>`,
    ];
  });
  const markers = points.map(({ x, y }) => marker(area.x(x), area.y(y), colour, dashed));
  return [
    ...legend(name, style, at, colour, dashed),
    ...bars,
    `<polyline class="${style}" points="${path}"/>`,
    ...markers,
  ];
}

/** Draws a name in the legend above the chart, which has two names per row. */
function legend(name: string, style: string, at: number, colour: number, dashed: boolean): readonly string[] {
  const x = margin.left + (at % 2) * 236;
  const y = 42 + legendRow * Math.floor(at / 2);
  return [
    `<line class="${style}" x1="${x}" y1="${y}" x2="${x + 26}" y2="${y}"/>`,
    marker(x + 13, y, colour, dashed),
    text(x + 34, y + 4, name, "start"),
  ];
}

/** Draws a circle, square, diamond or triangle, depending on the colour. Marks of dashed lines are hollow. */
function marker(x: number, y: number, colour: number, hollow: boolean): string {
  const style = `class="c${colour} ${hollow ? "hollow" : "full"}"`;
  if (colour === 0) return `<circle ${style} cx="${x}" cy="${y}" r="3.5"/>`;
  if (colour === 1) return `<rect ${style} x="${round(x - 3.5)}" y="${round(y - 3.5)}" width="7" height="7"/>`;
  const shape = colour === 2 ? "M0-4.5 4.5 0 0 4.5-4.5 0z" : "M0-4.5 4.5 4-4.5 4z";
  return `<path ${style} transform="translate(${x} ${y})" d="${shape}"/>`;
}

function styleSheet(): string {
  const ground = (dark: 0 | 1): string => (dark === 0 ? "#ffffff" : "#0d1117");
  const rules = (dark: 0 | 1): string => {
    const [ink, grid] = dark === 0 ? ["#1f2328", "#d8dee4"] : ["#e6edf3", "#30363d"];
    const own = colours
      .map((colour, at) => `.c${at}{stroke:${colour[dark]}}.c${at}.full{fill:${colour[dark]}}`)
      .join("");
    return `.ground{fill:${ground(dark)}}text{fill:${ink}}.axis{stroke:${ink}}.grid{stroke:${grid}}${own}.hollow{fill:${ground(dark)}}`;
  };
  const common =
    "text{font:12px system-ui,sans-serif}.title{font-size:14px;font-weight:600}polyline{fill:none;stroke-width:2}line{stroke-width:2}.axis,.grid{stroke-width:1}.bar{stroke-width:1;opacity:.6}.dashed{stroke-dasharray:6 4}.full,.hollow{stroke-width:1.5}";
  return `<style>${common}${rules(0)}@media(prefers-color-scheme:dark){${rules(1)}}</style>`;
}
