/** Planted bugs of the executor: the VMs that it starts and stops, and what it reports about them. */

import type { VmRecord } from "../../core/state-machine/model/records.ts";
import { requiredAction } from "../../core/state-machine/state/required-actions.ts";
import { getVm, listVms } from "../../core/state-machine/state/query.ts";
import type { Store } from "../../core/state-machine/state/state.ts";
import { viewVm } from "../../core/state-machine/state/views.ts";
import { decodeEnvelope } from "../../core/state-machine/envelope.ts";
import type { TraceEvent } from "../../trace/event.ts";
import type { VmEffect } from "../../core/worker/vms/event.ts";
import type { SimulatedNode } from "../node/node.ts";
import { afterStart, type PlantedBug } from "./planted-bug.ts";

/** Passes every trace event of a node to `change` first. `record` writes a line. */
export function recording(
  change: (node: SimulatedNode, event: TraceEvent, record: (event: TraceEvent) => void) => void,
): Required<Pick<PlantedBug, "changeNode">> {
  return {
    changeNode(node) {
      const record = node.record.bind(node);
      node.record = (event) => change(node, event, record);
    },
  };
}

/** The worker reports a VM as running before the guest is ready. */
export function reportingEarly(isAffected: (name: string) => boolean): Required<Pick<PlantedBug, "vmEffects">> {
  const observed = "running";
  const change = (effect: VmEffect): VmEffect => {
    if (effect.kind === "trace" && effect.step.event === "ReportVm")
      return effect.step.observed === "starting" && isAffected(effect.step.vm)
        ? { ...effect, step: { ...effect.step, observed } }
        : effect;
    if (effect.kind !== "submit" || effect.command.kind !== "vm-report") return effect;
    return effect.command.observed === "starting" && isAffected(effect.command.name)
      ? { ...effect, command: { ...effect.command, observed } }
      : effect;
  };
  return { vmEffects: (_node, effects) => effects.map(change) };
}

const checkIntervalMs = 50;

/** A worker starts VMs that another worker owns. */
function launchForeign(node: SimulatedNode): void {
  node.later(checkIntervalMs, () => launchForeign(node));
  const vm =
    node.groupMember === null || node.parts?.executor.leased.known() !== true
      ? undefined
      : listVms(node.groupMember.state).find((one) => one.owner !== node.id && requiredAction(one) === "start");
  if (vm === undefined || node.host.processes.has(vm.uuid)) return;
  node.record({ event: "LaunchVm", vm: vm.spec.name, uuid: vm.uuid, generation: vm.generation });
  node.host.start(vm.uuid, vm.spec.name, vm.generation);
}

/** A worker starts a VM that was interrupted, instead of reporting the interruption. */
function startingSilently(node: SimulatedNode, effects: readonly VmEffect[]): readonly VmEffect[] {
  return effects.map((effect) => {
    if (effect.kind !== "trace" || effect.step.event !== "ReportVm" || effect.step.observed !== "interrupted")
      return effect;
    const { vm, uuid, generation } = effect.step;
    node.host.start(uuid, vm, generation);
    return { kind: "trace", step: { event: "LaunchVm", vm, uuid, generation, once: true } };
  });
}

function recordOf(node: SimulatedNode, name: string): VmRecord | undefined {
  return node.groupMember === null ? undefined : getVm(node.groupMember.state, name);
}

export const plantedExecutors: readonly (() => PlantedBug)[] = [
  () => ({ name: "vm-launched-by-another-node", caughtBy: ["LaunchVm"], ...afterStart(launchForeign) }),
  () => ({ name: "running-before-the-guest-is-up", caughtBy: ["ReportVm"], ...reportingEarly(() => true) }),
  () => ({ name: "vm-started-again-without-an-entry", caughtBy: ["LaunchVm"], vmEffects: startingSilently }),
  () => ({ name: "power-failure-taken-for-an-end", caughtBy: ["power failure"], forgetsPowerCuts: true }),
  () => ({ name: "vm-launched-again-after-restart", caughtBy: ["LaunchVm", "ReportVm"], forgetsProcesses: true }),
  () => {
    const nodes = new Map<string, SimulatedNode>();
    return {
      name: "vm-launched-before-the-commit",
      caughtBy: ["LaunchVm"],
      changeNode: (node) => void nodes.set(node.id, node),
      after({ raft }, outputs, event) {
        const node = nodes.get(raft.self);
        if (event.kind !== "propose" || raft.role !== "Leader" || node === undefined) return outputs;
        for (const { payload } of event.proposals) {
          const envelope = decodeEnvelope(payload);
          if ("refused" in envelope || envelope.command.kind !== "vm-create" || !envelope.command.start) continue;
          const { spec, uuid } = envelope.command;
          node.record({ event: "LaunchVm", vm: spec.name, uuid, generation: 1 });
          node.host.start(uuid, spec.name, 1);
        }
        return outputs;
      },
    };
  },
  () => ({
    name: "status-written-without-a-command",
    caughtBy: ["Apply", "RestoreRows"],
    ...recording((node, event, record) => {
      record(event);
      const vm = event.event === "VmReady" ? recordOf(node, event.vm) : undefined;
      if (vm === undefined || node.groupMember === null) return;
      const store = node.groupMember.state as Store;
      const written: VmRecord = { ...vm, observed: "running", observedGeneration: vm.generation };
      viewVm(store, vm, written);
      store.vms.set(vm.spec.name, written);
    }),
  }),
  () => ({
    name: "stop-reported-before-the-exit",
    caughtBy: ["ReportVm"],
    ...recording((_node, event, record) => {
      record(event);
      if (event.event !== "StopVm") return;
      const { vm, uuid, generation } = event;
      record({ event: "ReportVm", vm, uuid, generation, observed: "stopped" });
    }),
  }),
  () => ({
    name: "wanted-vm-stopped",
    caughtBy: ["StopVm"],
    ...recording((node, event, record) => {
      record(event);
      if (event.event !== "VmReady") return;
      const { vm, uuid, generation } = event;
      node.later(200, () => {
        if (!node.host.processes.has(uuid) || recordOf(node, vm)?.uuid !== uuid) return;
        record({ event: "StopVm", vm, uuid, generation: recordOf(node, vm)?.generation ?? generation });
        node.host.stop(uuid);
      });
    }),
  }),
  () => ({
    name: "vm-launched-for-an-older-generation",
    caughtBy: ["LaunchVm"],
    ...recording((_node, event, record) => {
      record(
        event.event === "LaunchVm" && event.generation > 1 ? { ...event, generation: event.generation - 1 } : event,
      );
    }),
  }),
  () => ({
    name: "vm-started-again-by-itself",
    caughtBy: ["LaunchVm"],
    ...recording((node, event, record) => {
      record(event);
      if (event.event !== "ReportVm" || (event.observed !== "stopped" && event.observed !== "failed")) return;
      const { vm, uuid, generation } = event;
      if (recordOf(node, vm)?.desired !== "running" || recordOf(node, vm)?.generation !== generation) return;
      record({ event: "LaunchVm", vm, uuid, generation });
      node.host.start(uuid, vm, generation);
    }),
  }),
  () => ({
    name: "adopts-the-vm-of-another-node",
    caughtBy: ["AdoptVm"],
    ...afterStart((node) => {
      const foreign = [...node.world.nodes.values()].find((other) => other !== node && other.host.running().length > 0);
      const process = foreign?.host.running()[0];
      if (process !== undefined)
        node.record({ event: "AdoptVm", vm: process.name, uuid: process.uuid, generation: process.generation });
    }, 300),
  }),
  () => ({
    name: "exit-not-noticed",
    caughtBy: ["ReportVm", "LaunchVm"],
    ...recording((_node, event, record) => {
      if (event.event !== "VmEnded") record(event);
    }),
  }),
  () => ({
    name: "deleted-vm-left-running",
    caughtBy: ["ReportVm"],
    ...recording((node, event, record) => {
      const deleted = event.event === "StopVm" && recordOf(node, event.vm)?.desired === "deleted";
      if (!deleted) return record(event);
      const { vm, uuid, generation } = event;
      record({ event: "ReportVm", vm, uuid, generation, observed: "gone" });
    }),
  }),
];
