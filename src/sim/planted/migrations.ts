/** Planted bugs of VM migration: steps that happen too early or twice, or leave something behind. */

import { type Applied, type AppliedEntry, apply } from "../../core/state-machine/apply.ts";
import { decodeEnvelope } from "../../core/state-machine/envelope.ts";
import type { Command } from "../../core/state-machine/model/commands.ts";
import { getVm, listVms } from "../../core/state-machine/state/query.ts";
import type { VmRecord } from "../../core/state-machine/model/records.ts";
import type { ReplicatedState, Store } from "../../core/state-machine/state/state.ts";
import { viewVm } from "../../core/state-machine/state/views.ts";
import { afterStart, type PlantedBug } from "./planted-bug.ts";
import { recording } from "./executors.ts";
import type { SimulatedNode } from "../node/node.ts";

type Move = Extract<Command, { kind: "vm-migrate" | "vm-switch" }>;

/** Lets `change` apply `vm-migrate` and `vm-switch` entries. `vm` is the record before the entry. */
function moving(
  change: (move: Move, vm: VmRecord, state: ReplicatedState, entry: AppliedEntry) => Applied,
): Required<Pick<PlantedBug, "apply">> {
  return {
    apply: () => (state, entry) => {
      const envelope = decodeEnvelope(entry.payload);
      const command = "refused" in envelope ? undefined : envelope.command;
      const move = command?.kind === "vm-migrate" || command?.kind === "vm-switch" ? command : undefined;
      const vm = move === undefined ? undefined : getVm(state, move.name);
      return move === undefined || vm === undefined ? apply(state, entry) : change(move, vm, state, entry);
    },
  };
}

/** Applies the entry as if the VM had this record. */
function applyWith(vm: VmRecord, state: ReplicatedState, entry: AppliedEntry): Applied {
  const store = state as Store;
  const { name } = vm.spec;
  const real = getVm(state, name);
  setVm(store, vm);
  const applied = apply(state, entry);
  if (!applied.reply.ok && real !== undefined) setVm(store, real);
  return applied;
}

function setVm(store: Store, vm: VmRecord): ReturnType<Store["vms"]["set"]> {
  viewVm(store, store.vms.get(vm.spec.name), vm);
  return store.vms.set(vm.spec.name, vm);
}

/** Calls `act` periodically with all VMs while the executor of the node is ready. */
function repeat(
  node: SimulatedNode,
  everyMs: number,
  act: (node: SimulatedNode, vms: readonly VmRecord[]) => void,
): void {
  node.later(everyMs, () => {
    repeat(node, everyMs, act);
    if (node.groupMember !== null && node.parts?.executor.leased.known() === true)
      act(node, listVms(node.groupMember.state));
  });
}

function periodically(
  act: (node: SimulatedNode, vms: readonly VmRecord[]) => void,
  everyMs = 20,
): Required<Pick<PlantedBug, "changeNode">> {
  return afterStart((node) => repeat(node, everyMs, act));
}

function submit(node: SimulatedNode, command: Command): void {
  node.ask(
    {
      kind: "submit",
      envelope: {
        client: `mover-${node.member.name}-${node.incarnation}`,
        sequence: Math.ceil(node.clock.localMs()),
        acknowledged: 1,
        command,
      },
    },
    () => {},
  );
}

/** Starts the VM on this node, as its owner would. */
function launch(node: SimulatedNode, { spec, uuid, generation }: VmRecord): void {
  if (node.host.processes.has(uuid)) return;
  node.record({ event: "LaunchVm", vm: spec.name, uuid, generation });
  node.host.start(uuid, spec.name, generation);
}

export const plantedMigrations: readonly (() => PlantedBug)[] = [
  () => ({
    name: "vm-switched-before-it-stopped",
    caughtBy: ["Apply"],
    ...periodically((node, vms) => {
      const vm =
        node.groupMember?.raft.role === "Leader" ? vms.find(({ migration }) => migration !== undefined) : undefined;
      if (vm !== undefined)
        submit(node, { kind: "vm-switch", name: vm.spec.name, uuid: vm.uuid, generation: vm.generation });
    }),
    ...moving((move, vm, state, entry) => {
      if (move.kind !== "vm-switch" || vm.migration === undefined || vm.generation !== move.generation)
        return apply(state, entry);
      return applyWith({ ...vm, observed: "stopped", observedGeneration: vm.generation }, state, entry);
    }),
  }),
  () => ({
    name: "target-starts-before-the-switch",
    caughtBy: ["LaunchVm"],
    ...periodically((node, vms) => {
      const vm = vms.find(({ migration }) => migration?.to === node.id);
      if (vm !== undefined) launch(node, vm);
    }),
  }),
  () => {
    const moved = new Map<string, string>();
    return {
      name: "source-starts-again-after-the-switch",
      caughtBy: ["LaunchVm"],
      ...periodically((node, vms) => {
        for (const vm of vms) {
          if (vm.migration !== undefined) moved.set(vm.uuid, vm.owner);
          else if (moved.get(vm.uuid) === node.id && vm.owner !== node.id && vm.desired === "running") launch(node, vm);
        }
      }),
    };
  },
  () => ({
    name: "second-move-accepted",
    caughtBy: ["Apply"],
    ...moving((move, vm, state, entry) => {
      const { migration, ...still } = vm;
      return move.kind === "vm-switch" || migration === undefined
        ? apply(state, entry)
        : applyWith(still, state, entry);
    }),
  }),
  () => ({
    name: "move-left-behind",
    caughtBy: ["Apply"],
    ...moving((move, vm, state, entry) => {
      const applied = apply(state, entry);
      const now = getVm(state, move.name);
      if (move.kind !== "vm-switch" || !applied.reply.ok || now === undefined || vm.migration === undefined)
        return applied;
      const change = setVm(state as Store, { ...now, migration: vm.migration });
      const changes = [...applied.changes.filter(({ table }) => table !== "vm"), change];
      return { ...applied, changes, vmChanges: applied.vmChanges.map((one) => ({ ...one, move: vm.migration })) };
    }),
  }),
  () => ({
    name: "target-goes-on-before-the-hand-over",
    caughtBy: ["ContinueVm"],
    ...recording((node, event, record) => {
      record(event);
      if (event.event !== "ReceiveVm") return;
      record({ event: "ContinueVm", vm: event.vm, uuid: event.uuid, generation: event.generation });
      node.host.resume(event.uuid);
    }),
  }),
  () => ({
    name: "source-goes-on-while-its-move-is-open",
    caughtBy: ["ContinueVm"],
    ...recording((node, event, record) => {
      record(event);
      if (event.event !== "SuspendVm") return;
      record({ event: "ContinueVm", vm: event.vm, uuid: event.uuid, generation: event.generation });
      node.host.resume(event.uuid);
    }),
  }),
  () => ({
    name: "hand-over-asked-without-the-memory",
    caughtBy: ["AskHandOver"],
    ...recording((_node, event, record) => {
      if (event.event !== "ReceiveVm") record(event);
    }),
  }),
  () => ({
    name: "memory-sent-while-the-guest-runs",
    caughtBy: ["ReceiveVm"],
    ...recording((_node, event, record) => {
      if (event.event !== "SuspendVm") record(event);
    }),
  }),
  () => ({
    name: "source-booted-anew-while-its-move-is-open",
    caughtBy: ["LaunchVm"],
    ...recording((_node, event, record) => {
      record(event);
      if (event.event !== "SuspendVm") return;
      const { vm, uuid, generation } = event;
      record({ event: "VmEnded", vm, uuid, how: "lease-expired" });
      record({ event: "LaunchVm", vm, uuid, generation });
    }),
  }),
  () => ({
    name: "carried-vm-booted-in-place-of-its-memory",
    caughtBy: ["LaunchVm"],
    ...recording((_node, event, record) => {
      if (event.event !== "ContinueVm") return record(event);
      record({ event: "VmEnded", vm: event.vm, uuid: event.uuid, how: "crash" });
      record({ ...event, event: "LaunchVm" });
    }),
  }),
  () => ({
    name: "memory-awaited-without-the-image",
    caughtBy: ["image"],
    // Replace `bring-image` by a harmless request, because the worker waits for an answer.
    vmEffects: ({ id: self }, effects) =>
      effects.map((effect) =>
        effect.kind === "bring-image" && effect.vm.owner !== self
          ? { kind: "list-directories", id: effect.id }
          : effect,
      ),
  }),
];
