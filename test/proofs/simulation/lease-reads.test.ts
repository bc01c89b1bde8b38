/**
 * Reads with a leader lease under faults. The clocks drift as much as the configured limit allows (row R3;
 * dissertation, 6.4.1).
 */

import { expect, test } from "vitest";
import { simulate } from "../../../src/sim/simulate.ts";
import type { SimulationResult } from "../../../src/sim/simulate.ts";
import type { TraceLine } from "../../../src/trace/event.ts";
import { expectValidResult, verifyResult } from "./valid-result.ts";

/** Simulated clocks run at 0.9 to 1.1 of the true rate, which is 10 % in each direction. */
const clockDriftPpm = 100_001;
const electionTimeoutMs = 300;

function run(seed: number, seconds = 12, faults: "swarm" | [] = "swarm"): SimulationResult {
  const raft = { clockDriftPpm, electionTimeoutMs };
  return simulate({ seed, nodes: 3, seconds, faults, clients: 6, thinkMs: 25, vmShare: 0, raft });
}

type LeaseRead = Extract<TraceLine, { readonly event: "ServeLeaseRead" }>;

function leaseReadsOf(result: SimulationResult): readonly LeaseRead[] {
  return result.lines.flatMap(({ lines }) =>
    lines.filter((line): line is LeaseRead => line.event === "ServeLeaseRead"),
  );
}

test.for([1, 2, 3, 4, 5, 6])(
  "seed %i: reads are linearizable, and every lease is valid",
  { timeout: 300_000 },
  async (seed) => {
    await expectValidResult(run(seed));
  },
);

test("reads use leases, and the specification computes their times again", { timeout: 300_000 }, async () => {
  const result = run(7, 2, []);
  await expectValidResult(result);
  const reads = leaseReadsOf(result);
  expect(reads.length).toBeGreaterThan(20);
  const all = result.lines.flatMap(({ lines }) => lines);
  const [read] = reads as [LeaseRead];
  const begun = all.find(
    (line) =>
      line.event === "ReadIndex" && line.node === read.node && line.term === read.term && line.round === read.round,
  );
  if (begun?.event !== "ReadIndex") throw new Error("a lease begins with a round");
  // The last moment of the lease: 300 ms, reduced by the maximum difference between a slow and a fast clock.
  const last =
    begun.sentMs + Math.floor((electionTimeoutMs * (1_000_000 - clockDriftPpm)) / (1_000_000 + clockDriftPpm));
  expect((await verifyResult(changed(result, read, { localMs: last }))).kind).toBe("accepted");
  const mistakes: readonly Partial<LeaseRead>[] = [
    // The lease was not reduced by the drift, or it was counted from the answer, which came slightly later than the
    // request.
    { localMs: begun.sentMs + electionTimeoutMs - 1 },
    { localMs: last + 1 },
    // Before the round was sent.
    { localMs: begun.sentMs - 1 },
    // The round does not belong to this term.
    { round: read.round + 1_000 },
    // Without a limit for the drift, there is no lease.
    { driftPpm: 0 },
  ];
  for (const mistake of mistakes) {
    const verdict = await verifyResult(changed(result, read, mistake));
    expect(verdict, JSON.stringify(mistake)).toMatchObject({
      kind: "rejected",
      event: { event: "ServeLeaseRead", clock: read.clock },
    });
  }
});

/** Returns the same run with one changed line. */
function changed(result: SimulationResult, line: TraceLine, change: object): SimulationResult {
  const lines = result.lines.map((node) => ({
    ...node,
    lines: node.lines.map((one) => (one === line ? { ...one, ...change } : one) as TraceLine),
  }));
  return { ...result, lines };
}
