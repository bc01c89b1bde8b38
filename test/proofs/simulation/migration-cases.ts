/**
 * The phases of a VM migration, and the faults to inject in each of them (row W7). A phase is recognized by the
 * committed state and by the processes on the hosts. The fault is injected at that moment.
 */

import { getVm } from "../../../src/core/state-machine/state/query.ts";
import type { Name, VmRecord } from "../../../src/core/state-machine/model/records.ts";
import type { HostTrouble } from "../../../src/sim/node/host.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import type { SimulationParts } from "../../../src/sim/simulation-parts.ts";

export const vmName = "mover" as Name;
export const vmUuid = "uuid-of-the-mover";

/** The nodes of a case. */
export interface Stage {
  readonly parts: SimulationParts;
  readonly source: SimulatedNode;
  readonly target: SimulatedNode;
  /** Returns the record of the VM according to the leader. */
  readonly record: () => VmRecord | undefined;
}

export interface Phase {
  readonly name: string;
  /** Returns true from the beginning of the phase. */
  readonly begins: (stage: Stage, vm: VmRecord) => boolean;
  /** Faults of the step itself: it fails, or nothing happens for a long time. */
  readonly error: FaultInjection;
  readonly timeout: FaultInjection;
}

export type FaultInjection = (stage: Stage) => void;

function hasTraced(node: SimulatedNode, event: string): boolean {
  return node.trace.lines.some((line) => line.event === event && "uuid" in line && line.uuid === vmUuid);
}

const runsAt = (node: SimulatedNode): boolean => node.host.running().some(({ uuid }) => uuid === vmUuid);

/** Duration of a short hang. It ends before a lease that was renewed up to a second earlier. */
const hangMs = 1_200;
/** The machine or link returns only after a failover. */
const longMs = 12_000;

function cutOff(node: SimulatedNode, forMs: number): void {
  const { network, nodes, scheduler } = node.world;
  const links = network.separate(
    [node.id],
    [...nodes.keys()].filter((id) => id !== node.id),
  );
  scheduler.after(forMs, () => network.repair(links));
}

function leader({ parts }: Stage): SimulatedNode {
  const found = leaderOf(parts.world);
  if (found === undefined) throw new Error("a fault needs a leader");
  return found;
}

/** Fills these workers with other VMs. */
function fill({ parts: { operator } }: Stage, nodes: readonly SimulatedNode[]): void {
  for (const node of nodes) {
    const memoryMib = 4_096 - (runsAt(node) ? 64 : 0);
    const spec = {
      name: `fills-${node.member.name}` as Name,
      driver: "qemu",
      cpus: 1,
      memoryMib,
      diskMib: 0,
      image: "default" as Name,
    } as const;
    operator.enqueueCommand({
      kind: "vm-create",
      spec,
      uuid: `uuid-fills-${node.member.name}`,
      start: true,
      node: node.id,
    });
  }
}

function setHostFault(
  node: SimulatedNode,
  what: Exclude<keyof HostTrouble, "probe">,
  how: "fails" | "hangs",
  forMs: number,
): void {
  node.host.trouble[what] = how;
  node.world.scheduler.after(forMs, () => delete node.host.trouble[what]);
}

function ignoreStop({ source }: Stage): void {
  setHostFault(source, "stop", "hangs", longMs);
}

/** Makes the leader transfer its leadership before its next step. The node continues to run. */
const leadershipLost: FaultInjection = (stage) => {
  const node = leader(stage);
  node.enter(() => node.ask({ kind: "transfer", to: null }, () => {}));
};

export const phases: readonly Phase[] = [
  {
    name: "preparing",
    begins: (_stage, vm) => vm.migration !== undefined,
    // If the requested worker is full, the move is refused before the VM is stopped (see `before`).
    error: () => {},
    timeout: (stage) => cutOff(leader(stage), hangMs),
  },
  {
    name: "stopping at the source",
    begins: ({ source }) => hasTraced(source, "StopVm"),
    error: leadershipLost,
    timeout: ({ source }) => cutOff(source, hangMs),
  },
  {
    name: "stopped, not reported",
    begins: ({ source }) => hasTraced(source, "StopVm") && !runsAt(source),
    error: leadershipLost,
    timeout: ({ source }) => cutOff(source, hangMs),
  },
  {
    name: "switching the owner",
    begins: ({ source }, vm) => vm.owner === source.id && vm.desired === "stopped" && vm.observed === "stopped",
    error: leadershipLost,
    timeout: (stage) => cutOff(leader(stage), hangMs),
  },
  {
    name: "starting at the target",
    begins: ({ target }, vm) => vm.owner === target.id,
    error: ({ target }) => setHostFault(target, "start", "fails", longMs),
    timeout: ({ target }) => setHostFault(target, "start", "hangs", longMs),
  },
  {
    name: "done",
    begins: ({ target }, vm) => vm.owner === target.id && vm.observed === "running",
    error: ({ target }) => target.host.end(vmUuid, "crash"),
    timeout: ({ target }) => cutOff(target, hangMs),
  },
];

/**
 * Phases of a live migration: the source sends the memory while the guest runs. Then the guest is suspended on both
 * workers.
 */
export const livePhases: readonly Phase[] = [
  {
    name: "preparing",
    begins: (_stage, vm) => vm.migration !== undefined,
    error: () => {},
    timeout: (stage) => cutOff(leader(stage), hangMs),
  },
  {
    name: "waiting at the target",
    begins: ({ target }) => hasTraced(target, "AwaitVm"),
    error: ({ target }) => target.host.end(vmUuid, "crash"),
    timeout: ({ target }) => setHostFault(target, "receive", "hangs", longMs),
  },
  {
    name: "sending its memory",
    begins: ({ source }) => source.parts?.vms.memory.isSending(vmUuid) === true,
    error: ({ source }) => setHostFault(source, "send", "fails", longMs),
    timeout: ({ source }) => cutOff(source, hangMs),
  },
  {
    name: "suspended at the source",
    begins: ({ source }) => hasTraced(source, "SuspendVm"),
    error: leadershipLost,
    timeout: ({ source }) => cutOff(source, hangMs),
  },
  {
    name: "received by the target",
    begins: ({ target }) => hasTraced(target, "AskHandOver"),
    error: leadershipLost,
    timeout: ({ target }) => cutOff(target, hangMs),
  },
  {
    name: "handed over",
    begins: ({ target }, vm) => vm.owner === target.id,
    error: ({ target }) => target.host.end(vmUuid, "crash"),
    timeout: ({ target }) => cutOff(target, hangMs),
  },
  {
    name: "continuing at the target",
    begins: ({ target }) => hasTraced(target, "ContinueVm"),
    error: ({ target }) => target.host.end(vmUuid, "crash"),
    timeout: ({ target }) => cutOff(target, hangMs),
  },
  {
    name: "done",
    begins: ({ target }, vm) => vm.owner === target.id && vm.observed === "running",
    error: ({ target }) => target.host.end(vmUuid, "crash"),
    timeout: ({ target }) => cutOff(target, hangMs),
  },
];

/** Conditions that exist during a complete live migration. */
export const liveStanding: Readonly<
  Record<string, { readonly before?: FaultInjection; readonly begun?: FaultInjection }>
> = {
  "the target is full": { before: (stage) => fill(stage, [stage.target]) },
  "the target cannot receive the memory": { before: ({ target }) => setHostFault(target, "receive", "fails", longMs) },
  "the source never finishes sending": {
    before: ({ source }) => setHostFault(source, "send", "hangs", longMs),
  },
  "a user stops the VM during the move": {
    begun: ({ parts: { operator } }) => operator.enqueueCommand({ kind: "vm-stop", name: vmName, force: false }),
  },
  "a user restarts the VM during the move": {
    begun: ({ parts: { operator } }) => operator.enqueueCommand({ kind: "vm-restart", name: vmName, force: false }),
  },
};

/** Conditions that exist during a complete migration, not only in one phase. */
export const standing: Readonly<Record<string, { readonly before?: FaultInjection; readonly begun?: FaultInjection }>> =
  {
    "the target is full": { before: (stage) => fill(stage, [stage.target]) },
    "the target becomes full while the guest ignores the stop": {
      before: ignoreStop,
      begun: (stage) => fill(stage, [stage.target]),
    },
    "all other workers become full while the guest ignores the stop": {
      before: ignoreStop,
      begun: (stage) =>
        fill(
          stage,
          [...stage.parts.world.nodes.values()].filter((node) => node !== stage.source),
        ),
    },
    "the driver cannot stop the VM for some seconds": {
      before: ({ source }) => setHostFault(source, "stop", "fails", 3_000),
    },
    "the guest ignores the stop": { before: ignoreStop },
  };

function crash(node: SimulatedNode, backAfterMs: number): void {
  node.crash("lost");
  node.world.scheduler.after(backAfterMs, () => node.start());
}

function losePower(node: SimulatedNode): void {
  node.host.losePower();
  crash(node, longMs);
}

export const faults: Readonly<Record<string, (stage: Stage, phase: Phase) => void>> = {
  error: (stage, phase) => phase.error(stage),
  timeout: (stage, phase) => phase.timeout(stage),
  "coordinator crash": (stage) => crash(leader(stage), 1_000),
  "source crash": ({ source }) => crash(source, 1_000),
  "source lost": ({ source }) => losePower(source),
  "source cut off": ({ source }) => cutOff(source, longMs),
  "target crash": ({ target }) => crash(target, 1_000),
  "target lost": ({ target }) => losePower(target),
  "target cut off": ({ target }) => cutOff(target, longMs),
};

/** Returns the record of the VM according to the leader. */
export function recordOf(parts: SimulationParts): VmRecord | undefined {
  const state = leaderOf(parts.world)?.groupMember?.state;
  return state === undefined ? undefined : getVm(state, vmName);
}
