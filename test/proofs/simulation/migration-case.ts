/** One case of the table of moves: a cluster, a VM that moves, a fault in one phase, and the result. */

import { getVm, listVms } from "../../../src/core/state-machine/state/query.ts";
import { noUsage } from "../../../src/core/state-machine/state/views.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import type { SimulationParts } from "../../../src/sim/simulation-parts.ts";
import { simulate } from "../../../src/sim/simulate.ts";
import type { SimulationResult } from "../../../src/sim/simulate.ts";
import { recordOf, vmName, vmUuid, type Stage } from "./migration-cases.ts";

/**
 * Virtual time from the fault until the VM must be in a final state. It includes a failover, a start, and a boot that
 * hangs.
 */
const restWithinMs = 20_000;

export interface MoveCase {
  /** Whether the VM moves with its memory. */
  readonly live?: boolean;
  /** The leader: the source, the target, or another node. */
  readonly coordinator?: "apart" | "source" | "target";
  /** The level of the cluster; by default the newest. */
  readonly level?: number;
  readonly before?: (stage: Stage) => void;
  readonly begun?: (stage: Stage) => void;
  /** Called every millisecond until it injects the fault and returns true. */
  readonly injectFault: (stage: Stage) => boolean;
}

export interface MoveOutcome {
  readonly result: SimulationResult;
  readonly outcome: string;
  readonly faultInjected: boolean;
  /** Time from the fault to the final state, or null if there was none. */
  readonly tookMs: number | null;
  /** Resources that should have been cleaned up. */
  readonly left: readonly string[];
  /** Whether the running VM still has the memory from before the move. */
  readonly keptMemory: boolean;
}

/** Simulates a case. The result depends only on the case. */
export function playMove(options: MoveCase): MoveOutcome {
  const seen: { stage?: Stage; faultMs?: number; restMs?: number | null; memory?: string | null } = {};
  const result = simulate({
    seed: 7,
    nodes: 5,
    seconds: 32,
    faults: [],
    clients: 1,
    thinkMs: 2_000,
    vmShare: 0,
    leases: true,
    ...(options.level === undefined ? {} : { level: options.level }),
    script: (parts) => {
      parts.world.hangChance = 0; // only the faults of the case may make a VM hang
      const stage = chooseNodes(parts, options.coordinator ?? "apart");
      seen.stage = stage;
      begin(
        stage,
        options,
        (nowMs) => (seen.faultMs = nowMs),
        (memory) => (seen.memory = memory),
      );
      watchFinalState(
        stage,
        () => seen.faultMs,
        (restMs) => (seen.restMs = restMs),
      );
    },
  });
  const { stage, faultMs, restMs } = seen as { stage: Stage; faultMs?: number; restMs?: number | null };
  const tookMs = faultMs === undefined || restMs == null ? null : restMs - faultMs;
  const running = [...stage.parts.world.nodes.values()]
    .flatMap(({ host }) => host.running())
    .find(({ uuid }) => uuid === vmUuid);
  const keptMemory = running !== undefined && running.memory === seen.memory;
  return {
    result,
    outcome: outcomeOf(stage),
    faultInjected: faultMs !== undefined,
    tookMs,
    left: leftBehind(stage),
    keptMemory,
  };
}

function chooseNodes(parts: SimulationParts, coordinator: "apart" | "source" | "target"): Stage {
  const leader = leaderOf(parts.world);
  const [one, other] = [...parts.world.nodes.values()].filter((node) => node !== leader);
  if (leader === undefined || one === undefined || other === undefined) throw new Error("the cluster was formed");
  const source = coordinator === "source" ? leader : one;
  const target = coordinator === "target" ? leader : other;
  return { parts, source, target, record: () => recordOf(parts) };
}

function begin(
  stage: Stage,
  { live = false, before, begun, injectFault }: MoveCase,
  onFault: (nowMs: number) => void,
  booted: (memory: string | null) => void,
): void {
  const {
    parts: { world, operator },
    source,
    target,
    record,
  } = stage;
  const spec = {
    name: vmName,
    driver: "qemu",
    cpus: 1,
    memoryMib: 64,
    diskMib: 0,
    image: "default" as typeof vmName,
  } as const;
  operator.enqueueCommand({ kind: "vm-create", spec, uuid: vmUuid, start: true, node: source.id });
  let state: "starts" | "asked" | "moves" | "faulty" = "starts";
  const check = (): void => {
    if (state === "starts" && record()?.observed === "running") {
      before?.(stage);
      booted(source.host.processes.get(vmUuid)?.memory ?? null);
      operator.enqueueCommand({ kind: live ? "vm-carry" : "vm-migrate", name: vmName, to: target.id });
      state = "asked";
    }
    if (state === "asked" && (record()?.migration !== undefined || before !== undefined)) {
      begun?.(stage);
      state = "moves";
    }
    if (state === "moves" && leaderOf(world) !== undefined && injectFault(stage)) {
      state = "faulty";
      onFault(world.scheduler.nowMs);
    }
    if (state !== "faulty") world.scheduler.after(1, check);
  };
  check();
}

/** Checks repeatedly whether the VM is in a final state, and reports since when; null while it is not. */
function watchFinalState(stage: Stage, since: () => number | undefined, report: (restMs: number | null) => void): void {
  const { scheduler } = stage.parts.world;
  let restMs: number | null = null;
  const check = (): void => {
    const isRest = since() !== undefined && outcomeOf(stage) !== "at work";
    restMs = isRest ? (restMs ?? scheduler.nowMs) : null;
    report(restMs);
    scheduler.after(10, check);
  };
  check();
}

/** Returns where the only instance runs, or why none does; `at work` while this is not yet final. */
function outcomeOf({ parts: { world }, source, target, record }: Stage): string {
  const vm = record();
  const on = [...world.nodes.values()].filter(({ host }) => host.running().some(({ uuid }) => uuid === vmUuid));
  if (on.length > 1) return `TWO: ${on.map(({ member }) => member.name).join(" and ")}`;
  if (vm === undefined || vm.migration !== undefined || vm.observedGeneration !== vm.generation) return "at work";
  const [owner] = on;
  if (vm.observed === "failed" && owner === undefined && vm.failure !== null) return `failed: ${vm.failure}`;
  if (vm.desired === "stopped" && vm.observed === "stopped" && owner === undefined) return "stopped as requested";
  if (vm.observed !== "running" || owner === undefined || owner.id !== vm.owner) return "at work";
  return `runs at ${owner === source ? "the source" : owner === target ? "the target" : "a third worker"}`;
}

function leftBehind({ parts: { world } }: Stage): readonly string[] {
  return [...world.nodes.values()].flatMap((node) => {
    const state = node.groupMember?.state;
    if (state === undefined) return [`${node.member.name} is ${node.state}`];
    const left: string[] = [];
    if (state.migrating.size > 0 || getVm(state, vmName)?.migration !== undefined)
      left.push(`a move in the rows of ${node.member.name}`);
    for (const worker of state.workers.keys()) {
      const own = listVms(state, worker);
      // In a final state, only running VMs may occupy resources.
      const running = own.filter(({ desired, observed }) => desired === "running" && observed === "running");
      const { vms, memoryMib, cpus } = state.usage.get(worker) ?? noUsage;
      const asked = running.reduce((sum, { spec: { memoryMib: one } }) => sum + one, 0);
      if (vms !== own.length || memoryMib !== asked || cpus !== running.length)
        left.push(`room of ${worker} at ${node.member.name}: ${memoryMib} MiB for ${asked}`);
    }
    return left;
  });
}

export function isInTime({ tookMs }: MoveOutcome): boolean {
  return tookMs !== null && tookMs <= restWithinMs;
}
