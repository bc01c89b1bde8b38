/** Mistakes about the replica of a volume. Each must violate an invariant of `spec/Replicas.tla`. */

import { expect, test } from "vitest";
import { exploreReplicas } from "./seeded-raft.ts";

const mistakes: Record<string, readonly [from: string, to: string, law: string]> = {
  "a flush is answered without the copy": ["    /\\ Works(n)\n", "", "InSyncHasFlushed"],
  "the home trusts its view, and does not exclude": [
    "m \\notin claimed[n]",
    "m \\notin view[n].inSync",
    "InSyncHasFlushed",
  ],
  "a late report counts": ["ask = <<m, disk.since>>", "ask[1] = m", "InSyncHasFlushed|NothingReturns"],
  "any copy takes over": ["    /\\ m \\in disk.inSync\n", "", "InSyncHasFlushed"],
  "a VM moves to any copy": ["(leased \\cap disk.inSync)", "leased", "InSyncHasFlushed"],
  "a VM starts without an exclusion": [
    "disk' = Excluded(n) /\\ runs'",
    "disk' = disk /\\ runs'",
    "InSyncHasFlushed|NothingReturns",
  ],
  "the copy stays in sync after any end": [" /\\ marked[n].of = {m}", "", "InSyncHasFlushed|NothingReturns"],
  "an end with a broken link counts as orderly": ["# {} /\\ Works(n)", "# {}", "InSyncHasFlushed|NothingReturns"],
  "a guest starts before it is linked": [
    "\\cup {n}\n    /\\ linked' = [linked EXCEPT ![n] = {m}]",
    "\\cup {n}\n    /\\ linked' = linked",
    "InSyncHasFlushed",
  ],
  "a copy is reported before it is durable": ["[durable EXCEPT ![m] = file[m]]", "durable", "InSyncHasFlushed"],
  "the marks begin with the exclusion": [
    "open \\ {<<n, m>>}\n    /\\ UNCHANGED <<disk, view, leased, runs, asked, issued, file, durable, acked, gone, marked>>",
    "open \\ {<<n, m>>} /\\ marked' = [marked EXCEPT ![n].writes = issued[n] \\ file[m]]\n    /\\ UNCHANGED <<disk, view, leased, runs, asked, issued, file, durable, acked, gone>>",
    "InSyncHasFlushed",
  ],
  "writes are forgotten before they are durable": [
    "[durable EXCEPT ![m] = @ \\cup file[m]]",
    "durable",
    "InSyncHasFlushed",
  ],
  "QEMU connects again": [
    "\\/ \\E c \\in open : Break(c)",
    "\\/ \\E c \\in open : Break(c)\n    \\/ \\E n \\in Node : \\E m \\in linked[n] : open' = open \\cup {<<n, m>>} /\\ UNCHANGED <<disk, view, leased, runs, linked, asked, claimed, issued, file, durable, acked, gone, marked>>",
    "InSyncHasFlushed",
  ],
};

test.each(Object.entries(mistakes))("%s", (_what, [from, to, invariant]) => {
  expect(exploreReplicas({ file: "Replicas", from, to }).violation).toMatchObject({
    name: expect.stringMatching(invariant),
  });
});

test("if leases fail, the former home flushes nothing more, but only because its link is ended", () => {
  expect(exploreReplicas(undefined, false)).toMatchObject({ complete: true });
  const planted = { file: "Replicas", from: "open' = {c \\in open : c[2] # n}\n", to: "open' = open\n" } as const;
  expect(exploreReplicas(planted, false).violation).toMatchObject({ name: "OneWriter" });
});
