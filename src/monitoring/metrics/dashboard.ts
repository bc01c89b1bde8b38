/** Makes the dashboard for Grafana: a panel for each metric of the table. */

import { type MetricRow, sections } from "./table.ts";

const cluster = 'job="$job"';
const interval = "$__rate_interval";
const source = { type: "prometheus", uid: "${datasource}" };
const panelWidth = 8;
const panelHeight = 7;
const panelsInRow = 3;

interface Target {
  readonly expr: string;
  readonly legendFormat: string;
}

function targetsOf(name: string, { type, from, labels }: MetricRow): readonly Target[] {
  const own = Object.keys(labels);
  // The values of the whole cluster are equal on all nodes.
  const by = from === "cluster" || from === "leader" ? own : ["instance", ...own];
  const legendFormat = by.map((label) => `{{${label}}}`).join(" ");
  switch (type) {
    case "histogram":
      return [0.5, 0.99].map((quantile) => ({
        expr: `histogram_quantile(${quantile}, sum by (${["le", ...by].join(", ")}) (rate(${name}_bucket{${cluster}}[${interval}])))`,
        legendFormat: `p${quantile * 100} ${legendFormat}`.trim(),
      }));
    case "counter":
      return [{ expr: `sum by (${by.join(", ")}) (rate(${name}{${cluster}}[${interval}]))`, legendFormat }];
    case "gauge": {
      const isTime = unitOf(name, type) === "dateTimeFromNow";
      return [{ expr: `max by (${by.join(", ")}) (${name}{${cluster}})${isTime ? " * 1000" : ""}`, legendFormat }];
    }
  }
}

function unitOf(name: string, type: MetricRow["type"]): string {
  if (/_(timestamp|start_time)_seconds$/.test(name)) return "dateTimeFromNow";
  if (type === "counter") return name.includes("_seconds") ? "short" : "ops";
  if (name.endsWith("_seconds")) return "s";
  return name.endsWith("_bytes") ? "bytes" : "short";
}

/** Converts `blixard_raft_commit_duration_seconds` to `raft commit duration`. */
const titleOf = (name: string): string =>
  name
    .replace(/^blixard_/, "")
    .replace(/(_total|_seconds|_bytes|_info)+$/, "")
    .replaceAll("_", " ");

export function dashboard(): string {
  const panels: object[] = [];
  let y = 0;
  for (const [title, rows] of Object.entries(sections)) {
    panels.push({
      id: panels.length + 1,
      type: "row",
      title,
      collapsed: false,
      panels: [],
      gridPos: { x: 0, y, w: 24, h: 1 },
    });
    y += 1;
    const entries = Object.entries(rows as Readonly<Record<string, MetricRow>>);
    for (const [at, [name, row]] of entries.entries()) {
      const x = (at % panelsInRow) * panelWidth;
      const line = Math.floor(at / panelsInRow);
      panels.push({
        id: panels.length + 1,
        type: "timeseries",
        title: titleOf(name),
        description: row.help,
        datasource: source,
        gridPos: { x, y: y + line * panelHeight, w: panelWidth, h: panelHeight },
        fieldConfig: { defaults: { unit: unitOf(name, row.type), min: 0 }, overrides: [] },
        targets: targetsOf(name, row).map((target, number) => ({ refId: "AB"[number], datasource: source, ...target })),
      });
    }
    y += Math.ceil(entries.length / panelsInRow) * panelHeight;
  }
  const variables = [
    { name: "datasource", type: "datasource", query: "prometheus", label: "source" },
    {
      name: "job",
      type: "query",
      label: "cluster",
      datasource: source,
      refresh: 1,
      query: "label_values(blixard_build_info, job)",
    },
  ];
  return `${JSON.stringify(
    {
      uid: "blixard",
      title: "blixard",
      tags: ["blixard"],
      schemaVersion: 37,
      editable: true,
      refresh: "30s",
      time: { from: "now-6h", to: "now" },
      templating: { list: variables },
      panels,
    },
    null,
    2,
  )}\n`;
}
