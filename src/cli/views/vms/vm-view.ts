/** VMs as answers. The desired and the observed state are separate (row S5). */

import type { GuestMachine } from "../../../core/state-machine/model/vms/qemu-record.ts";
import type {
  HealthCheck,
  Placement,
  PlacementPolicy,
  RestartPolicy,
  VmExit,
  VmRecord,
  VmSpec,
} from "../../../core/state-machine/model/records.ts";
import { killText } from "../../../core/state-machine/texts/event-wording.ts";
import { stateWords } from "../../../core/state-machine/texts/state-text.ts";
import type { NetworkFirewall } from "../../../daemon/worker/networks/firewall-status.ts";
import type {
  DiskDamage,
  VmInspectResponse,
  VmResponse,
  VmScrub,
  VmView,
} from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import { formatDuration } from "../../../client/values/duration.ts";
import { damageText } from "../../../client/disks/damage-text.ts";
import { freshnessJson, freshnessNotes } from "../freshness.ts";
import type { Tone } from "../../terminal/paint.ts";
import { formatHealthCheck } from "../../../client/settings/health-check.ts";
import { printable } from "../../../client/values/printable.ts";
import { formatMebibytes } from "../../../client/values/size.ts";
import { type Cell, renderFields } from "../table.ts";
import type { ReplicaView } from "../../../daemon/services/disks/replica-view.ts";
import type { SettingDetails } from "../../../daemon/services/vms/setting-details.ts";
import {
  differingSettings,
  type SettingName,
  settingNames,
  settingValue,
} from "../../../core/state-machine/model/vms/vm-settings.ts";
import { settingText } from "../../../client/settings/setting-forms.ts";
import { settingsIn, type ViewedSettings } from "../../../client/vms/viewed-settings.ts";
import { counted } from "../../../base/counted.ts";
import { parsed } from "../../../client/vms/vm-details.ts";
import { choiceText, eventWords, exitWords, waitingWords } from "../../../client/vms/vm-words.ts";
import type { ShownEvent } from "../../../core/state-machine/state/events.ts";
import { troublesOf } from "../../../client/vms/vm-condition.ts";
import { toneOf, troublesJson, withTroubles } from "../trouble-cells.ts";
import { firewallFields, publishedText } from "./firewall-view.ts";

/** Details of a VM that the daemon sends as JSON. */
interface VmDetails extends SettingDetails, Pick<VmRecord, "attempts" | "killed" | "startsWithCluster"> {
  readonly guest?: GuestMachine;
  readonly secondCopy?: ReplicaView;
  readonly damages?: readonly DiskDamage[];
  readonly storedIn?: string;
  readonly storageFailure?: string;
  readonly sharedPool?: string;
  readonly scrub?: VmScrub;
  /** `to` is null until the worker is chosen. */
  readonly move?: { readonly to: string | null; readonly live: boolean };
  readonly healthCheck?: HealthCheck;
  readonly health?: string;
  /** Why it is unhealthy. */
  readonly healthDetail?: string;
  /** Why it does not run yet: "waits for …". */
  readonly waiting?: string;
  /** Why the guest reaches no other machine. */
  readonly isolated?: string;
  /** The settings of its bridges that cut the guest off. */
  readonly firewall?: readonly NetworkFirewall[];
  readonly bridgeWarnings?: readonly string[];
  /** What the QEMU of a worker lacks, deprecates or refuses. */
  readonly qemuWarnings?: readonly string[];
  /** Why its processes have the rights of the daemon. */
  readonly unconfined?: string;
  /** What happens to its process at the end of the lease, and why it is killed although the cluster freezes guests. */
  readonly onLeaseLoss?: string;
  readonly killReason?: string;
  /** Set if its disk requests have hung for a minute. */
  readonly diskStall?: string;
  /** Why the guest gets its changed disks only at its next start. */
  readonly diskWaitsFor?: string;
  /** Addresses of the guest, as far as they are known. */
  readonly addresses?: readonly string[];
}

export function vmStatus({ vm, freshness }: VmResponse): Answer {
  if (vm === null)
    return {
      json: { vm: null, freshness: freshnessJson(freshness) },
      text: () => "unknown",
      notes: freshnessNotes(freshness),
    };
  const jobs = vm.jobs.map(({ kind, user, percent }) => ({ kind, user: user || null, percent: percent ?? null }));
  return {
    json: { ...vmJson(vm), jobs, freshness: freshnessJson(freshness) },
    notes: freshnessNotes(freshness),
    namesNodes: true,
    text: (paint) => renderFields(fieldsOf(vm), paint),
  };
}

/** Shows all details: as JSON for programs; for people the fields, the process and the VM's events. */
export function vmInspected({ vm, freshness, record, history, run, missing }: VmInspectResponse): Answer {
  const events = parsed<readonly VmEvent[]>(history) ?? [];
  const process = parsed<Run>(run);
  return {
    json: {
      vm: vm && vmJson(vm),
      record: parsed(record),
      history: events,
      run: process,
      freshness: freshnessJson(freshness),
    },
    notes: [
      ...freshnessNotes(freshness),
      ...(missing === "" ? [] : [`its owner could not be asked for the process: ${missing}`]),
    ],
    namesNodes: true,
    text: (paint) => {
      const fields = vm === null ? [] : fieldsOf(vm).filter(([word]) => word !== "pid");
      const processFields = process === null ? [] : runFields(process);
      const lines = events.map(
        ({ timeMs, what, text, phrase, index }) =>
          `  ${new Date(timeMs).toISOString()}  ${what}${text === "" ? "" : `: ${eventWords(text, phrase)}`}  (index ${index})`,
      );
      return [
        renderFields([...fields, ...processFields], paint),
        paint("quiet", "history"),
        ...lines.map(printable),
      ].join("\n");
    },
  };
}

type VmEvent = Pick<ShownEvent, "index" | "timeMs" | "what" | "text" | "phrase">;

/** The process of the VM, as its worker reports it. */
interface Run {
  readonly directory: string;
  readonly console: string;
  readonly process: {
    readonly pid: number;
    readonly state: string | null;
    readonly generation: number;
    readonly argv: readonly string[];
  } | null;
  readonly watchdog: { readonly pid: number; readonly alive: boolean } | null;
}

function runFields({ directory, console, process, watchdog }: Run): readonly (readonly [string, Cell])[] {
  const state = process && (process.state === null ? "gone" : `state ${process.state}`);
  return [
    ["process", process && `${process.pid}, ${state}, started for generation ${process.generation}`],
    [
      "arguments",
      process === null || process.argv.length === 0 ? null : process.argv.map((word) => JSON.stringify(word)).join(" "),
    ],
    ["watchdog", watchdog && `${watchdog.pid}, ${watchdog.alive ? "alive" : "gone"}`],
    ["directory", directory],
    ["console", console],
  ];
}

/** In these states, a requested change may not happen soon. */
const obstacles = ["waiting", "failed", "frozen", "unreachable", "unknown"];

/** Returns a suffix with the VM's state. Empty if `done` says it all, as "stopped" and "will stop" usually do. */
export function stateAfter(done: string, { observed, desired }: VmView): string {
  if (done.startsWith("will ") && !obstacles.includes(observed)) return "";
  const state = stateWords(observed, desired);
  return done === state || done === `is ${state}` ? "" : `: ${state}`;
}

/** The answer of a change. `done` says what happened to the VM: "created". `where` precedes its worker. */
export function vmChanged(name: string, done: string, { vm, index }: VmResponse, where = "on"): Answer {
  return {
    json: { name, index, vm: vm === null ? null : vmJson(vm) },
    text: () => {
      if (vm === null) return `VM ${name} ${done}`;
      return `VM ${name} ${done} ${where} ${vm.ownerName || vm.ownerId}${stateAfter(done, vm)}`;
    },
  };
}

/** Returns a VM for programs. Unknown values are null, and texts that contain JSON are parsed. */
export function vmJson(vm: VmView): Record<string, unknown> {
  const { name, uuid, driver, cpus, memoryMib, diskMib, image, ownerId, ownerName, desired, observed } = vm;
  const { generation, changedIndex, doing, movingTo, advice, failure, exit, placement, pid, details } = vm;
  return {
    name,
    uuid,
    driver,
    cpus,
    memoryMib,
    diskMib,
    image,
    ownerId,
    ownerName,
    desired,
    observed,
    generation,
    changedIndex,
    doing,
    movingTo,
    advice,
    ...parsed<VmDetails>(details),
    troubles: troublesJson(troublesOf(vm)),
    notInForce: vm.notInForce,
    pid: pid || null,
    failure: failure || null,
    exit: parsed<VmExit>(exit),
    placement: parsed<Placement>(placement),
  };
}

function fieldsOf(vm: VmView): readonly (readonly [string, Cell])[] {
  const troubles = troublesOf(vm).filter(({ label }) => label !== vm.observed);
  return withTroubles(recordFields(vm), "observed", troubles);
}

function recordFields(vm: VmView): readonly (readonly [string, Cell])[] {
  const placement = parsed<Placement>(vm.placement);
  const details = parsed<VmDetails>(vm.details) ?? {};
  const {
    restart = null,
    bootDeadlineMs,
    attempts = 0,
    healthCheck,
    labels = [],
    place,
    isolated,
    unconfined,
    addresses = [],
    description,
  } = details;
  const settings = settingsIn(vm);
  return [
    ["name", vm.name],
    ["description", description ?? null],
    ["observed", observedCell(vm)],
    ["desired", vm.desired],
    ["owner", vm.ownerName || vm.ownerId],
    ["move", moveCell(vm, details)],
    ...vm.jobs.map(({ summary }) => ["job", summary] as const),
    ["progress", progressCell(vm, details)],
    ["health", healthCell(vm)],
    ["reason", waitingCell(vm)],
    ["stalled", details.diskStall === undefined ? null : { text: details.diskStall, tone: "bad" }],
    ["starts", details.startsWithCluster === true ? "with the cluster; see `blixard cluster health`" : null],
    ["advice", vm.advice || null],
    ["pid", vm.pid || null],
    ["failure", vm.failure === "" ? null : { text: vm.failure, tone: "bad" }],
    ["ended", exitWords(vm.exit)],
    [
      "last stop",
      details.killed === undefined ? null : { text: killText(vm.name, details.killed.afterMs), tone: "warning" },
    ],
    ...machineFields(vm, details),
    ["stored in", storedInCell(vm, details)],
    ["replica", replicaCell(vm, details)],
    ["scrub", scrubText(details)],
    ...(details.damages ?? []).map(damageField),
    ["addresses", addresses.join(", ") || null],
    ["publishes", publishedText(settings.present) || null],
    ...firewallFields(settings.present, details.firewall),
    ["access", isolated === undefined ? null : { text: `no other machine: ${isolated}`, tone: "warning" }],
    ...(details.bridgeWarnings ?? []).map((text) => ["bridge", { text, tone: "warning" }] as const),
    ...(details.qemuWarnings ?? []).map((text) => ["qemu", { text, tone: "warning" }] as const),
    ["unconfined", unconfined === undefined ? null : { text: unconfined, tone: "warning" }],
    ["on lease loss", [details.onLeaseLoss, details.killReason].filter(Boolean).join(": ") || null],
    ["restart", restart && restartText(restart, attempts)],
    ["boot deadline", bootDeadlineMs === undefined ? null : formatDuration(bootDeadlineMs)],
    ["health check", healthCheck === undefined ? null : formatHealthCheck(healthCheck)],
    ["labels", labels.join(", ") || null],
    ["placement rules", place === undefined ? null : placementPolicyText(place)],
    ...otherSettings(settings),
    ["next start", nextStartText(settings)],
    ["placement", placement && placementText(placement, vm.diskMib > 0 && details.sharedPool === undefined)],
    ["uuid", vm.uuid],
    ["generation", vm.generation],
    ["changed", `in log entry ${vm.changedIndex}`],
  ];
}

function damageField(damage: DiskDamage): readonly [string, Cell] {
  const text = damageText(damage);
  return damage.enlarged ? ["enlarged", { text, tone: "warning" }] : ["damage", { text, tone: "bad" }];
}

/** The rows of a move and of a resync have their own progress. */
function progressCell({ doing }: VmView, { move, secondCopy }: VmDetails): Cell {
  const isResync = secondCopy?.state === "empty" || secondCopy?.state === "behind" || secondCopy?.movesTo !== undefined;
  return doing === "" || move !== undefined || isResync ? null : doing;
}

function moveCell({ doing }: VmView, { move }: VmDetails): Cell {
  if (move === undefined) return null;
  const text = `${move.live ? "live" : "cold"}, to ${move.to ?? "another worker"}${doing === "" ? "" : `: ${doing}`}`;
  return { text, tone: "warning" };
}

function storedInCell({ jobs }: VmView, { storedIn, storageFailure, sharedPool, move }: VmDetails): Cell {
  if (storedIn === undefined) return sharedPool === undefined ? null : `Ceph pool ${sharedPool}`;
  const isMoving = move !== undefined || jobs.some(({ kind }) => kind === "relocate");
  const until = isMoving ? "its disks have moved" : "the VM is stopped or restarted";
  const why = storageFailure === undefined ? `, until ${until}` : `: ${storageFailure}`;
  return { text: `pool ${storedIn}${why}`, tone: "warning" };
}

function replicaCell({ doing }: VmView, { secondCopy }: VmDetails): Cell {
  if (secondCopy === undefined) return null;
  const { worker, state, lacks, movesTo, reason = "no worker is chosen for it" } = secondCopy;
  const move = movesTo === undefined ? "" : `; moves to ${movesTo}${doing === "" ? "" : `: ${doing}`}`;
  if (state === "in-sync" && lacks !== undefined)
    return { text: `in sync on ${worker}, but cannot take over: ${worker} ${lacks}${move}`, tone: "warning" };
  if (state === "in-sync") return `in sync on ${worker}${move}`;
  if (state === "none") return { text: `none: ${reason}`, tone: "warning" };
  return { text: doing === "" ? `${state} on ${worker}` : `${state}: ${doing}`, tone: "warning" };
}

function scrubText({ scrub }: VmDetails): string | null {
  if (scrub === undefined) return null;
  const { completedMs, nextMib } = scrub;
  const last =
    completedMs === 0 ? "none completed on this worker" : `last completed ${new Date(completedMs).toISOString()}`;
  return nextMib === 0 ? last : `${last}; the next one has reached ${formatMebibytes(nextMib)}`;
}

/** The settings for which `fieldsOf` has lines of their own. */
const withOwnLine: readonly SettingName[] = [
  "description",
  "driver",
  "image",
  "program",
  "cpus",
  "cpu",
  "memory",
  "disk",
  "volume",
  "publish",
  "allow",
  "share",
  "device",
  "restart",
  "health",
  "boot-deadline",
  "label",
  "placement",
  "replicas",
];

function otherSettings({ present, hidden }: ViewedSettings): readonly (readonly [string, Cell])[] {
  return settingNames
    .filter((name) => !withOwnLine.includes(name))
    .map((name) => {
      const text = settingText(name, hidden.includes(name) || settingValue(name, present));
      return [name.replaceAll("-", " "), text === "none" ? null : text];
    });
}

function nextStartText({ present, wanted }: ViewedSettings): string | null {
  const waiting = differingSettings(present, wanted);
  return waiting.map((name) => `${name} ${settingText(name, settingValue(name, wanted))}`).join("; ") || null;
}

/** What the guest sees as its machine. */
function machineFields(vm: VmView, details: VmDetails): readonly (readonly [string, Cell])[] {
  const { disks = [], diskWaitsFor, boot, folders = [], devices = [], guest } = details;
  return [
    ["driver", vm.driver],
    ["cpus", vm.cpus],
    ["processor", guest === undefined ? (details.cpu ?? null) : `${guest.model}, in QEMU ${guest.version}`],
    ["memory", formatMebibytes(vm.memoryMib)],
    [
      "disk",
      vm.diskMib === 0
        ? "none"
        : `${formatMebibytes(vm.diskMib)}${disks.length === 0 ? "" : `: ${disks.map(diskText).join(", ")}`}`,
    ],
    [
      "disk change",
      diskWaitsFor === undefined ? null : { text: `waits for the next start: ${diskWaitsFor}`, tone: "warning" },
    ],
    [
      "image",
      boot === undefined
        ? vm.image
        : `none; boots from its disk by ${(details.firmware ?? boot.firmware) === "bios" ? "BIOS" : "UEFI"}`,
    ],
    ["shares", folders.map(({ name, path }) => `${name}=${path}`).join(", ") || null],
    ["devices", devices.join(", ") || null],
  ];
}

export function restartText({ when, limit, backoffMs }: RestartPolicy, attempts: number): string {
  const limited = limit === 0 ? "" : `, ${counted(limit, "time")}`;
  return `${when}${limited}, after ${formatDuration(backoffMs)} and twice as long each time; started again ${counted(attempts, "time")} so far`;
}

/** Describes the requested placement. */
function placementPolicyText({
  strategy,
  label,
  near = [],
  apart = [],
  preferNear = [],
  preferApart = [],
}: PlacementPolicy): string {
  const lists = [
    ["near", near],
    ["apart from", apart],
    ["rather near", preferNear],
    ["rather apart from", preferApart],
  ] as const;
  const affinity = lists
    .filter(([, labels]) => labels.length > 0)
    .map(([word, labels]) => `${word} ${labels.join(" and ")}`);
  return [label === undefined ? strategy : `${strategy} ${label}`, ...affinity].join(", ");
}

function placementText({ strategy, score, rejected }: Placement, hasDisk: boolean): string {
  const others = rejected.map(({ node, reason }) => `not ${node}: ${reason}`);
  return [`worker ${choiceText(strategy, hasDisk)}`, `${formatMebibytes(score)} left free`, ...others].join("; ");
}

/** Shows the observed state in its colour, or in that of a trouble. */
export function observedCell(vm: VmView, observed = vm.observed): Cell {
  const [trouble] = troublesOf(vm);
  if (trouble !== undefined && trouble.label !== observed) return { text: observed, tone: toneOf(trouble) };
  const tones: Readonly<Record<string, Tone>> = {
    running: "good",
    failed: "bad",
    starting: "warning",
    stopping: "warning",
    pausing: "warning",
    paused: "warning",
    waiting: "warning",
    unreachable: "warning",
    unknown: "warning",
    frozen: "warning",
    deleting: "warning",
    pending: "warning",
    stopped: "quiet",
  };
  const tone = tones[observed];
  return tone === undefined ? observed : { text: observed, tone };
}

/** Null if the VM has no health check. */
export function healthCell({ details }: VmView, isShort = false): Cell {
  const { health, healthDetail = "" } = parsed<VmDetails>(details) ?? {};
  if (health === undefined) return null;
  const tones: Readonly<Record<string, Tone>> = { healthy: "good", unhealthy: "bad" };
  return {
    text: isShort || healthDetail === "" ? health : `${health}: ${healthDetail}`,
    tone: tones[health] ?? "quiet",
  };
}

/** Shows the addresses of the guest; null if none is known. */
export function addressesCell({ details }: VmView): string | null {
  return parsed<VmDetails>(details)?.addresses?.join(", ") ?? null;
}

/** Shows why the VM waits. Null if it does not. */
export function waitingCell({ details }: VmView): Cell {
  const waiting = waitingWords(parsed<VmDetails>(details));
  return waiting === undefined ? null : { text: waiting, tone: "warning" };
}

function diskText({ name, diskMib, isDetached }: NonNullable<VmSpec["disks"]>[number]): string {
  return `${name} ${formatMebibytes(diskMib)}${isDetached === true ? " (detached)" : ""}`;
}
