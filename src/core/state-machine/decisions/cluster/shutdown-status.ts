/** Says how far the shutdown or the startup of the cluster is, for its commands and for `cluster health`. */

import { titleOf } from "../../../../base/workload-name.ts";
import { runsAsDesired } from "../../model/vms/health.ts";
import { levelOf } from "../../model/level.ts";
import type { VmRecord } from "../../model/records.ts";
import { startWithinMs } from "../../model/placement/reservation.ts";
import type { ShutdownPhase } from "../../model/cluster/shutdown-record.ts";
import { defaultStopTimeoutMs, stopTimeoutOf } from "../../model/vms/stop-timeout.ts";
import { isTask } from "../../model/vms/task-state.ts";
import { listVms, workerName } from "../../state/query.ts";
import { awaitedMachines, shutdownOf } from "../../state/shutdown.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { killText } from "../../texts/event-wording.ts";
import { standardText } from "../../texts/wording.ts";
import { isExpired } from "../failover/lease.ts";
import { startProblem } from "../placement/placement.ts";
import { bootingVms, lastGroup, liveGuests, orderOf, unstartedVms } from "./start-order.ts";
import { hasNoProcess } from "../vms/vm-patch.ts";

export interface ShutdownStatus {
  readonly phase: ShutdownPhase | "running";
  readonly sinceIndex: number;
  /** What the phase waits for. The text follows "waits for". */
  readonly waits: string;
  /** The longest time that the guests of this phase may take. */
  readonly waitMs: number;
  /** Number of the VMs and services that the startup has still to start. */
  readonly count: number;
  readonly warnings: readonly string[];
}

const nextStep = "its next step";
const mostNamed = 5;
const mostWarnings = 20;

export function shutdownStatus(state: ReplicatedState): ShutdownStatus {
  const { phase = "running", sinceIndex = 0 } = shutdownOf(state) ?? {};
  const unstarted = unstartedVms(state);
  const status = { phase, sinceIndex, waits: "", waitMs: 0, count: unstarted.length, warnings: [] } as const;
  if (phase === "running")
    return { ...status, warnings: unstarted.slice(0, mostWarnings).map((vm) => unstartedWarning(state, vm)) };
  if (phase === "starting") {
    const booting = bootingVms(state);
    const waitMs = sumOfGroups([...booting, ...unstarted], ({ spec }) => startWithinMs(spec));
    return { ...status, waits: startupWaits(state, booting), waitMs };
  }
  const warnings = endWarnings(state, sinceIndex).slice(0, mostWarnings);
  if (phase === "stopped") {
    const names = awaitedMachines(state).map(({ name }) => name);
    return {
      ...status,
      waits: names.length === 0 ? nextStep : `a new boot of ${names.sort().join(", ")}`,
      warnings,
    };
  }
  const live = liveGuests(state);
  const waits = live.length === 0 ? nextStep : `the shutdown of ${named(state, lastGroup(live))}`;
  return { ...status, waits, waitMs: sumOfGroups(live, (vm) => stopTimeoutOf(vm) ?? defaultStopTimeoutMs), warnings };
}

function startupWaits(state: ReplicatedState, booting: readonly VmRecord[]): string {
  if (booting.length === 0) return nextStep;
  return `${booting.every((vm) => runsAsDesired(vm)) ? "the health check" : "the start"} of ${named(state, booting)}`;
}

/** Returns the total time. VMs with the same start order run in parallel, and these groups run in sequence. */
function sumOfGroups(vms: readonly VmRecord[], timeOf: (vm: VmRecord) => number): number {
  const longest = new Map<number, number>();
  for (const vm of vms) longest.set(orderOf(vm), Math.max(timeOf(vm), longest.get(orderOf(vm)) ?? 0));
  return [...longest.values()].reduce((sum, ms) => sum + ms, 0);
}

function named(state: ReplicatedState, vms: readonly VmRecord[]): string {
  const names = vms
    .slice(0, mostNamed)
    .map(({ spec, owner }) => `${titleOf(spec.name)} on ${workerName(state, owner)}`);
  return `${names.join(", ")}${vms.length > mostNamed ? ` and ${vms.length - mostNamed} more` : ""}`;
}

/** Returns warnings about the guests that have not shut down cleanly. */
function endWarnings(state: ReplicatedState, sinceIndex: number): readonly string[] {
  return listVms(state).flatMap((vm) => {
    const { spec, owner, killed } = vm;
    const title = titleOf(spec.name);
    if (killed !== undefined && killed.index > sinceIndex) return [`${title}: ${killText(spec.name, killed.afterMs)}`];
    if (hasNoProcess(vm) || owner === "") return [];
    if (isExpired(state, owner))
      return [`${workerName(state, owner)} does not answer, so it has not confirmed the end of ${title}`];
    return isTask(vm) ? [`${title} runs until its machine is switched off, and then loses its attempt`] : [];
  });
}

function unstartedWarning(state: ReplicatedState, vm: VmRecord): string {
  const problem = startProblem(state, vm);
  const why = problem === null ? "" : `: ${standardText(problem.message, levelOf(state))}`;
  return `${titleOf(vm.spec.name)} ran before the shutdown of the cluster, and could not be started${why}. \`blixard cluster startup\` tries again, and a stop of it ends this warning`;
}
