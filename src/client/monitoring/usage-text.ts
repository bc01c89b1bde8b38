/** The words and figures of graphs, for the terminal and for the page. */

import type { SeriesName, Values } from "../../monitoring/usage/series.ts";
import { formatBytes } from "../values/size.ts";

interface UsagePoint extends Values {
  readonly timeMs: number;
}

type UsageAnnotation = { readonly timeMs: number } & Readonly<Record<"kind" | "vm" | "from" | "to", string>>;

/** `UsageResponse`, without the types of Node.js that the generated messages need. */
export interface UsageData extends Readonly<Record<"fromMs" | "untilMs" | "stepMs" | "cpus" | "memoryBytes", number>> {
  readonly range: string;
  readonly points: readonly UsagePoint[];
  readonly latest: UsagePoint | null;
  readonly marks: readonly UsageAnnotation[];
  readonly missing: readonly string[];
}

export interface Graph {
  readonly title: string;
  readonly series: readonly { readonly name: SeriesName; readonly label: string }[];
  readonly format: (value: number) => string;
  /** The capacity of the VM or machine, in this graph's unit and as text. 0 and empty if it is unknown. */
  readonly limit?: (usage: UsageData) => readonly [number, string];
  /** Without a limit, the axis reaches at least this value, so that an idle VM has a flat curve. */
  readonly leastTop: number;
}

const bytes = (value: number): string => formatBytes(Math.round(value));
const traffic = { format: (value: number) => `${bytes(value)}/s`, leastTop: 4_096 };

export const graphs: readonly Graph[] = [
  {
    title: "Processor",
    series: [{ name: "cpuPercent", label: "" }],
    format: (value) => `${Number(value.toFixed(value < 10 ? 1 : 0))} %`,
    limit: ({ cpus }) => (cpus === 0 ? [0, ""] : [100, `${cpus} ${cpus === 1 ? "CPU" : "CPUs"}`]),
    leastTop: 100,
  },
  {
    title: "Memory",
    series: [{ name: "memoryBytes", label: "" }],
    format: bytes,
    limit: ({ memoryBytes }) => [memoryBytes, memoryBytes === 0 ? "" : bytes(memoryBytes)],
    leastTop: 2 ** 20,
  },
  {
    title: "Disk",
    series: [
      { name: "diskRead", label: "read" },
      { name: "diskWritten", label: "written" },
    ],
    ...traffic,
  },
  {
    title: "Network",
    series: [
      { name: "received", label: "received" },
      { name: "sent", label: "sent" },
    ],
    ...traffic,
  },
];

export function measured(points: readonly UsagePoint[], name: SeriesName): readonly number[] {
  return points.flatMap((point) => point[name] ?? []);
}

/** Annotations of one kind that follow each other closely, such as those of a drain. */
export interface AnnotationGroup {
  readonly timeMs: number;
  readonly kind: string;
  readonly text: string;
}

/** A worker's annotations name the VMs. A VM's annotations are never grouped. */
export function annotationGroups({ marks, stepMs }: UsageData, isWorker: boolean): readonly AnnotationGroup[] {
  const groups: [UsageAnnotation, ...UsageAnnotation[]][] = [];
  for (const annotation of marks) {
    const isLike = ([{ kind, from, to, timeMs }]: (typeof groups)[number]): boolean =>
      kind === annotation.kind &&
      from === annotation.from &&
      to === annotation.to &&
      annotation.timeMs - timeMs < 2 * stepMs;
    const group = isWorker ? groups.findLast(isLike) : undefined;
    if (group === undefined) groups.push([annotation]);
    else group.push(annotation);
  }
  return groups.map(([{ timeMs, kind, from, to }, ...others], at) => {
    const names = [...new Set(groups[at]?.map(({ vm }) => vm))];
    const who = !isWorker ? "" : others.length < 3 ? ` of ${names.join(", ")}` : ` of ${names.length} VMs`;
    return { timeMs, kind, text: `${kind === "failover" ? "Failover" : "Move"}${who} from ${from} to ${to}` };
  });
}
