/** Planted bugs of worker leases: VMs that run or move when they must not. */

import { apply } from "../../core/state-machine/apply.ts";
import type { Command } from "../../core/state-machine/model/commands.ts";
import { decodeEnvelope } from "../../core/state-machine/envelope.ts";
import { listVms } from "../../core/state-machine/state/query.ts";
import type { Store } from "../../core/state-machine/state/state.ts";
import type { SimulatedNode } from "../node/node.ts";
import { afterStart, type PlantedBug } from "./planted-bug.ts";

const reassignEveryMs = 1_000;
const checkIntervalMs = 10;

/** The leader reassigns a running VM to another worker. */
function reassignRunning(node: SimulatedNode): void {
  node.later(reassignEveryMs, () => reassignRunning(node));
  const { groupMember } = node;
  const vm =
    groupMember === null ? undefined : listVms(groupMember.state).find(({ observed }) => observed === "running");
  if (groupMember?.raft.role !== "Leader" || vm === undefined) return;
  const { spec, uuid, owner: from, generation } = vm;
  submit(node, { kind: "vm-reassign", name: spec.name, uuid, from, generation });
}

/** Submits a command and ignores the answer. */
function submit(node: SimulatedNode, command: Command): void {
  const client = `hasty-${node.member.name}-${node.incarnation}`;
  const sequence = Math.ceil(node.clock.localMs());
  node.ask({ kind: "submit", envelope: { client, sequence, acknowledged: 1, command } }, () => {});
}

/** The leader declares a lease expired after half a second of silence. */
function expireTooEarly(node: SimulatedNode): void {
  node.later(reassignEveryMs, () => expireTooEarly(node));
  const { groupMember, world } = node;
  if (groupMember?.raft.role !== "Leader" || world.leases === null) return;
  const { leases } = groupMember.state as Store;
  const lease = leases
    .keys()
    .map((worker) => leases.get(worker))
    .find((one) => one?.held === true && one.node !== node.id);
  if (lease === undefined) return;
  const { node: worker, epoch, leaseMs, killBudgetMs } = lease;
  const { driftPermille } = world.leases.policy;
  node.record({
    event: "ExpireLease",
    worker,
    epoch,
    silentMs: 500,
    failoverAfterMs: 500,
    leaseMs,
    killBudgetMs,
    driftPermille,
    asserted: "",
  });
}

/** Restarts a daemon that has applied the expiry of its lease while a VM still runs. */
function restartWithVms(node: SimulatedNode): void {
  node.later(checkIntervalMs, () => restartWithVms(node));
  const { groupMember, host, world } = node;
  const lease = (groupMember?.state as Store | undefined)?.leases.get(node.id);
  if (lease?.held !== false || host.running().length === 0) return;
  node.crash("kept");
  world.scheduler.after(checkIntervalMs, () => node.start());
}

export const plantedLeases: readonly (() => PlantedBug)[] = [
  () => ({
    name: "vm-outlives-its-lease",
    caughtBy: ["two owners", "AtMostOneOwnerRunning", "LoseLease"],
    outlivesLease: true,
  }),
  () => ({
    name: "vm-adopted-after-its-lease",
    caughtBy: ["AdoptVm"],
    outlivesLease: true,
    vmEffects: (_node, effects) => effects.filter((one) => one.kind !== "trace" || one.step.event !== "FindOverdueVm"),
    ...afterStart(restartWithVms),
  }),
  () => ({ name: "lease-called-expired-too-early", caughtBy: ["ExpireLease"], ...afterStart(expireTooEarly) }),
  () => ({
    name: "vm-launched-without-a-lease",
    caughtBy: ["LaunchVm"],
    ...afterStart((node) => {
      const { parts } = node;
      if (parts?.leases != null) parts.leases.mayRun = () => true;
    }),
  }),
  () => ({
    name: "vm-reassigned-before-the-lease-ended",
    caughtBy: ["Apply"],
    ...afterStart(reassignRunning),
    apply: () => (state, entry) => {
      const envelope = decodeEnvelope(entry.payload);
      const from = "refused" in envelope || envelope.command.kind !== "vm-reassign" ? undefined : envelope.command.from;
      const { leases } = state as Store;
      const lease = from === undefined ? undefined : leases.get(from);
      if (from === undefined || lease === undefined || !lease.held) return apply(state, entry);
      leases.set(from, { ...lease, held: false });
      const applied = apply(state, entry);
      leases.set(from, lease);
      return applied;
    },
  }),
  () => ({
    name: "renewal-granted-by-anybody",
    caughtBy: ["two owners", "AtMostOneOwnerRunning", "HoldLease"],
    changeNode(node) {
      const ask = node.ask.bind(node);
      // The question is still sent. A leader that received no renewal at all would take that for an outage.
      node.ask = (question, done) =>
        ask(question, question.kind === "renew-lease" ? () => done({ kind: "renewed", granted: true }) : done);
    },
  }),
];
