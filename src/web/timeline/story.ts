/**
 * The level "Decisions" of the timeline: what happened to one workload, and where it ran.
 *
 * The facts are spread over the traces of all nodes, and the lines of a failed node are often missing. `happenings.ts`
 * puts them into one order. `Teller` reads them in this order, and makes a row with a sentence for each relevant step
 * of a node, change of the workload, and change of a lease. It also draws bars in the lane of each node:
 *
 * - `runs`: the node has a process of the workload that is not frozen. This comes from the lines of that node. If these
 *   are missing, it comes from the reports of that node in the log.
 * - `maybe`: the node has fallen silent or lost its lease, and the workload may still run there.
 * - `silent`: the leader has received no renewal from the node.
 *
 * The bar of a workload ends with the lease of its node, unless the workload is pinned. If two nodes have such a bar at
 * the same time, the story sets `mayHaveRunTwice`. This file only presents the traces; the verdict comes from `verify`.
 */

import type { TracedVmChange, TraceLine } from "../../trace/event.ts";
import { shortName } from "../../base/workload-name.ts";
import type { Sentence, Step, Timeline } from "../page-data.ts";
import { bold, listed, say, seconds, timelineHref } from "../sentence.ts";
import { Bars } from "./bars.ts";
import { type Decision, type Happening, happeningsOf } from "./happenings.ts";
import type { Landmark, Subject } from "./landmarks.ts";
import { isViolation, lineStep, mostRows, type NodeStep, type StepContext, stepId, withLanes } from "./step-context.ts";
import { workloadSentence } from "./step-sentences.ts";
import { standardDetails } from "../../client/vms/vm-words.ts";

export interface Story {
  readonly timeline: Timeline;
  /** The check has accepted the lines of all rows. */
  readonly isChecked: boolean;
  /**
   * The bars of two nodes overlap, or a worker has found the workload alive after its deadline or after it had moved.
   */
  readonly mayHaveRunTwice: boolean;
  /** The fencing confirmations for machines that hosted the workload. */
  readonly assertions: readonly string[];
  /** Earlier rows are left out. */
  readonly isCut: boolean;
}

type Expiry = Extract<TraceLine, { readonly event: "ExpireLease" }>;

export const starts = ["LaunchVm", "AdoptVm", "ContinueVm", "ThawVm"];
export const ends = ["VmEnded", "SuspendVm", "FreezeVm"];
/** Events that get no row, because a row beside them says the same. */
const unshown = [
  "ReportVm",
  "OpenDisk",
  "AskDriver",
  "DriverDone",
  "DestroyFile",
  "ObserveGuest",
  "ObserveLink",
  "ObserveFirewall",
];
const alive = ["starting", "running", "paused"];

export function storyOf(subject: Subject, landmarks: readonly Landmark[], context: StepContext): Story {
  const teller = new Teller(subject.name, context);
  const happenings = happeningsOf(subject, landmarks, context.events);
  for (const [at, happening] of happenings.entries()) teller.tell(happening, () => happenings.slice(at + 1));
  return teller.story();
}

class Teller {
  readonly #vm: string;
  readonly #context: StepContext;
  readonly #rows: NodeStep[] = [];
  readonly #runs = new Bars();
  readonly #silences = new Bars();
  /** The nodes whose bars come from their reports in the log, because their own lines are missing. */
  readonly #reported = new Set<string>();
  /** The nodes on which the workload is pinned, so that its process outlives the lease. */
  readonly #free = new Set<string>();
  /** The nodes on which the process is frozen. A restarted daemon traces that before it adopts the process. */
  readonly #frozen = new Set<string>();
  /** The nodes that lost their lease while they hosted the workload, and have no new lease yet. */
  readonly #expired = new Set<string>();
  /** For each node, the last generation for which its own lines show a process. */
  readonly #started = new Map<string, number>();
  readonly #assertions = new Set<string>();
  #last: TracedVmChange | undefined;
  #hasSurvived = false;

  constructor(vm: string, context: StepContext) {
    this.#vm = vm;
    this.#context = context;
  }

  /** `later` returns the timeline entries after this one. */
  tell(happening: Happening, later: () => readonly Happening[]): void {
    if (happening.is === "change") this.#change(happening);
    else if (happening.is === "lease") this.#lease(happening);
    else if (happening.line.event === "ExpireLease") this.#expiry(happening.line, later);
    else {
      this.#beforeLoss(happening.line, later);
      this.#step(happening.line, happening.startMs);
    }
  }

  story(): Story {
    const count = this.#rows.length;
    const first = Math.max(0, count - mostRows);
    const rows = this.#rows.slice(first);
    const stretches = [this.#silences, this.#runs].flatMap((bars) => bars.from(first, count));
    return {
      timeline: withLanes(rows, stretches, this.#context.nameOf, this.#context.checked !== null),
      isChecked: rows.every(({ isUnchecked }) => isUnchecked !== true),
      mayHaveRunTwice: this.#runs.overlaps || this.#hasSurvived,
      assertions: [...this.#assertions],
      isCut: first > 0,
    };
  }

  #has(node: string): boolean {
    const isOwner = this.#last?.owner === node && this.#last.toDesired !== "absent";
    return isOwner || this.#runs.kindAt(node) !== undefined || this.#expired.has(node);
  }

  /** Returns the number of the new row. */
  #add(line: TraceLine, row: NodeStep): number {
    const href = timelineHref({ about: this.#vm, level: "messages", at: stepId(line) });
    return this.#rows.push({ ...row, links: [{ label: "Every message around this step", href }] }) - 1;
  }

  #step(line: TraceLine, startMs: number): void {
    const { node, event } = line;
    // A starting daemon also writes `VmEnded` for the directory of a replica, where the VM has never run.
    const isOfCopy = line.event === "VmEnded" && line.how === "unknown" && !this.#started.has(node) && !this.#has(node);
    if (line.event === "FindOverdueVm" && line.overdueMs <= line.killBudgetMs && !line.runs) return;
    const isShown = "vm" in line ? !unshown.includes(event) && !isOfCopy : this.#has(node);
    const isFoundFrozen = event === "AdoptVm" && this.#frozen.has(node);
    const text = isFoundFrozen
      ? say`${this.#context.nameOf(node)} finds the frozen process of ${bold(shortName(this.#vm))}`
      : workloadSentence(line, this.#context.nameOf);
    if (text === null || !(isShown || isViolation(line, this.#context))) return;
    const timeMs = event === "Restart" && startMs > 0 ? startMs : undefined;
    const row = this.#add(line, { ...lineStep(line, this.#context), text, timeMs });
    if (event === "Restart") this.#silences.end(node, row);
    if (event === "FreeVm") this.#free.add(node);
    if (event === "FreezeVm") this.#frozen.add(node);
    if (event === "ThawVm" || event === "VmEnded") this.#frozen.delete(node);
    const isOverdue = line.event === "FindOverdueVm" && line.overdueMs > line.killBudgetMs;
    if (event === "EndSurvivor" || isOverdue) this.#hasSurvived = true;
    if (starts.includes(event) && !isFoundFrozen) {
      this.#reported.delete(node);
      if ("generation" in line) this.#started.set(node, line.generation);
      this.#runs.begin(node, "runs", row);
    }
    if (ends.includes(event)) this.#free.delete(node);
    if (ends.includes(event) || (event === "LoseLease" && !this.#free.has(node))) this.#runs.end(node, row);
  }

  /**
   * Adds the start of a worker's silence before its own loss of the lease. The silence is known only from the leader's
   * `ExpireLease`, which comes later.
   */
  #beforeLoss(line: TraceLine, later: () => readonly Happening[]): void {
    const isLoss = line.event === "LoseLease" || (line.event === "VmEnded" && line.how === "lease-expired");
    if (!isLoss || !this.#has(line.node) || this.#expired.has(line.node)) return;
    const next = later().find((one) =>
      one.is === "lease"
        ? one.lease.node === line.node
        : one.line.event === "ExpireLease" && one.line.worker === line.node,
    );
    if (next?.line.event === "ExpireLease") this.#fallSilent(next.line, later);
  }

  #fallSilent(expiry: Expiry, later: () => readonly Happening[]): void {
    const { worker, silentMs } = expiry;
    if (this.#silences.kindAt(worker) !== undefined) return;
    const ended = later().find((next) => next.is === "lease" && next.lease.node === worker);
    const endMs = ended?.is === "lease" ? this.#eventAt(ended.index)?.timeMs : undefined;
    const runs = this.#runs.kindAt(worker) !== undefined;
    const doubt = runs ? `. ${shortName(this.#vm)} may still run there` : "";
    const row = this.#add(expiry, {
      id: `${stepId(expiry)}:silent`,
      node: worker,
      isBad: true,
      text: say`${bold(this.#context.nameOf(worker))} falls silent${doubt}`,
      timeMs: endMs === undefined ? undefined : endMs - silentMs,
    });
    this.#silences.begin(worker, "silent", row);
    if (runs) this.#runs.begin(worker, "maybe", row);
  }

  #expiry(line: Expiry, later: () => readonly Happening[]): void {
    if (!this.#has(line.worker)) return;
    const { nameOf } = this.#context;
    this.#fallSilent(line, later);
    if (line.asserted) this.#assertions.add(line.asserted);
    const step = lineStep(line, this.#context, [["Why it may do that", expiryReason(line, nameOf)]]);
    this.#add(line, { ...step, text: workloadSentence(line, nameOf) ?? [] });
  }

  #lease(decision: Extract<Happening, { is: "lease" }>): void {
    const { node, held, off } = decision.lease;
    if (!this.#has(node)) return;
    const name = this.#context.nameOf(node);
    if (held) {
      const row = this.#decided(decision, say`${name} may run VMs${this.#expired.delete(node) ? " again" : ""}`);
      this.#silences.end(node, row);
      // A worker asks for a lease only when its processes with a deadline have ended.
      if (this.#reported.has(node) && !this.#free.has(node)) this.#runs.end(node, row);
      else if (this.#runs.kindAt(node) === "maybe") this.#runs.begin(node, "runs", row);
      return;
    }
    this.#expired.add(node);
    const text = off ? say`An operator confirms that ${bold(name)} is off` : say`The lease of ${bold(name)} has ended`;
    const row = this.#decided(decision, text);
    if (off) this.#assertions.add(this.#eventAt(decision.index)?.text ?? `${name} is off`);
    if (off || !this.#free.has(node)) this.#runs.end(node, row);
    else if (this.#runs.kindAt(node) !== undefined) this.#runs.begin(node, "maybe", row);
  }

  #change(decision: Extract<Happening, { is: "change" }>): void {
    const { change } = decision;
    const { owner, generation, fromObserved, toObserved, toDesired } = change;
    const before = this.#last;
    this.#last = change;
    // True if the workload was already running before the first change in the trace lines.
    const wasAlive = before === undefined && change.fromDesired !== "absent" && alive.includes(fromObserved);
    if (wasAlive && alive.includes(toObserved) && !this.#started.has(owner)) this.#beginReported(change, -1);
    const text = changeSentence(change, before, this.#context.nameOf);
    const event = this.#eventAt(decision.index);
    const row = this.#decided(
      decision,
      text ?? say`${bold(shortName(this.#vm))} changes${event?.text ? `: ${standardDetails(event)}` : ""}`,
    );
    for (const node of this.#reported) {
      const isOver = node !== owner || toDesired === "absent" || !alive.includes(toObserved);
      if (isOver && this.#reported.delete(node)) this.#runs.end(node, row);
    }
    const isNews = fromObserved !== toObserved || (before !== undefined && before.owner !== owner);
    const isKnown = (this.#started.get(owner) ?? -1) >= generation || this.#runs.kindAt(owner) !== undefined;
    if (isNews && alive.includes(toObserved) && !isKnown) this.#beginReported(change, row);
  }

  #beginReported({ owner, bond }: TracedVmChange, row: number): void {
    this.#reported.add(owner);
    if (bond !== undefined) this.#free.add(owner);
    this.#runs.begin(owner, "runs", row);
  }

  #decided(decision: Exclude<Happening, { is: "step" }>, text: Sentence): number {
    const { index, line, leader, stored } = decision;
    const event = this.#eventAt(index);
    const why: NonNullable<Step["why"]> = [["Who decided", deciders(decision, this.#context.nameOf)]];
    const isReport = decision.is === "lease" || decision.change.fromObserved !== decision.change.toObserved;
    const isCreation = decision.is === "change" && decision.change.fromDesired === "absent";
    return this.#add(line, {
      ...lineStep(line, this.#context, why, "Allowed. All nodes that have applied this entry agree on it."),
      id: `${index}:${decision.is}`,
      text,
      node: leader,
      stored: stored ?? [],
      entry: index,
      timeMs: event?.timeMs,
      // Hide the author `@local` of a worker's report, because no person has made it.
      by: (isReport && !isCreation && event?.by === "@local" ? "" : event?.by) || undefined,
    });
  }

  /** Returns the event of the entry at `index`. Skips elections, which repeat the time of an earlier entry. */
  #eventAt(index: number): StepContext["events"][number] | undefined {
    return this.#context.events.find((event) => event.index === index && event.kind !== "leader");
  }
}

/** Returns null if the entry changes only settings. */
function changeSentence(
  change: TracedVmChange,
  before: TracedVmChange | undefined,
  nameOf: (node: string) => string,
): Sentence | null {
  const { owner, fromDesired, toDesired, fromObserved, toObserved, move, generation } = change;
  const vm = bold(shortName(change.vm));
  if (toDesired === "absent") return say`${vm} is deleted`;
  if (fromDesired === "absent" || (before !== undefined && before.owner !== owner))
    return owner === "" ? say`${vm} waits for a worker` : say`${vm} is assigned to ${bold(nameOf(owner))}`;
  if (move?.index === change.index)
    return say`${vm} is asked to move${move.to && ` to ${nameOf(move.to)}`}${move.live ? " by live migration" : ""}`;
  const verbs: Readonly<Record<string, string>> = { running: "run", stopped: "stop", paused: "pause" };
  if (fromDesired !== toDesired) return say`${vm} is asked to ${verbs[toDesired] ?? `be ${toDesired}`}`;
  if (before !== undefined && before.generation !== generation && toDesired === "running")
    return say`${vm} is asked to start again`;
  if (fromObserved === toObserved) return null;
  return say`${nameOf(owner)} reports: ${vm} ${toObserved === "failed" ? "has" : "is"} ${toObserved}`;
}

function deciders({ index, leader, stored }: Decision, nameOf: (node: string) => string): string {
  const name = nameOf(leader);
  if (stored === null) return `${name} decided entry ${index}. Its lines are missing here, so another node shows it.`;
  if (stored.length === 0) return `${name} decided entry ${index} alone, as the only voter.`;
  return `${name} proposed entry ${index}, and ${listed(stored.map(nameOf).sort())} stored it before it was decided.`;
}

function expiryReason(line: Expiry, nameOf: (node: string) => string): string {
  const { failoverAfterMs, leaseMs, killBudgetMs, driftPermille, asserted } = line;
  const leader = nameOf(line.node);
  const worker = nameOf(line.worker);
  if (asserted) return `An operator has confirmed that the machine of ${worker} is off: ${asserted}`;
  const factor = (1000 + driftPermille) / 1000;
  const sum = `${seconds(leaseMs)} × ${factor} + ${seconds(killBudgetMs)} = ${seconds(leaseMs * factor + killBudgetMs)}`;
  return (
    `${leader} may give up ${worker} after ${seconds(failoverAfterMs)} of silence. By then ${worker} has itself ` +
    `ended or frozen the VMs that are not pinned to it, even if its clock is ${driftPermille / 10} % slow: ${sum}.`
  );
}
