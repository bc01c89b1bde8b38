/**
 * Counts events and prints all metrics in the text format of Prometheus. Counting an event costs a few additions, so it
 * may happen for every write. Everything else is read only when the metrics are requested.
 */

import {
  allMetrics,
  type CounterName,
  type HistogramName,
  type LabelsOf,
  type MetricName,
  type MetricRow,
  type ReadName,
  table,
} from "./table.ts";

export const contentType = "text/plain; version=0.0.4; charset=utf-8";

export class Counter {
  value = 0;

  add(count = 1): void {
    this.value += count;
  }
}

export class Histogram {
  readonly #bounds: readonly number[];
  /** The number of values in each bucket, then their sum. Numbers in an array need no object of their own. */
  readonly #counts: Float64Array;

  constructor(bounds: readonly number[]) {
    this.#bounds = bounds;
    this.#counts = new Float64Array(bounds.length + 2);
  }

  observe(value: number): void {
    const bounds = this.#bounds;
    const counts = this.#counts;
    let bucket = 0;
    while (bucket < bounds.length && value > (bounds[bucket] as number)) bucket += 1;
    counts[bucket] = (counts[bucket] as number) + 1;
    counts[bounds.length + 1] = (counts[bounds.length + 1] as number) + value;
  }

  /** Returns the lines of the format. `labels` are those of the series. */
  lines(name: string, labels: string): string {
    let count = 0;
    const buckets = [...this.#bounds, Infinity].map((bound, at) => {
      count += this.#counts[at] ?? 0;
      const le = `le="${bound === Infinity ? "+Inf" : bound}"`;
      return `${name}_bucket{${labels === "" ? le : `${labels},${le}`}} ${count}\n`;
    });
    const sum = this.#counts.at(-1);
    return `${buckets.join("")}${name}_sum${braced(labels)} ${sum}\n${name}_count${braced(labels)} ${count}\n`;
  }
}

/** Passes the present value of a metric to the registry. */
export type Report = <Name extends ReadName>(name: Name, labels: LabelsOf<Name>, value: number) => void;

export class Registry {
  readonly #counted = new Map<MetricName, Map<string, Counter | Histogram>>();
  readonly #sources: ((report: Report) => void)[] = [];

  /** Returns the counter of a series. Keep it: a search for each event would cost more than counting. */
  counter<Name extends CounterName>(name: Name, labels: LabelsOf<Name>): Counter {
    return this.#series(name, labels, () => new Counter());
  }

  histogram<Name extends HistogramName>(name: Name, labels: LabelsOf<Name>): Histogram {
    return this.#series(name, labels, () => new Histogram(table[name].buckets));
  }

  /** Deletes the counted series of a group that this node has left. */
  forgetGroup(group: string): void {
    const label = textOf({ group });
    for (const family of this.#counted.values())
      for (const labels of family.keys()) if (labels.split(",").includes(label)) family.delete(labels);
  }

  /** `source` reports present values. It is called whenever the metrics are requested. */
  addSource(source: (report: Report) => void): void {
    this.#sources.push(source);
  }

  /** Returns all metrics in the order of the table. */
  text(): string {
    const read = new Map<MetricName, string>();
    const report: Report = (name, labels, value) =>
      void read.set(name, `${read.get(name) ?? ""}${name}${braced(textOf(labels))} ${value}\n`);
    for (const source of this.#sources) source(report);
    return Object.entries(allMetrics as Readonly<Record<string, MetricRow>>)
      .map(([key, { type, help }]) => {
        const name = key as MetricName;
        const counted = [...(this.#counted.get(name) ?? [])].map(([labels, series]) =>
          series instanceof Counter ? `${name}${braced(labels)} ${series.value}\n` : series.lines(name, labels),
        );
        const lines = `${counted.join("")}${read.get(name) ?? ""}`;
        return lines === "" ? "" : `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines}`;
      })
      .join("");
  }

  #series<Series extends Counter | Histogram>(
    name: MetricName,
    labels: Readonly<Record<string, string>>,
    create: () => Series,
  ): Series {
    let family = this.#counted.get(name);
    if (family === undefined) this.#counted.set(name, (family = new Map()));
    const key = textOf(labels);
    let series = family.get(key) as Series | undefined;
    if (series === undefined) family.set(key, (series = create()));
    return series;
  }
}

function textOf(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([label, value]) => `${label}="${value.replace(/[\\"]/g, "\\$&").replaceAll("\n", "\\n")}"`)
    .join(",");
}

const braced = (labels: string): string => (labels === "" ? "" : `{${labels}}`);
