/** The page of one VM, service or task. */

import { fullName } from "../../base/workload-name.ts";
import { comesFromFile, settingText, wordsOf } from "../../client/settings/setting-forms.ts";
import { formatMebibytes } from "../../client/values/size.ts";
import { settingsIn } from "../../client/vms/viewed-settings.ts";
import { choiceText } from "../../client/vms/vm-words.ts";
import { userAddress } from "../../core/state-machine/model/networks/nic.ts";
import type { Placement, VmSpec } from "../../core/state-machine/model/records.ts";
import { damageText } from "../../client/disks/damage-text.ts";
import { rollbackNotes } from "../../client/snapshots/snapshot-notes.ts";
import { killText } from "../../core/state-machine/texts/event-wording.ts";
import type { ClusterEvent, DiskDamage, SnapshotView } from "../../transport/messages.generated.ts";
import { type SettingName, settingNames, settingValue } from "../../core/state-machine/model/vms/vm-settings.ts";
import { disksOf } from "../../core/state-machine/model/disks/volume-layout.ts";
import type { State, Timeline, WorkloadPage } from "../page-data.ts";
import { commandText } from "../../client/values/printable.ts";
import { asSentence } from "../sentence.ts";
import { eventRows } from "../timeline/event-rows.ts";
import { type ClusterState, namesIn, pastOf } from "./cluster-state.ts";
import { manualReason } from "./placement-reason.ts";
import { settingTexts, firewallLines } from "./setting-texts.ts";
import { canStartWithoutDisk, hasLocalDisk, type Workload } from "./workloads.ts";
import { inOwnWords } from "../../core/state-machine/texts/phrase-match.ts";
import { replicaState } from "./protection.ts";

const latestSteps = 12;
const mostWorkers = 5;

/** The names that a restore gives to the former content of the disks. */
const isBeforeRestore = /^before-(?:restore-)?\d{4}(?:-\d\d){5}/;

const titles: Readonly<Record<string, string>> = {
  cpus: "CPUs",
  label: "Labels",
  publish: "Ports",
  allow: "Firewall",
  storage: "Pool",
  share: "Shared folders",
  device: "PCI devices",
  health: "Health check",
  "health-interval": "Checked every",
  "health-timeout": "Check timeout",
  "health-threshold": "Failed checks",
  "restart-backoff": "Restart delay",
  "nic-model": "Network card",
  cdrom: "Second CD",
  cpu: "Processor",
  tpm: "TPM",
  hyperv: "Hyper-V",
  "ssh-key": "SSH keys",
  command: "Program",
  env: "Environment",
  cwd: "Directory",
};
/** Settings that the list of settings omits, because other parts of the page show them. */
const elsewhere: readonly SettingName[] = ["description", "disk", "volume", "replicas"];

export interface ListedSnapshots {
  readonly snapshots: readonly SnapshotView[];
  /** Why the list may be incomplete. */
  readonly warnings: readonly string[];
}

export const noSnapshots: ListedSnapshots = { snapshots: [], warnings: [] };

export interface WorkloadParts {
  /** The level "Decisions"; null if the user may not read traces, or they are not read yet. */
  readonly story: Timeline | null;
  readonly snapshots: ListedSnapshots;
}

export function workloadPage(state: ClusterState, workload: Workload, parts: WorkloadParts): WorkloadPage {
  const { view, details, row, group } = workload;
  const nameOf = namesIn(state);
  const { events } = pastOf(state, fullName(row.kind, row.name));
  const { present } = settingsIn(view);
  const disks = disksOf(details.disks === undefined ? present : { ...present, disks: details.disks });
  const isQemu = row.kind === "vm" && view.driver === "qemu";
  return {
    is: "workload",
    row,
    group,
    desired: view.desired,
    sinceMs: events.findLast(({ what }) => what === view.observed)?.timeMs ?? null,
    description: details.description ?? "",
    advice: asSentence(
      view.advice ||
        (details.killed === undefined ? "" : `at its last stop, ${killText(view.name, details.killed.afterMs)}`),
    ),
    canStartWithoutDisk: canStartWithoutDisk(workload),
    mayHaveScreen: isQemu && view.image !== "default",
    mayHaveCd: isQemu && (view.image !== "default" || present.cdrom !== undefined),
    canAddDisk: isQemu,
    placement: placementOf(workload, events, nameOf),
    disks: disks.map(({ name, diskMib, isDetached }) => [
      `${name}${isDetached ? " (detached)" : ""}`,
      formatMebibytes(diskMib),
    ]),
    secondCopy: replicaOf(state, workload),
    sharedPool: details.sharedPool ?? "",
    snapshots: parts.snapshots.snapshots.map((one) => {
      const { snapshot, createdMs, nodeName } = one;
      const effects = rollbackNotes(one).map((note) => asSentence(note));
      return {
        name: snapshot,
        createdMs,
        isAutomatic: isBeforeRestore.test(snapshot),
        worker: nodeName === row.worker || details.sharedPool !== undefined ? "" : nodeName,
        effects,
      };
    }),
    diskWarnings: [...diskNotes(details), ...parts.snapshots.warnings].map((warning) => asSentence(warning)),
    settings: settingsOf(workload),
    steps: parts.story === null ? eventRows(events.slice(-latestSteps), nameOf) : endOf(parts.story),
  };
}

function diskNotes({ damages = [], diskWaitsFor }: Workload["details"]): readonly string[] {
  const waiting = diskWaitsFor === undefined ? [] : [`a change of the disks waits for the next start: ${diskWaitsFor}`];
  return [...damages.map(damageNote), ...waiting];
}

function damageNote(damage: DiskDamage): string {
  return `${damage.enlarged ? "enlarged" : "damaged"}, ${damageText(damage)}. \`blixard volume acknowledge ${damage.vm}\` ends this warning`;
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

function placementOf(
  workload: Workload,
  events: readonly ClusterEvent[],
  nameOf: (node: string) => string,
): WorkloadPage["placement"] {
  const { node, strategy, score, rejected } = JSON.parse(workload.view.placement) as Placement;
  if (node === "") return [];
  const reason =
    strategy === "manual" && hasLocalDisk(workload) ? manualReason(events, nameOf) : choiceText(strategy, false);
  return [
    { worker: nameOf(node), reason, free: formatMebibytes(score) },
    ...rejected.slice(0, mostWorkers).map((other) => ({
      worker: nameOf(other.node),
      reason:
        other.score === undefined ? inOwnWords(String(other.reason), "", { "is-owner": () => "had it before" }) : "",
      free: other.score === undefined ? "" : formatMebibytes(other.score),
    })),
  ];
}

function replicaOf(cluster: ClusterState, workload: Workload): State | null {
  const { secondCopy } = workload.details;
  if (secondCopy === undefined) return null;
  const { worker, state, lacks, movesTo } = secondCopy;
  const { word, tone, reason } = replicaState(cluster, workload);
  if (state === "none") return { word, tone, reason };
  // The word of this page names the worker already.
  const why = reason.replace(`on ${worker}`, "").replace(/^; /, "");
  const isDoubtful = word === "replica silent" || word === "replica unknown";
  return {
    word: `replica on ${worker} ${isDoubtful ? "was last" : "is"} ${state.replace("-", " ")}${movesTo === undefined ? "" : `, and moves to ${movesTo}`}`,
    tone,
    reason: lacks === undefined ? why : `it cannot take over: ${worker} ${lacks}`,
  };
}

function settingsOf({ view, details, row }: Workload): WorkloadPage["settings"] {
  const { present, wanted, hidden } = settingsIn(view);
  const unused: readonly SettingName[] = row.kind === "vm" ? elsewhere : [...elsewhere, "driver", "image"];
  const settings = settingNames
    .filter((name) => !unused.includes(name))
    .flatMap((name) => {
      const [now = {}, next = {}] = [present, wanted].map((spec) => textsOf(name, spec, hidden.includes(name)));
      const unconfirmed = view.notInForce.find(({ setting, why }) => setting === name && why !== "next-start");
      const doubt = unconfirmed === undefined ? "" : `\nThis is not in force yet: ${unconfirmed.reason}.`;
      return Object.keys({ ...(unconfirmed && { [name]: "" }), ...now, ...next }).map((flag) => {
        const later =
          now[flag] === next[flag] ? "" : ` (${next[flag]?.replaceAll("\n", "; ") ?? "none"} from its next start on)`;
        const title = titles[flag] ?? flag.charAt(0).toUpperCase() + flag.slice(1).replaceAll("-", " ");
        return [title, (now[flag] ?? "none") + later + doubt] as const;
      });
    });
  const addresses = details.addresses?.filter((address) => address !== userAddress) ?? [];
  return addresses.length === 0 ? settings : [...settings, ["Address", addresses.join(", ")]];
}

/** Returns the parts of a setting by their flags, without those that are not set. */
function textsOf(name: SettingName, spec: VmSpec, isHidden: boolean): Readonly<Record<string, string>> {
  const value = settingValue(name, spec);
  if (name === "memory") return { memory: formatMebibytes(spec.memoryMib) };
  if (name === "allow" && spec.driver === "qemu") return { allow: firewallLines(spec).join("\n") };
  if (name === "cpus" && value === 0) return { cpus: "none reserved" };
  if (isHidden || (comesFromFile(name) && value !== null)) return { [name]: settingText(name, isHidden || value) };
  const textOf = (word: unknown): string =>
    word === true ? "yes" : name === "program" ? commandText([word].flat() as string[]) : [word].flat().join(" ");
  const words = Object.entries(wordsOf(name, value));
  return Object.fromEntries(words.map(([flag, word]) => [flag, settingTexts[flag]?.(spec).join("\n") ?? textOf(word)]));
}
