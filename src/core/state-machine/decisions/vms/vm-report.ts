/**
 * Decisions about the reports of a worker on its VMs. A user can ask for a start, but only a report makes a VM
 * `running`. The report `gone` removes the record of a deleted VM.
 *
 * A report may be committed late or twice, even after its daemon has crashed. So it passes these checks:
 *
 * 1. It must name the uuid, the owner and the generation that the VM has (`strayReport`).
 * 2. Its state must be allowed after the last report on this generation (`mayFollow`).
 * 3. A repetition is accepted, and changes nothing.
 *
 * So no late report can revive a VM that has ended, or affect a later start. The report of an interruption gives the VM
 * its next generation, so that the worker may start it again.
 */

import type { VmCommand } from "../../model/commands.ts";
import { accept, refuse, type Decision, type Refused } from "../../model/decision.ts";
import type { VmDesired, VmExit, VmRecord } from "../../model/records.ts";
import { pinningLevel, levelOf } from "../../model/level.ts";
import { recordVmEvent } from "../../state/events.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { withNextSettings } from "../../model/vms/vm-size.ts";
import { answerFor, noSuchVm } from "./vm-answer.ts";

export type VmReport = Extract<VmCommand, { kind: "vm-report" }>;
type Reported = VmReport["observed"];

/**
 * The complete table of allowed reports, by the requested state and the last observed state of the same generation.
 * `fresh` means that the executor has not reported on this generation yet. A VM that has ended stays ended until a new
 * generation, so a late `running` report cannot revive it.
 */
const mayFollow: Readonly<Record<VmDesired, Readonly<Record<"fresh" | VmRecord["observed"], readonly Reported[]>>>> = {
  running: {
    fresh: ["starting", "running", "stopped", "failed"],
    pending: [],
    starting: ["starting", "running", "stopped", "failed"],
    running: ["running", "stopped", "failed"],
    paused: [],
    stopped: ["stopped"],
    failed: ["failed"],
  },
  paused: {
    fresh: ["paused", "stopped", "failed"],
    pending: [],
    starting: [],
    running: [],
    paused: ["paused", "stopped", "failed"],
    stopped: ["stopped"],
    failed: ["failed"],
  },
  stopped: {
    fresh: ["stopped", "failed"],
    pending: ["stopped", "failed"],
    starting: [],
    running: [],
    paused: [],
    stopped: ["stopped"],
    failed: ["stopped", "failed"],
  },
  deleted: {
    fresh: ["stopped", "failed", "gone"],
    pending: [],
    starting: [],
    running: [],
    paused: [],
    stopped: ["stopped", "failed", "gone"],
    failed: ["stopped", "failed", "gone"],
  },
};

/**
 * Decides a report. A report about a former VM of the same name, from another node or about an older generation is
 * refused.
 */
export function decideReport(state: ReplicatedState, report: VmReport, index: number): Decision {
  const vm = state.vms.get(report.name);
  if (vm === undefined) return noSuchVm(report.name);
  const refused = strayReport(vm, report) ?? wrongStep(vm, report);
  if (refused !== null) return refused;
  if (report.observed === "gone") return accept(answerFor(vm, true), { table: "vm", key: vm.spec.name, record: null });
  if (report.interrupted === true) return decideInterruption(state, vm, report, index);
  if (isRepetition(vm, report)) return accept(answerFor(vm, false));
  const { output: _, rollbacks, ...kept } = vm;
  // A VM that has ended has no memory to migrate.
  const { migration, ...settled } = kept;
  const isOver = report.observed === "stopped" || report.observed === "failed";
  const record: VmRecord = {
    ...(migration?.live === true && isOver ? settled : kept),
    ...(report.output === undefined ? {} : { output: report.output }),
    ...(rollbacks === undefined || report.observed === "running" ? {} : { rollbacks }),
    observed: report.observed,
    observedGeneration: report.generation,
    exit: copyOf(report.exit),
    failure: report.failure,
    changedIndex: index,
  };
  // Pending settings apply once the old process is gone. A `paused` report that overtakes a restart is about the old
  // process; only below `pinningLevel` does it count as a new one.
  const isUp = report.observed === "running" || (report.observed === "paused" && levelOf(state) < pinningLevel);
  const isNewProcess = isOver || (isUp && (vm.freshFrom ?? 0) > (vm.next?.generation ?? Infinity));
  const settledRecord = isNewProcess ? withNextSettings(record) : record;
  return accept(answerFor(record, true), { table: "vm", key: vm.spec.name, record: settledRecord });
}

/**
 * Decides the next start of a VM that was interrupted. The restart policy is not asked, and does not count this start.
 * The VM keeps its reservation, but no live migration, because its memory is lost.
 */
function decideInterruption(state: ReplicatedState, vm: VmRecord, report: VmReport, index: number): Decision {
  const { name, generation, exit, failure } = report;
  const hasEnded = vm.observedGeneration === generation && vm.observed === "failed";
  if (vm.desired !== "running" || vm.waiting !== undefined || hasEnded)
    return refuse("WRONG_STATE", "report-impossible", name, vm.observed, vm.desired, generation, "interrupted");
  const { migration: _, ...kept } = withNextSettings(vm);
  const record: VmRecord = {
    ...kept,
    generation: generation + 1,
    observed: "pending",
    observedGeneration: generation,
    exit: copyOf(exit),
    failure: null,
    changedIndex: index,
  };
  const event = recordVmEvent(state, vm, "interrupted", failure ?? "");
  return accept(answerFor(record, true), event, { table: "vm", key: name, record });
}

/**
 * Refuses a report about a former VM of the same name, from another node or about an older generation. Returns null for
 * all others.
 */
export function strayReport(vm: VmRecord, report: Pick<VmReport, "uuid" | "node" | "generation">): Refused | null {
  const { name } = vm.spec;
  if (report.uuid !== vm.uuid) return refuse("CONFLICT", "report-uuid-differs", name, vm.uuid, report.uuid);
  if (report.node !== vm.owner) return refuse("CONFLICT", "report-owner-differs", name, vm.owner, report.node);
  if (report.generation === vm.generation) return null;
  return refuse("CONFLICT", "report-generation-differs", name, vm.generation, report.generation);
}

function wrongStep(vm: VmRecord, report: VmReport): Refused | null {
  const was = vm.observedGeneration === vm.generation ? vm.observed : "fresh";
  if (mayFollow[vm.desired][was].includes(report.observed)) return null;
  return refuse(
    "WRONG_STATE",
    "report-impossible",
    vm.spec.name,
    vm.observed,
    vm.desired,
    vm.generation,
    report.observed,
  );
}

function isRepetition(vm: VmRecord, report: VmReport): boolean {
  return (
    vm.observedGeneration === report.generation &&
    vm.observed === report.observed &&
    vm.failure === report.failure &&
    vm.output === report.output &&
    sameExit(vm.exit, report.exit)
  );
}

function sameExit(one: VmExit | null, other: VmExit | null): boolean {
  if (one === null || other === null) return one === other;
  return one.how === other.how && one.code === other.code && one.signal === other.signal;
}

function copyOf(exit: VmExit | null): VmExit | null {
  return exit === null ? null : { how: exit.how, code: exit.code, signal: exit.signal };
}
