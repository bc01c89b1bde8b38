/** `vm top` and `worker top`: the graphs of the page, with one line of characters for each curve. */

import type { UsageResponse } from "../../../transport/messages.generated.ts";
import type { SeriesName } from "../../../monitoring/usage/series.ts";
import type { Answer } from "../../terminal/answer.ts";
import type { Paint } from "../../terminal/paint.ts";
import { printable } from "../../../client/values/printable.ts";
import { type Column, renderTable } from "../table.ts";
import { type Graph, graphs, annotationGroups, measured } from "../../../client/monitoring/usage-text.ts";

interface Row {
  readonly title: string;
  readonly figures: readonly (string | null)[];
  readonly curve: string;
}

const bars = "▁▂▃▄▅▆▇█";
/** Possible widths of a graph. Each divides an hour, a day and a week evenly. Other columns need `figuresWidth`. */
const widths = [60, 48, 24, 12] as const;
const figuresWidth = 56;
const shownAnnotations = 8;

export function usageView(usage: UsageResponse, isWorker: boolean): Answer {
  return { json: usage, notes: usage.missing, text: (paint) => usageText(usage, isWorker, paint) };
}

function usageText(usage: UsageResponse, isWorker: boolean, paint: Paint): string {
  const width = widths.find((one) => one + figuresWidth <= (paint.columns ?? Infinity)) ?? 12;
  const annotations = annotationGroups(usage, isWorker);
  const signs = Array.from({ length: width }, () => " ");
  for (const { timeMs, kind } of annotations) {
    const at = columnOf(usage, timeMs, width);
    if (signs[at] !== "F") signs[at] = kind === "failover" ? "F" : "M";
  }
  const rows = [
    ...graphs.flatMap((graph) => rowsOf(graph, usage, width)),
    ...(annotations.length === 0 ? [] : [{ title: "moves", figures: [" ", " ", " "], curve: signs.join("") }]),
  ];
  const columns: readonly Column<Row>[] = [
    { heading: "", cell: ({ title }) => title, isWhole: true },
    ...["NOW", "AVERAGE", "PEAK"].map((heading, at): Column<Row> => ({
      heading,
      cell: ({ figures }) => figures[at] ?? null,
      right: true,
    })),
    { heading: `LAST ${usage.range.toUpperCase()}`, cell: ({ curve }) => curve, isWhole: true },
  ];
  const sizes = graphs.flatMap(({ limit }) => limit?.(usage)[1] || []);
  const title = [isWorker ? `worker ${usage.name}` : `${usage.name} on ${usage.worker}`, ...sizes].join(", ");
  const lines = annotations
    .slice(-shownAnnotations)
    .map(({ timeMs, text }) => `${paint("quiet", timeOf(timeMs))}  ${printable(text)}`);
  return [printable(title), "", renderTable(columns, rows, paint), ...(lines.length > 0 ? ["", ...lines] : [])].join(
    "\n",
  );
}

function rowsOf(
  { title, series, format, limit, leastTop }: Graph,
  usage: UsageResponse,
  width: number,
): readonly Row[] {
  const averages = series.map(({ name }) => columnAverages(usage, name, width));
  const top = Math.max(limit?.(usage)[0] || leastTop, ...averages.flat().map((value) => value ?? 0));
  const barOf = (value: number | null): string =>
    value === null ? " " : bars.charAt(Math.round((value / top) * (bars.length - 1)));
  return series.map(({ name, label }, at) => {
    const values = measured(usage.points, name);
    const figures = [usage.latest?.[name] ?? null, averageOf(values), values.length === 0 ? null : Math.max(...values)];
    return {
      title: `${title.toLowerCase()} ${label}`.trim(),
      figures: figures.map((value) => (value === null ? null : format(value))),
      curve: (averages[at] ?? []).map(barOf).join(""),
    };
  });
}

function columnAverages(usage: UsageResponse, name: SeriesName, width: number): readonly (number | null)[] {
  const columns = Array.from({ length: width }, (): number[] => []);
  for (const { timeMs, [name]: value } of usage.points)
    if (value !== null) columns[columnOf(usage, timeMs + usage.stepMs / 2, width)]?.push(value);
  return columns.map(averageOf);
}

function columnOf({ fromMs, untilMs }: UsageResponse, timeMs: number, width: number): number {
  return Math.max(0, Math.min(width - 1, Math.floor(((timeMs - fromMs) / (untilMs - fromMs)) * width)));
}

function averageOf(values: readonly number[]): number | null {
  return values.length === 0 ? null : values.reduce((sum, value) => sum + value) / values.length;
}

const timeOf = (timeMs: number): string => `${new Date(timeMs).toISOString().slice(0, 19)}Z`;
