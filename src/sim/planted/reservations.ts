/**
 * Planted bugs of reservations: resources that are reserved twice, are never released, or are taken from VMs that need
 * them.
 */

import { type Applied, type AppliedEntry, apply, type ReservationChange } from "../../core/state-machine/apply.ts";
import type { Command } from "../../core/state-machine/model/commands.ts";
import { decodeEnvelope, encodeEnvelope } from "../../core/state-machine/envelope.ts";
import type { RowChange } from "../../core/state-machine/tables/row-change.ts";
import type { ReservationRecord } from "../../core/state-machine/model/placement/reservation.ts";
import type { ReplicatedState, Store } from "../../core/state-machine/state/state.ts";
import { viewReservation } from "../../core/state-machine/state/views.ts";
import { afterStart, type PlantedBug } from "./planted-bug.ts";
import type { SimulatedNode } from "../node/node.ts";

export function commandOf(entry: AppliedEntry): Command | undefined {
  const envelope = decodeEnvelope(entry.payload);
  return "refused" in envelope ? undefined : envelope.command;
}

/** Writes a reservation in addition to the applied changes. The change is reported if `reported` is given. */
function withReservation(
  store: Store,
  applied: Applied,
  record: ReservationRecord,
  reported?: ReservationChange,
): Applied {
  viewReservation(store, store.reservations.get(record.vm), record);
  const row = store.reservations.set(record.vm, record);
  const changes: RowChange[] = [
    ...applied.changes.filter(({ table, key }) => table !== row.table || key !== row.key),
    row,
  ];
  return {
    ...applied,
    changes,
    reservationChanges: reported === undefined ? applied.reservationChanges : [...applied.reservationChanges, reported],
  };
}

/** Runs `work` as if workers had ten times their processors. */
function withMoreProcessors(state: ReplicatedState, work: () => Applied): Applied {
  const { workers } = state as Store;
  const before = workers.keys().map((node) => [node, workers.get(node)] as const);
  for (const [node, worker] of before)
    if (worker !== undefined) workers.set(node, { ...worker, cpus: worker.cpus * 10 });
  const applied = work();
  for (const [node, worker] of before) if (worker !== undefined) workers.set(node, worker);
  return applied;
}

const everyMs = 400;

/** Calls `then` periodically on the leader. */
export function periodicallyOnLeader(
  then: (node: SimulatedNode, state: ReplicatedState, submit: (command: Command) => void) => void,
): Required<Pick<PlantedBug, "changeNode">> {
  return afterStart((node) => {
    const again = (): void => {
      node.later(everyMs, again);
      if (node.groupMember?.raft.role !== "Leader") return;
      const envelope = {
        client: `hasty-${node.member.name}-${node.incarnation}`,
        sequence: Math.ceil(node.clock.localMs()),
        acknowledged: 1,
      };
      then(node, node.groupMember.state, (command) =>
        node.ask({ kind: "submit", envelope: { ...envelope, command } }, () => {}),
      );
    };
    again();
  });
}

function unconfirmed(state: ReplicatedState): ReservationRecord | undefined {
  return [...state.unconfirmed]
    .sort()
    .map((name) => state.reservations.get(name))
    .find((one) => one !== undefined);
}

export const plantedReservations: readonly (() => PlantedBug)[] = [
  () => ({
    name: "reservation-leaked",
    caughtBy: ["Apply"],
    apply: () => (state, entry) => {
      const store = state as Store;
      const command = commandOf(entry);
      const before =
        command?.kind === "vm-report" && command.observed === "stopped"
          ? store.reservations.get(command.name)
          : undefined;
      const applied = apply(state, entry);
      if (before === undefined || store.reservations.has(before.vm)) return applied;
      return { ...withReservation(store, applied, before), reservationChanges: [] };
    },
  }),
  () => ({
    name: "confirmation-of-an-older-generation-believed",
    caughtBy: ["Apply"],
    apply: () => (state, entry) => {
      const store = state as Store;
      const command = commandOf(entry);
      const applied = apply(state, entry);
      const reservation =
        command?.kind === "vm-report" && command.observed === "running"
          ? store.reservations.get(command.name)
          : undefined;
      if (
        command?.kind !== "vm-report" ||
        reservation?.state !== "held" ||
        command.generation >= reservation.generation
      )
        return applied;
      const { vm, node, generation } = reservation;
      return withReservation(
        store,
        applied,
        { ...reservation, state: "confirmed", ttlMs: null, deadlineMs: null },
        { vm, node, generation, state: "confirmed" },
      );
    },
  }),
  () => ({
    name: "capacity-checked-at-propose-only",
    caughtBy: ["Apply"],
    apply: () => (state, entry) => {
      const kind = commandOf(entry)?.kind;
      return kind === "vm-create" || kind === "vm-start"
        ? withMoreProcessors(state, () => apply(state, entry))
        : apply(state, entry);
    },
  }),
  () => ({
    name: "room-given-before-the-other-has-ended",
    caughtBy: ["Apply"],
    ...periodicallyOnLeader((_node, state, submit) => {
      const vm = [...state.queued]
        .sort()
        .map((name) => state.vms.get(name))
        .find((one) => one?.placement.preempts !== undefined);
      if (vm !== undefined) submit({ kind: "vm-admit", name: vm.spec.name, uuid: vm.uuid, generation: vm.generation });
    }),
    apply: () => (state, entry) =>
      commandOf(entry)?.kind === "vm-admit"
        ? withMoreProcessors(state, () => apply(state, entry))
        : apply(state, entry),
  }),
  () => ({
    name: "equal-priority-preempted",
    caughtBy: ["Apply", "Resume"],
    apply: () => (state, entry) => {
      const envelope = decodeEnvelope(entry.payload);
      if ("refused" in envelope || envelope.command.kind !== "vm-create" || envelope.command.spec.preempt !== true)
        return apply(state, entry);
      const { spec } = envelope.command;
      const command = { ...envelope.command, spec: { ...spec, priority: (spec.priority ?? 0) + 1 } };
      return apply(state, { ...entry, payload: encodeEnvelope({ ...envelope, command }) });
    },
  }),
  () => ({
    name: "start-taken-back-by-a-leader-that-did-not-wait",
    caughtBy: ["LapseReservation"],
    ...periodicallyOnLeader((node, state) => {
      const reservation = unconfirmed(state);
      if (reservation === undefined || reservation.ttlMs === null) return;
      const { vm, uuid, generation, ttlMs } = reservation;
      node.record({ event: "LapseReservation", vm, uuid, generation, waitedMs: everyMs, ttlMs });
    }),
  }),
  () => ({
    name: "start-taken-back-for-no-reason",
    caughtBy: ["ClientRequest"],
    ...periodicallyOnLeader((_node, state, submit) => {
      const reservation = unconfirmed(state);
      if (reservation !== undefined)
        submit({
          kind: "vm-rollback",
          name: reservation.vm,
          uuid: reservation.uuid,
          generation: reservation.generation,
        });
    }),
  }),
  () => ({
    name: "vm-launched-without-a-reservation",
    caughtBy: ["LaunchVm"],
    ...afterStart((node) => {
      const again = (): void => {
        node.later(everyMs, again);
        const state = node.groupMember?.state;
        const waiting = [...(state?.queued ?? [])]
          .sort()
          .map((name) => state?.vms.get(name))
          .find((vm) => vm?.owner === node.id);
        if (waiting === undefined || node.host.processes.has(waiting.uuid) || node.parts?.leases?.mayRun() !== true)
          return;
        const { spec, uuid, generation } = waiting;
        node.record({ event: "LaunchVm", vm: spec.name, uuid, generation });
        node.host.start(uuid, spec.name, generation);
      };
      again();
    }),
  }),
];
