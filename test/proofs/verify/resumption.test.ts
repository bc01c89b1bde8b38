/** After lines that all nodes have removed unchecked, the check begins again and finds what a whole check finds. */

import { expect, test } from "vitest";
import { simulate } from "../../../src/sim/simulate.ts";
import type { SimulationOptions } from "../../../src/sim/simulation.ts";
import type { TraceLine } from "../../../src/trace/event.ts";
import { sampleOf } from "../../unit/checker/verify/damage.ts";
import { changesOf, type Line } from "../../unit/checker/verify/line-change.ts";
import { verifyRest, type Traces, tracesOf, withoutFirst } from "./removed-lines.ts";

const crashes = { nodes: 3, faults: ["crash"], leases: true, clients: 1, thinkMs: 400, vmShare: 0.6 } as const;

function run(options: Omit<SimulationOptions, "nodes" | "faults">): Traces {
  const result = simulate({ ...crashes, upgrade: false, ...options });
  expect(result.problems).toEqual([]);
  return tracesOf(result);
}

test("correct runs are accepted from any place on", async () => {
  const traces = run({ seed: 4, seconds: 12 });
  expect(await verifyRest(traces)).toMatchObject({ kind: "accepted" });
  const from = (share: number) => traces.map((lines) => withoutFirst(lines, Math.floor(lines.length * share)));
  const all = { kind: "undecided", what: expect.stringContaining("after them are accepted") };
  expect(await verifyRest(from(0.2))).toMatchObject(all);
  // One node traces its state no more before the end.
  const some = { kind: "undecided", what: expect.stringContaining("all others are accepted") };
  expect(await verifyRest(from(0.5))).toMatchObject(some);
});

test("a false statement after the removed lines is found at the same line", async () => {
  const traces = run({ seed: 3, seconds: 14 });
  const begins = traces.map((lines) => lines.findIndex(({ event }, at) => event === "Resume" && at > 50));
  const resumed = Math.max(...traces.map((lines, node) => lines[begins[node]!]!.clock));
  const files = traces.map((lines) => ({ lines: lines as unknown as readonly Line[] }));
  const changes = files.flatMap(({ lines }, node) =>
    lines.flatMap((line, at) => {
      if (line.clock <= resumed || !["AdvanceCommitIndex", "Apply", "Persist", "Restart"].includes(line.event))
        return [];
      const [change] = [...changesOf(line, files)].filter(({ field }) => /Index|index|votedFor|count/.test(field));
      return change === undefined ? [] : [{ node, at, line: change.line as unknown as TraceLine }];
    }),
  );
  for (const { node, at, line } of sampleOf(changes, 6)) {
    const damaged = traces.map((lines, other) => (other === node ? lines.with(at, line) : lines));
    const whole = await verifyRest(damaged);
    const rest = await verifyRest(damaged.map((lines, other) => withoutFirst(lines, begins[other]!)));
    expect([whole.kind, rest.kind]).toEqual(["rejected", "rejected"]);
    expect(rest).toMatchObject({ event: whole.kind === "rejected" ? whole.event : null });
  }
});

test("a leader that answers reads from a lease traces its state, too, and is checked from there on", async () => {
  const reads = { clients: 3, thinkMs: 50, vmShare: 0, raft: { clockDriftPpm: 100_001 } };
  const traces = tracesOf(simulate({ seed: 7, nodes: 3, seconds: 12, faults: [], ...reads }));
  const leader = traces.find((lines) => lines.some(({ event }) => event === "ServeLeaseRead"))!;
  const events = leader.map(({ event }) => event);
  const resumed = events.indexOf("Resume", events.indexOf("ServeLeaseRead"));
  expect(resumed).toBeGreaterThan(0);
  expect(events.lastIndexOf("ServeLeaseRead")).toBeGreaterThan(resumed);
  expect(await verifyRest(traces)).toMatchObject({ kind: "accepted" });
  const rest = traces.map((lines) => (lines === leader ? withoutFirst(lines, resumed) : lines));
  expect(await verifyRest(rest)).toMatchObject({ kind: "undecided", what: expect.stringContaining("are accepted") });
});
