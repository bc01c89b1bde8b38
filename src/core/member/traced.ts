/** Converts steps, entries and states into the fields of trace lines. */

import { type Entry, payloadOf } from "../../base/entry.ts";
import { decodeEnvelope } from "../state-machine/envelope.ts";
import type { Applied, OfferChange, VmChange } from "../state-machine/apply.ts";
import { argumentTraceLevel, levelOf } from "../state-machine/model/level.ts";
import type { VmRecord, VmSpec } from "../state-machine/model/records.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import { type Pinning, pinningOf } from "../state-machine/model/vms/pinning.ts";
import { leaseChange } from "../state-machine/state/write.ts";
import { priorityOf } from "../state-machine/decisions/placement/preemption.ts";
import { listLeases, listVms, listWorkers } from "../state-machine/state/query.ts";
import { neededSize } from "../state-machine/model/vms/vm-size.ts";
import { startWithinMs } from "../state-machine/model/placement/reservation.ts";
import type { Command } from "../state-machine/model/commands.ts";
import {
  type Configuration,
  configurationOf,
  type Member,
  type PlacedConfiguration,
  type ConfigurationChange,
} from "../raft/configuration.ts";
import type { RaftTrace } from "../raft/trace-event.ts";
import type {
  TracedConfiguration,
  TracedEntries,
  TraceEvent,
  TracedLease,
  TracedMemberRequest,
  TracedMembers,
  TracedMove,
  TracedRoomChange,
  TracedSize,
  TracedVm,
  TracedVmChange,
  TracedVmCommand,
} from "../../trace/event.ts";
import { type Claims, claimsOf } from "../state-machine/model/networks/vm-claims.ts";
import { tracesEvidence } from "./level-lines.ts";

const noCommand = { vm: "", uuid: "", node: "", start: false, generation: 0, observed: "" };

/** Returns the ids of members, sorted. */
function idsOf(list: readonly Member[]): readonly string[] {
  return list.map((member) => member.id).sort();
}

/** Returns the ids of a configuration's members. The outgoing voters are included only for a joint configuration. */
function tracedConfiguration({ voters, learners, outgoing }: Configuration): TracedConfiguration {
  return {
    voters: idsOf(voters),
    learners: idsOf(learners),
    ...(outgoing === undefined ? {} : { outgoing: idsOf(outgoing) }),
  };
}

/** Returns a configuration that this node uses, with the index of its entry. */
export function tracedMembers({ index, configuration }: PlacedConfiguration): TracedMembers {
  return { index, ...tracedConfiguration(configuration) };
}

/** Returns the trace line for a step of consensus. `machine` has the level, which decides about the field `members`. */
export function tracedStep(step: RaftTrace, state: ReplicatedState): TraceEvent {
  switch (step.event) {
    case "Restart": {
      const { members, ...rest } = step;
      return { ...rest, votedFor: step.votedFor ?? "", ...membersInUse(members, state) };
    }
    case "BecomeLeader":
    case "LeaveJoint":
    case "InstallSnapshot": {
      const { members, ...rest } = step;
      return { ...rest, ...membersInUse(members, state) };
    }
    case "ClientRequest":
    case "AppendEntries":
      return { ...step, entries: tracedEntries(step.entries) };
    case "HandleAppendEntriesRequest": {
      const { members, ...rest } = step;
      return { ...rest, entries: tracedEntries(step.entries), ...membersInUse(members, state) };
    }
    case "ChangeConfiguration":
    case "EnterJoint": {
      const { configuration, former, change, ...rest } = step;
      const asked = levelOf(state) >= argumentTraceLevel && { asked: askedBy(change, former) };
      return { ...rest, voters: idsOf(configuration.voters), learners: idsOf(configuration.learners), ...asked };
    }
    default:
      return step;
  }
}

/** Looks up the names of a user's request anew, because the ids of the change are already a result of that request. */
function askedBy(change: ConfigurationChange, { voters, learners }: Configuration): TracedMemberRequest {
  const bearersOf = (names: readonly string[]): readonly string[] =>
    idsOf([...voters, ...learners].filter(({ id, name }) => names.includes(id) || names.includes(name)));
  switch (change.kind) {
    case "add-learner":
      return { kind: change.kind, nodes: [change.member.id] };
    case "demote":
      return { kind: change.kind, nodes: [change.id] };
    case "promote":
    case "remove":
      return { kind: change.kind, nodes: bearersOf([change.named ?? change.id]) };
    case "replace": {
      const { leaving, entering } = change.named ?? change;
      return { kind: change.kind, nodes: bearersOf(leaving), entering: bearersOf(entering) };
    }
    case "prefer":
    case "readdress":
      return { kind: "keep", nodes: [] };
  }
}

function membersInUse(members: PlacedConfiguration | undefined, state: ReplicatedState): { members?: TracedMembers } {
  return members !== undefined && tracesEvidence(state) ? { members: tracedMembers(members) } : {};
}

/**
 * Converts entries: consecutive ordinary commands of one term become a count, all other entries are listed
 * individually.
 */
export function tracedEntries(entries: readonly Entry[]): readonly TracedEntries[] {
  const runs: TracedEntries[] = [];
  let at = 0;
  while (at < entries.length) {
    const entry = entries[at] as Entry;
    if (entry.kind !== "command") {
      runs.push(tracedEntry(entry));
      at += 1;
      continue;
    }
    const from = at;
    while (entries[at]?.kind === "command" && entries[at]?.term === entry.term) at += 1;
    runs.push({ kind: "command", term: entry.term, count: at - from });
  }
  return runs;
}

/**
 * Each entry appears in several lines (when appended, sent and received), so its converted form is kept for as long as
 * the entry.
 */
const converted = new WeakMap<Entry, TracedEntries>();

function tracedEntry(entry: Entry): TracedEntries {
  const known = converted.get(entry);
  if (known !== undefined) return known;
  const traced = describe(entry);
  converted.set(entry, traced);
  return traced;
}

function describe(entry: Entry): TracedEntries {
  const { term } = entry;
  if (entry.kind === "noop") return { kind: "noop", term, count: 1 };
  if (entry.kind === "configuration") {
    return { kind: "configuration", term, count: 1, ...tracedConfiguration(configurationOf(entry)) };
  }
  const envelope = decodeEnvelope(payloadOf(entry));
  // `apply` refuses what is not a valid command; in the trace it is an entry without effect.
  if ("refused" in envelope) return { kind: "command", term, count: 1 };
  return { kind: "vm", term, count: 1, command: tracedCommand(envelope.command) };
}

/** Converts a command about a VM to the form that the specification uses. */
function tracedCommand(command: Command): TracedVmCommand {
  switch (command.kind) {
    case "vm-create": {
      const { uuid, start, node = "", spec } = command;
      const { timeoutMs } = spec;
      const size = tracedSize(spec);
      return {
        ...noCommand,
        op: command.kind,
        vm: spec.name,
        uuid,
        node,
        start,
        size,
        ...(timeoutMs === undefined ? {} : { timeoutMs }),
        ...(spec.failover === "never" ? { failover: spec.failover } : {}),
      };
    }
    case "vm-report": {
      const { uuid, node, generation, interrupted } = command;
      const observed = interrupted === true ? "interrupted" : command.observed;
      return { ...noCommand, op: command.kind, vm: command.name, uuid, node, generation, observed };
    }
    case "vm-retry":
    case "vm-switch":
    case "vm-rollback":
    case "vm-admit": {
      const { uuid, generation } = command;
      return { ...noCommand, op: command.kind, vm: command.name, uuid, generation };
    }
    case "vm-carry":
      return { ...noCommand, op: command.kind, vm: command.name, node: command.to ?? "" };
    case "vm-hand-over": {
      const { uuid, node, generation, move } = command;
      return { ...noCommand, op: command.kind, vm: command.name, uuid, node, generation, move };
    }
    case "vm-keep":
      return { ...noCommand, op: command.kind, vm: command.name, uuid: command.uuid, move: command.move };
    case "vm-preempt": {
      const { uuid, generation, by } = command;
      return { ...noCommand, op: command.kind, vm: command.name, uuid, generation, by };
    }
    case "vm-reassign": {
      const { uuid, from: node, generation } = command;
      return { ...noCommand, op: command.kind, vm: command.name, uuid, node, generation };
    }
    case "vm-migrate":
      return { ...noCommand, op: command.kind, vm: command.name, node: command.to ?? "" };
    case "vm-start":
    case "vm-stop":
    case "vm-pause":
    case "vm-resume":
    case "vm-restart":
    case "vm-delete":
      return { ...noCommand, op: command.kind, vm: command.name };
    default:
      return tracedOtherCommand(command);
  }
}

function tracedOtherCommand(command: Command): TracedVmCommand {
  switch (command.kind) {
    case "vm-set": {
      const { name: vm, settings = {} } = command;
      const cpus = settings.cpus ?? command.cpus ?? 0;
      const memoryMib = settings.memoryMib ?? command.memoryMib ?? 0;
      const priority = settings.priority === undefined ? {} : { priority: settings.priority ?? 0 };
      const failover = settings.failover === undefined ? {} : { failover: settings.failover ?? "lease" };
      const size = { cpus, memoryMib, priority: 0, ttlMs: 0 };
      const connects = settings.nics === undefined ? {} : { connects: true as const };
      return { ...noCommand, op: command.kind, vm, size, ...priority, ...failover, ...connects };
    }
    case "vm-rename":
      return { ...noCommand, op: command.kind, vm: command.name, newName: command.newName };
    case "worker-register": {
      const { node, cpus, memoryMib } = command;
      return { ...noCommand, op: command.kind, node, size: { cpus, memoryMib, priority: 0, ttlMs: 0 } };
    }
    case "worker-remove":
      return { ...noCommand, op: command.kind, node: command.node };
    case "lease-acquire":
    case "lease-expire":
      return { ...noCommand, op: command.kind, node: command.node, generation: command.epoch };
    case "lease-off":
      return {
        ...noCommand,
        op: command.kind,
        node: command.node,
        generation: command.epoch,
        asserted: command.asserted,
      };
    default:
      throw new TypeError(`${command.kind} is not a command about a VM or a worker`);
  }
}

/** Returns the resources that the VM needs, and its other fields that the rules for reservations use. */
function tracedSize(spec: VmSpec): TracedSize {
  return {
    cpus: spec.cpus,
    memoryMib: spec.memoryMib,
    priority: priorityOf(spec),
    ttlMs: startWithinMs(spec),
    ...(spec.validation !== undefined && { testGuest: true }),
  };
}

/** True for commands that are stored in entries of kind `vm`: those about VMs, leases, workers and reservations. */
export function isVmCommand({ kind }: Command): boolean {
  return kind.startsWith("vm-") || kind.startsWith("lease-") || kind === "worker-register" || kind === "worker-remove";
}

/** Returns the changes of reservations and offers by one entry. */
export function tracedCapacityChanges(
  index: number,
  { reservationChanges, offerChanges }: Pick<Applied, "reservationChanges" | "offerChanges">,
): readonly TracedRoomChange[] {
  const offers = offerChanges.map(({ node, cpus, memoryMib }) => ({ index, vm: "" as const, node, cpus, memoryMib }));
  return [
    ...offers,
    ...reservationChanges.map(({ vm, node, generation, state }) => ({ index, vm, node, generation, state })),
  ];
}

/** Returns a change of a VM by one entry. */
export function tracedChange(index: number, change: VmChange): TracedVmChange {
  const { vm, uuid, owner, generation, from, to } = change;
  const absent = { desired: "absent", observed: "absent" };
  const before = from === "absent" ? absent : from;
  const after = to === "absent" ? absent : to;
  return {
    index,
    vm,
    uuid,
    owner,
    generation,
    fromDesired: before.desired,
    fromObserved: before.observed,
    toDesired: after.desired,
    toObserved: after.observed,
    ...tracedMove(change.move),
    ...(change.size === undefined ? {} : { size: change.size }),
    ...tracedBond(change.bond),
    ...tracedClaims(change.claims),
  };
}

function tracedBond(bond: Pinning | undefined): { readonly bond?: Pinning } {
  return bond === undefined ? {} : { bond };
}

function tracedClaims(claims: Claims | undefined): { readonly claims?: Claims } {
  return claims === undefined ? {} : { claims };
}

/** Returns the migration in progress; without one, no field. */
function tracedMove(move: VmRecord["migration"]): { readonly move?: TracedMove } {
  if (move === undefined) return {};
  const by = move.preemptedBy === undefined ? {} : { by: move.preemptedBy };
  return {
    move: { index: move.sinceIndex, to: move.to ?? "", restart: move.restart, live: move.live === true, ...by },
  };
}

/** Returns all leases, for lines that contain the whole state; without leases, no field. */
export function tracedLeases(state: ReplicatedState): { readonly leases?: readonly TracedLease[] } {
  const leases = listLeases(state).map(leaseChange);
  return leases.length === 0 ? {} : { leases };
}

/** Returns all VM records with every field that the specification knows, for lines with which a check can begin. */
export function recoveredVms(state: ReplicatedState) {
  return listVms(state).map((vm) => {
    const { spec, uuid, owner, desired, observed, generation, observedGeneration: seen, migration, next } = vm;
    const reservation = state.reservations.get(spec.name)?.state ?? "";
    return {
      vm: spec.name,
      uuid,
      owner,
      desired,
      observed,
      generation,
      seen,
      size: { ...tracedSize(spec), ...neededSize({ spec, ...(next && { next }) }) },
      room: reservation,
      ...tracedMove(migration),
      ...tracedBond(pinningOf(vm)),
      ...tracedClaims(claimsOf(vm)),
    };
  });
}

/** Returns the offers of all workers, for the same lines; without workers, no field. */
export function tracedOffers(state: ReplicatedState): { readonly offers?: readonly OfferChange[] } {
  const offers = listWorkers(state).map(({ worker: { node, cpus, memoryMib } }) => ({ node, cpus, memoryMib }));
  return offers.length === 0 ? {} : { offers };
}

/** Returns all VM records, for lines that contain the whole state. */
export function tracedVms(state: ReplicatedState): readonly (TracedVm & { readonly vm: string })[] {
  return listVms(state).map((vm) => {
    const { spec, uuid, owner, desired, observed, generation, migration } = vm;
    const more = { ...tracedMove(migration), ...tracedBond(pinningOf(vm)), ...tracedClaims(claimsOf(vm)) };
    return { vm: spec.name, uuid, owner, desired, observed, generation, ...more };
  });
}
