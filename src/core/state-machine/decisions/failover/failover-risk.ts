/**
 * Estimates for each possible placement of a VM how many VMs could not fail over afterwards (row W18). Placement
 * prefers the lowest number. It runs inside `apply`, so it counts only processors and memory, from the sums of
 * `state/failover-loads.ts`. `failover-plan.ts` has the exact answer.
 */

import type { NodeId, VmSpec, WorkerRecord } from "../../model/records.ts";
import { neededSize, type VmSize } from "../../model/vms/vm-size.ts";
import { failoverKind, type FailoverLoad, isInLoad, type Load, noLoad, withVm } from "../../state/failover-loads.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { acceptsVms } from "../placement/affinity.ts";
import { wantsCephPool } from "../../state/ceph-volumes.ts";

/** A group of diskless VMs that must fail over, and how many such VMs fit on the other workers. */
interface Wanted {
  readonly load: Load;
  readonly slots: number;
}

/** The loss of one worker, before the VM is placed. */
interface Loss {
  readonly load: FailoverLoad;
  /** The groups of diskless VMs, except those that fit wherever the VM is placed. */
  readonly scarce: readonly Wanted[];
}

const nothing: VmSize = { cpus: 0, memoryMib: 0 };

export class FailoverRisk {
  readonly #state: ReplicatedState;
  readonly #spec: VmSpec;
  /** Free capacity of the workers that accept VMs. This map and `#loads` leave out the VM that is being placed. */
  readonly #free = new Map<NodeId, VmSize>();
  readonly #loads: Map<NodeId, FailoverLoad>;
  #losses: ReadonlyMap<NodeId, Loss> | undefined;

  constructor(state: ReplicatedState, spec: VmSpec, freeOn: (worker: WorkerRecord) => VmSize) {
    this.#state = state;
    this.#spec = spec;
    this.#loads = new Map(state.failoverLoads);
    for (const node of state.workers.keys()) {
      const worker = state.workers.get(node) as WorkerRecord;
      if (acceptsVms(state, worker)) this.#free.set(node, freeOn(worker));
      if (state.leases.get(node)?.held === false) this.#loads.delete(node);
    }
    this.#removeVm();
  }

  /** Returns how many more VMs could not fail over if the VM ran on `node`, summed over the loss of each worker. */
  ofVm(node: NodeId): number {
    const free = this.#free.get(node) ?? nothing;
    this.#losses ??= this.#assessLosses();
    let risk = this.#ownRisk(node);
    for (const [lost, loss] of this.#losses)
      if (lost !== node)
        risk += strandedWith(loss, node, free, minus(free, this.#spec)) - strandedWith(loss, node, free);
    return risk;
  }

  /** Returns how many more VMs of `owner` could not fail over with the VM's replica on `node`; null: no disk. */
  ofCopy(owner: NodeId, node: NodeId | null): number {
    const load = this.#loads.get(owner) ?? noLoad;
    const grown = withVm(load, this.#spec, node, 1);
    const atCopy = (of: FailoverLoad): number =>
      node === null ? 0 : lacking(of.replicated.get(node), this.#free.get(node) ?? nothing);
    return atCopy(grown) - atCopy(load) + this.#disklessStranded(owner, grown) - this.#disklessStranded(owner, load);
  }

  /** Returns the risk that the VM adds to the loss of its own worker. */
  #ownRisk(node: NodeId): number {
    const vm = this.#state.vms.get(this.#spec.name);
    const isInCeph = vm?.disk === "shared" || (vm?.disk !== "made" && wantsCephPool(this.#state, this.#spec));
    const kind = failoverKind({ spec: this.#spec, ...(isInCeph && { disk: "shared" }) });
    if (kind !== "replicated") return kind === null ? 0 : this.ofCopy(node, null);
    const copy = this.#state.replicaHolders.get(vm?.uuid ?? "");
    // If the VM moves to the worker of its replica, the two workers swap roles.
    if (vm !== undefined && copy !== undefined) return this.ofCopy(node, copy === node ? vm.owner : copy);
    const load = this.#loads.get(node) ?? noLoad;
    const { cpus, memoryMib } = this.#spec;
    return 1 - this.#slots(node, load, { vms: 1, cpus, memoryMib }, 1);
  }

  #removeVm(): void {
    const vm = this.#state.vms.get(this.#spec.name);
    if (vm === undefined) return;
    const free = this.#free.get(vm.owner);
    const { cpus, memoryMib } = this.#state.reservations.get(vm.spec.name) ?? nothing;
    if (free !== undefined) this.#free.set(vm.owner, { cpus: free.cpus + cpus, memoryMib: free.memoryMib + memoryMib });
    const load = this.#loads.get(vm.owner);
    const copy = failoverKind(vm) === "diskless" ? null : this.#state.replicaHolders.get(vm.uuid);
    if (load !== undefined && isInLoad(vm) && copy !== undefined)
      this.#loads.set(vm.owner, withVm(load, neededSize(vm), copy, -1));
  }

  #assessLosses(): ReadonlyMap<NodeId, Loss> {
    const losses = new Map<NodeId, Loss>();
    for (const [lost, load] of this.#loads) {
      const scarce = disklessGroups(load).flatMap((group) => {
        const enough = group.vms + mostSlotsTaken(this.#spec, group);
        const slots = this.#slots(lost, load, group, enough);
        return slots < enough ? [{ load: group, slots }] : [];
      });
      if (scarce.length + load.replicated.size > 0) losses.set(lost, { load, scarce });
    }
    return losses;
  }

  #disklessStranded(lost: NodeId, load: FailoverLoad): number {
    return Math.max(0, ...disklessGroups(load).map((group) => group.vms - this.#slots(lost, load, group, group.vms)));
  }

  /** Counts how many VMs of `group` fit, up to `enough`, after the replicated VMs of `lost` have failed over. */
  #slots(lost: NodeId, { replicated }: FailoverLoad, group: Load, enough: number): number {
    let slots = 0;
    for (const [node, free] of this.#free) {
      if (node !== lost) slots += slotsIn(minus(free, replicated.get(node)), group);
      if (slots >= enough) return enough;
    }
    return slots;
  }
}

/** Counts the VMs of a lost worker that depend on `node` and do not fit if its capacity drops from `free` to `left`. */
function strandedWith({ load, scarce }: Loss, node: NodeId, free: VmSize, left = free): number {
  const copies = load.replicated.get(node);
  let diskless = 0;
  for (const { load: group, slots } of scarce) {
    const taken = slotsIn(minus(free, copies), group) - slotsIn(minus(left, copies), group);
    diskless = Math.max(diskless, group.vms - slots + taken);
  }
  return lacking(copies, left) + diskless;
}

/** Returns all VMs without a disk as one group, and the largest ones as another, because they need large gaps. */
function disklessGroups({ diskless }: FailoverLoad): readonly Load[] {
  const groups = [...diskless.values()];
  if (groups.length <= 1) return groups;
  const isLarger = (one: Load, other: Load): boolean =>
    (one.memoryMib / one.vms - other.memoryMib / other.vms || one.cpus / one.vms - other.cpus / other.vms) > 0;
  return [
    groups.reduce((all, { vms, cpus, memoryMib }) => ({
      vms: all.vms + vms,
      cpus: all.cpus + cpus,
      memoryMib: all.memoryMib + memoryMib,
    })),
    groups.reduce((largest, group) => (isLarger(group, largest) ? group : largest)),
  ];
}

/** Returns how many VMs of the average size of `group` fit into `free`. */
function slotsIn(free: VmSize, { vms, cpus, memoryMib }: Load): number {
  const byCpus = cpus === 0 ? Infinity : (free.cpus * vms) / cpus;
  return Math.max(0, Math.floor(Math.min(byCpus, (free.memoryMib * vms) / memoryMib)));
}

function mostSlotsTaken(size: VmSize, { vms, cpus, memoryMib }: Load): number {
  const byCpus = cpus === 0 ? 0 : (size.cpus * vms) / cpus;
  return Math.ceil(Math.max(byCpus, (size.memoryMib * vms) / memoryMib));
}

function lacking(group: Load | undefined, free: VmSize): number {
  return group === undefined ? 0 : Math.max(0, group.vms - slotsIn(free, group));
}

function minus(free: VmSize, taken: VmSize | undefined): VmSize {
  return taken === undefined ? free : { cpus: free.cpus - taken.cpus, memoryMib: free.memoryMib - taken.memoryMib };
}
