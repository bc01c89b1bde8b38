/** Moves of VMs and of their replicas, and leases that change: the models hold, and each mistake breaks a law. */

import { expect, test } from "vitest";
import { exploreInstance } from "./seeded-raft.ts";

type Mistakes = Record<string, readonly [from: string, to: string, law: string]>;

const ofMoves: Mistakes = {
  "the guest continues before it is linked": ["[linked EXCEPT ![t] = {carried.copy}]", "linked", "InSyncHasFlushed"],
  "the copy was excluded during the move": ["    /\\ disk.since = move.since\n", "", "InSyncHasFlushed"],
  "the source continues after a timeout": [
    "    /\\ move = NoMove\n    /\\ runs'",
    "    /\\ runs'",
    "OneGuest|OneWriter|InSync",
  ],
  "the target keeps the server of its former copy": ["{c \\in open : c[2] # t} \\cup", "open \\cup", "OneWriter"],
};

const ofSwaps: Mistakes = {
  "the replica is given up when its successor is placed": [
    "    /\\ Number(m)\n    /\\ UNCHANGED <<diskVars,",
    "    /\\ Number(m) /\\ disk' = [disk EXCEPT !.inSync = {disk.home}]\n    /\\ UNCHANGED <<view, leased, runs, linked, open, asked, claimed, issued, file, durable, acked, gone, marked,",
    "SwapKeepsCopy",
  ],
  "the guest is not held after the last round": ["held \\cup ({n} \\cap runs)", "held", "InSyncHasFlushed"],
  "the last round is left out": ["Reached(n) \\cup {next.node}", "Reached(n)", "InSyncHasFlushed"],
  "the guest goes on without a withdrawal": ["n \\in held /\\ n \\notin pending", "n \\in held", "InSyncHasFlushed"],
  "a VM starts without a withdrawal": ["n \\notin pending /\\ StartLinked", "StartLinked", "InSyncHasFlushed"],
  "a late swap counts": ["NoNext /\\ next \\in offered", "NoNext /\\ offered # {}", "InSyncHasFlushed"],
  "a swap counts after an exclusion": ["    /\\ next.since = disk.since\n", "", "InSyncHasFlushed|NothingReturns"],
  "the guest keeps its link after the swap": ["    /\\ view[n].inSync = {n} \\cup linked[n]\n", "", "InSyncHasFlushed"],
};

const ofTerms: Mistakes = {
  "a lease is shortened at once": ["    /\\ longUntil <= granted + Short\n", "", "EndsInTime"],
  "a longer lease counts before its commit": ["    /\\ time <= records[view].time\n", "", "EndsInTime"],
  "a long renewal follows the command for a short lease": [
    "    /\\ Proposed(Short) \\in commands => time = Short\n",
    "",
    "EndsInTime",
  ],
  "the leader renews an outdated version": ["    /\\ renewal.version = Newest\n", "", "EndsInTime"],
  "a new daemon forgets the deadlines of the former one": [
    "longUntil' = now + Long\n",
    "longUntil' = 0\n",
    "EndsInTime",
  ],
  "a new daemon renews the record of the former one": ["    /\\ records[view].by \\in {0, daemon}\n", "", "EndsInTime"],
};

test.each([
  ["MCReplicaMoves", {}],
  ["MCReplicaMoves", { Node: "{a, b, c}", MaxMoves: "1", MaxSince: "2" }],
  ["MCReplicaSwaps", {}],
  ["MCLeaseTerms", {}],
] as const)("%s holds with %o", { timeout: 900_000 }, (root, bounds) => {
  const result = exploreInstance(root, undefined, bounds);
  expect([result.violation, result.complete]).toEqual([undefined, true]);
  expect(result.distinct).toBeGreaterThan(1_000);
});

test.each([
  ...Object.entries(ofMoves).map((row) => [...row, "ReplicaMoves"] as const),
  ...Object.entries(ofSwaps).map((row) => [...row, "ReplicaSwaps"] as const),
  ...Object.entries(ofTerms).map((row) => [...row, "LeaseTerms"] as const),
])("%s", { timeout: 900_000 }, (_what, [from, to, invariant], file) => {
  expect(exploreInstance(`MC${file}`, { file, from, to }).violation).toMatchObject({
    name: expect.stringMatching(invariant),
  });
});
