/** Counters after known events. */

import { expect, test } from "vitest";
import type { ReplicatedState } from "../../../../src/core/state-machine/state/state.ts";
import { Registry } from "../../../../src/monitoring/metrics/registry.ts";
import { FailoverCount } from "../../../../src/daemon/metrics/failover-count.ts";
import { RaftCount } from "../../../../src/daemon/metrics/raft-count.ts";
import { VmCount } from "../../../../src/daemon/metrics/vm-count.ts";
import type { Role } from "../../../../src/core/raft/message.ts";

/** Returns the series of a metric that are not 0. */
function valuesOf(registry: Registry, name: string): Readonly<Record<string, number>> {
  const found = registry.text().matchAll(new RegExp(`^${name}(?:{(?:group="meta",)?(.*)})? (.*)$`, "gm"));
  return Object.fromEntries(
    [...found].flatMap(([, labels = "", value]) => (value === "0" ? [] : [[labels, Number(value)]])),
  );
}

const member = (id: string) => ({ id, name: id, address: `${id}:1` });

test("elections and changes of the leader", () => {
  const registry = new Registry();
  const count = new RaftCount(registry, "meta", { voters: [], learners: [] });
  const steps: readonly (readonly [Role, number, string | null])[] = [
    ["Follower", 1, "b"],
    // A pre-vote without a quorum, then one with a quorum and a lost election.
    ["PreCandidate", 1, null],
    ["PreCandidate", 1, null],
    ["Candidate", 2, null],
    ["Follower", 3, "c"],
    ["PreCandidate", 3, null],
    ["Candidate", 4, null],
    ["Leader", 4, "a"],
  ];
  for (const [role, term, leader] of steps) count.noteRole({ role, term, leader });
  expect(valuesOf(registry, "blixard_raft_elections_total")).toEqual({
    'result="won"': 1,
    'result="lost"': 1,
    'result="pre-vote-lost"': 1,
  });
  expect(valuesOf(registry, "blixard_raft_leader_changes_total")).toEqual({ 'group="meta"': 2 });
});

test("members that join, become voters and leave", () => {
  const registry = new Registry();
  const count = new RaftCount(registry, "meta", { voters: [], learners: [] });
  const [a, b, c] = ["a", "b", "c"].map(member);
  // A node that joins learns of two members at once.
  count.noteMembers({ voters: [a!, b!], learners: [] });
  count.noteMembers({ voters: [a!, b!], learners: [c!] });
  count.noteMembers({ voters: [a!, b!, c!], learners: [] });
  count.noteMembers({ voters: [a!, c!], learners: [] });
  expect(valuesOf(registry, "blixard_cluster_member_changes_total")).toEqual({
    'change="added"': 1,
    'change="promoted"': 1,
    'change="removed"': 1,
  });
});

test("a failover lasts from the last sign of the worker until the VM runs on another one", () => {
  const registry = new Registry();
  const count = new FailoverCount(registry);
  const state = (owner: string, observed: string): ReplicatedState =>
    ({
      vms: new Map([["web", { owner, observed, desired: "running", generation: 2, observedGeneration: 2 }]]),
    }) as never;
  count.noteExpiry("n1", 30_000, 40_000);
  count.noteMove("web", "n1");
  count.noteMove("other", "n2");
  for (const [at, [owner, observed]] of [
    ["n1", "running"],
    ["n2", "starting"],
    ["n2", "running"],
    ["n2", "running"],
  ].entries())
    count.passTime(state(owner!, observed!), 41_000 + at * 1_000);
  expect(valuesOf(registry, "blixard_vm_failover_duration_seconds_sum")).toEqual({ "": 33 });
  expect(valuesOf(registry, "blixard_vm_failover_duration_seconds_count")).toEqual({ "": 1 });
});

test("restarts of unhealthy VMs differ from those of VMs that ended", () => {
  const registry = new Registry();
  const count = new VmCount(registry);
  const submit = (command: object): void => count.noteRequest({ kind: "submit", command } as never, 0);
  submit({ kind: "health-report", uuid: "u1", health: "unhealthy" });
  for (const uuid of ["u1", "u2", "u1"]) submit({ kind: "vm-start", again: { uuid } });
  submit({ kind: "vm-start" });
  expect(valuesOf(registry, "blixard_vm_restarts_total")).toEqual({ 'reason="unhealthy"': 1, 'reason="ended"': 2 });
});
