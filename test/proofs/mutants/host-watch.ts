/**
 * Judges a simulated run without its traces. The hosts already notice a VM that runs twice, and lost data. This module
 * adds a guest that is changed or killed although the applied state of its worker gives no reason, and one that stays
 * down after all faults. `calm-days.ts` finds the other needless kills, and guests that stay frozen.
 *
 * A harm does not end the run at once, as it would not in a real cluster. So the nodes write the lines that follow it.
 */

import { isTestGuest } from "../../../src/core/state-machine/model/cluster/validation-record.ts";
import type { VmRecord } from "../../../src/core/state-machine/model/records.ts";
import { isTask } from "../../../src/core/state-machine/model/vms/task-state.ts";
import { isExpired } from "../../../src/core/state-machine/decisions/failover/lease.ts";
import { getVmByUuid } from "../../../src/core/state-machine/state/query.ts";
import type { MachineRequest } from "../../../src/core/loops/executor.ts";
import { isFrozen } from "../../../src/sim/node/guest-freezers.ts";
import type { Process } from "../../../src/sim/node/host.ts";
import { SimulatedNode } from "../../../src/sim/node/node.ts";
import { recordProblem, type World } from "../../../src/sim/world/world.ts";
import { killedNeedlessly, staysDown } from "./calm-days.ts";
import type { HarmKind, Symptom } from "./trial.ts";

const withoutEntry = "without an entry";

const harms: readonly (readonly [HarmKind, RegExp])[] = [
  ["runs twice", /VM \S+ (?:runs on \S+ and on|is started on \S+ while it runs on)| has two writers/],
  ["changed without an entry", new RegExp(`${withoutEntry}$`)],
  ["loses data", / has lost |a former link may still write|a mixture/],
  ["needless kill", new RegExp(`${killedNeedlessly}$`)],
  ["stays down", new RegExp(`${staysDown}$`)],
  // The simulator says this after all faults have ended.
  ["stays down", /: desired running, observed | is running and does not run| stays \w+ after a power failure/],
  ["stays down", /no progress after all faults: .*"observed":"(?!running)/],
  ["ignores a request", /: desired (?:stopped|paused), observed (?:running|starting)/],
];

const goesOnMs = 8_000;

/** Returns what the request does to a guest without a reason, or undefined. */
function unaskedChange(node: SimulatedNode, request: MachineRequest, launched: Set<string>): string | undefined {
  if (!("uuid" in request) || node.groupMember === null) return undefined;
  const record = getVmByUuid(node.groupMember.state, request.uuid);
  const vm = record?.owner === node.id ? record : undefined;
  const process = node.host.alive().find(({ uuid }) => uuid === request.uuid);
  if (request.kind === "launch" && request.incoming === "none") {
    const start = `${request.uuid} ${request.generation}`;
    if (launched.has(start)) return "started again";
    launched.add(start);
    return vm?.desired === "running" && vm.generation === request.generation ? undefined : "started";
  }
  if (process === undefined) return undefined;
  const isPaused = process.pause.has("user");
  if (request.kind === "pause") return vm?.desired === "paused" || isPaused ? undefined : "paused";
  if (request.kind === "resume" && process.isSuspended) return vm === undefined ? "continued" : undefined;
  if (request.kind === "resume") return vm?.desired === "running" || !isPaused ? undefined : "resumed";
  if (request.kind === "stop") return vm !== undefined && mustGoOn(node, vm, process) ? "stopped" : undefined;
  return undefined;
}

/** Whether the guest is up, wanted and covered by a lease, and nothing is wrong with it. */
function mustGoOn(node: SimulatedNode, vm: VmRecord, process: Process): boolean {
  const isWanted = vm.desired === vm.observed && vm.observedGeneration === vm.generation && vm.migration === undefined;
  const hasLease = (process.untilMs ?? Infinity) > node.clock.localMs() && !isExpired(node.groupMember!.state, node.id);
  const hasTrouble = node.host.trouble.probe !== undefined || node.host.volumes.fileOf(vm.uuid)?.fault !== undefined;
  const isUp = process.ready && !process.isSuspended && !isFrozen(process) && vm.desired !== "stopped";
  return isWanted && isUp && hasLease && !hasTrouble && !isTask(vm) && !isTestGuest(vm);
}

export class HostWatch {
  readonly harms: Symptom[] = [];
  world: World | undefined;

  /** Must be called when a daemon has started. */
  watch(node: SimulatedNode): void {
    if (this.world === undefined) this.#divertHarms(node.world);
    const { vms } = node.parts!;
    const perform = vms.perform.bind(vms);
    // A daemon may repeat a start of an earlier one that no entry has reported, but none of its own.
    const launched = new Set<string>();
    vms.perform = (request, signal) => {
      const change = unaskedChange(node, request, launched);
      if (change !== undefined)
        recordProblem(node.world, `a guest on ${node.member.name} is ${change} ${withoutEntry}`);
      return perform(request, signal);
    };
  }

  #divertHarms(world: World): void {
    this.world = world;
    const push = world.problems.push.bind(world.problems);
    world.problems.push = (text: string) => {
      const kind = harms.find(([, pattern]) => pattern.test(text))?.[0];
      if (kind === undefined) return push(text);
      if (this.harms.length === 0) world.scheduler.after(goesOnMs, () => push(text));
      this.harms.push({ kind, text });
      return world.problems.length;
    };
  }
}

/** Runs `simulation`, and shows each daemon of it to the watch before the daemon gets its first event. */
export function whileWatching(watch: HostWatch, simulation: () => unknown): void {
  const { reachPoint } = SimulatedNode.prototype;
  SimulatedNode.prototype.reachPoint = function (this: SimulatedNode, point) {
    if (point === "restored") watch.watch(this);
    reachPoint.call(this, point);
  };
  try {
    simulation();
  } finally {
    SimulatedNode.prototype.reachPoint = reachPoint;
  }
}
