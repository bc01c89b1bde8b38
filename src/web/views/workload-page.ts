/** The page of one VM, service or task. */

import { settingText, wordsOf } from "../../cli/flags/setting-forms.ts";
import { formatMebibytes } from "../../cli/flags/size.ts";
import { settingsIn } from "../../cli/views/vm-spec-view.ts";
import type { Placement } from "../../machine/model/records.ts";
import type { ClusterEvent, SnapshotView, VmView } from "../../transport/messages.generated.ts";
import { differingSettings, type SettingName, settingNames, settingValue } from "../../vm-settings.ts";
import { disksOf } from "../../volume-layout.ts";
import type { Kind, State, Timeline, WorkloadPage } from "../page-data.ts";
import { asSentence } from "../sentence.ts";
import { eventRows } from "../timeline/event-rows.ts";
import { type ClusterState, namesIn } from "./cluster-state.ts";
import { canStartWithoutDisk, type Workload } from "./workloads.ts";

const latestSteps = 12;
const mostWorkers = 5;

/** The settings that the dialogs have fields for. */
export const formSettings = ["cpus", "memory", "disk", "publish", "label", "restart", "description"] as const;

const titles: Readonly<Partial<Record<SettingName, string>>> = { cpus: "CPUs", label: "Labels", publish: "Ports" };
/** Other parts of the page show them. */
const elsewhere: readonly SettingName[] = ["description", "disk", "volume", "replicas"];

export interface WorkloadParts {
  /** The level "Decisions"; null if the user may not read traces, or they are not read yet. */
  readonly story: Timeline | null;
  readonly snapshots: readonly SnapshotView[];
}

export function workloadPage(state: ClusterState, workload: Workload, parts: WorkloadParts): WorkloadPage {
  const { view, details, row, group } = workload;
  const nameOf = namesIn(state);
  const events = eventsAbout(state, row.kind, row.name);
  const { present, wanted } = settingsIn(view);
  const disks = disksOf(details.disks === undefined ? present : { ...present, disks: details.disks });
  const isQemu = row.kind === "vm" && view.driver === "qemu";
  return {
    ...{ is: "workload", row, group, uuid: view.uuid, desired: view.desired },
    sinceMs: events.findLast(({ what }) => what === view.observed)?.timeMs ?? null,
    description: details.description ?? "",
    advice: asSentence(view.advice),
    canStartWithoutDisk: canStartWithoutDisk(workload),
    mayHaveScreen: isQemu && view.image !== "default",
    canAddDisk: isQemu,
    canMoveLive: isQemu && view.observed === "running",
    placement: placementOf(view, nameOf),
    disks: disks.map(({ name, diskMib, isDetached }) => [
      `${name}${isDetached ? " (detached)" : ""}`,
      formatMebibytes(diskMib),
    ]),
    secondCopy: secondCopyOf(workload),
    copyWorker: details.secondCopy?.worker ?? "",
    snapshots: parts.snapshots.map(({ snapshot, createdMs }) => ({ name: snapshot, createdMs })),
    settings: settingsOf(workload),
    form: Object.fromEntries(
      formSettings.map((name) => [name, [wordsOf(name, settingValue(name, wanted))[name] ?? ""].flat().join(" ")]),
    ),
    steps: parts.story === null ? eventRows(events.slice(-latestSteps), nameOf) : endOf(parts.story),
  };
}

export function eventsAbout({ events }: ClusterState, kind: Kind, name: string): readonly ClusterEvent[] {
  return events.filter((event) => event.kind === kind && event.subject === name);
}

/** Returns the last rows, without their details. */
function endOf({ lanes, rows, stretches }: Timeline): Timeline {
  const first = Math.max(0, rows.length - latestSteps);
  return {
    lanes,
    rows: rows.slice(first).map(({ why: _why, line: _line, links: _links, beginsUnchecked: _rule, ...row }) => row),
    stretches: stretches
      .map((bar) => ({ ...bar, from: Math.max(-0.5, bar.from - first), to: bar.to - first }))
      .filter(({ from, to }) => to > from),
  };
}

function placementOf({ placement }: VmView, nameOf: (node: string) => string): WorkloadPage["placement"] {
  const { node, strategy, score, rejected } = JSON.parse(placement) as Placement;
  if (node === "") return [];
  const words: Readonly<Record<string, string>> = {
    // A failover to the second copy names its worker, too.
    manual: "chosen by name, or for its disk",
    "most-available": "chosen, most room",
  };
  return [
    { worker: nameOf(node), reason: words[strategy] ?? `chosen by ${strategy}`, free: formatMebibytes(score) },
    ...rejected.slice(0, mostWorkers).map((other) => ({
      worker: nameOf(other.node),
      reason: other.score === undefined ? String(other.reason) : "",
      free: other.score === undefined ? "" : formatMebibytes(other.score),
    })),
  ];
}

function secondCopyOf({ details: { secondCopy } }: Workload): State | null {
  if (secondCopy === undefined) return null;
  const { worker, state } = secondCopy;
  if (state === "none") return { word: "no second copy", tone: "wait", reason: "no other worker has room" };
  return {
    word: `second copy on ${worker} is ${state.replace("-", " ")}`,
    tone: state === "in-sync" ? "good" : "wait",
    reason: "",
  };
}

function settingsOf({ view, details, row }: Workload): WorkloadPage["settings"] {
  const { present, wanted, hidden } = settingsIn(view);
  const later = differingSettings(present, wanted);
  const unused: readonly SettingName[] = row.kind === "vm" ? elsewhere : [...elsewhere, "driver", "image"];
  const textOf = (name: SettingName, spec: typeof present): string =>
    name === "memory"
      ? formatMebibytes(spec.memoryMib)
      : settingText(name, hidden.includes(name) || settingValue(name, spec));
  const settings = settingNames
    .filter((name) => !unused.includes(name))
    .map((name) => {
      const next = later.includes(name) ? ` (${textOf(name, wanted)} from its next start on)` : "";
      const title = titles[name] ?? name.charAt(0).toUpperCase() + name.slice(1).replaceAll("-", " ");
      return [title, textOf(name, present) + next] as const;
    })
    .filter(([, text]) => text !== "none");
  return details.addresses === undefined ? settings : [...settings, ["Address", details.addresses.join(", ")]];
}
