/** The check of a cluster goes on without a member that has failed, and after an acknowledged violation. */

import { describe, expect, test } from "vitest";
import type { TraceHeader, TraceLine } from "../../../src/trace/event.ts";
import type { FollowOptions } from "../../../src/checker/verify/follow/follow.ts";
import { follow, linesOf, reasonOf, type Run, seeds, simulated, withCheckpoints } from "./simulated-source.ts";

/** Returns the run in which the first line of consensus of `node` from this round on has a wrong term. */
function withLie(run: Run, node: string, fromRound: number): { readonly run: Run; readonly lie: TraceLine } {
  const lines = run.get(node)!;
  // A restart with a higher term looks like lines that a power cut has taken.
  const isStep = (line: TraceLine): boolean => "term" in line && line.event !== "Resume" && line.event !== "Restart";
  const at = lines.findIndex(({ round, line }) => round >= fromRound && isStep(line));
  const lie = { ...lines[at]!.line, term: 99 } as TraceLine;
  return { run: new Map(run).set(node, lines.with(at, { round: lines[at]!.round, line: lie })), lie };
}

describe.each(seeds(1))("a member fails (seed %i)", (seed) => {
  const run = simulated(seed, seed % 2 === 0 ? "swarm" : ["crash"]);
  const [gone = "", other = ""] = [0, 1].map((at) => [...run.keys()][(seed + at) % 3]);
  const { name } = run.get(gone)![0]!.line as TraceHeader;
  const from = 15 + ((seed * 7) % 20);
  const absent =
    (to: number, then: "answers" | "removed" = "answers") =>
    (node: string, round: number) =>
      node !== gone || round < from ? "answers" : round < from + 5 ? "silent" : round < to ? "failed" : then;
  const missing = run.get(gone)!.filter(({ round }) => round >= from).length;

  test("all lines of the others are checked provisionally, and none of them gets into a checkpoint", async () => {
    const { written, options } = withCheckpoints();
    const followed = await follow(run, absent(Infinity), options);
    expect(reasonOf(followed)).toBe("");
    expect(followed.state).toMatchObject({ lines: linesOf(run) - missing, without: [name], waitingFor: [], gaps: [] });
    const complete = followed.states.findLast(({ without }) => without.length === 0)!;
    expect(written.at(-1)?.lines ?? 0).toBeLessThanOrEqual(complete.lines);
  });

  test("its return accuses nobody, and the verdict is complete", async () => {
    const { written, options } = withCheckpoints();
    const followed = await follow(run, absent(from + 30), options);
    expect(reasonOf(followed)).toBe("");
    expect(followed.states.some(({ without }) => without.length > 0)).toBe(true);
    expect(followed.state).toMatchObject({ without: [], gaps: [] });
    expect(written.at(-1)).toMatchObject({ lines: linesOf(run), lost: [] });
  });

  test("a lie of another node is named meanwhile, and one of its own when it returns", async () => {
    for (const [liar, to] of [[other, Infinity] as const, [gone, from + 30] as const]) {
      const { run: changed, lie } = withLie(run, liar, from + 10);
      const { verdict, state } = await follow(changed, absent(to), withCheckpoints().options);
      expect(verdict).toMatchObject({ kind: "rejected", event: lie });
      expect(state.without).toEqual(liar === gone ? [] : [name]);
    }
  });

  test("the others are checked also if no line of it has arrived, as when it was the member that checked", async () => {
    const [founder = "", survivor = ""] = run.keys();
    const { run: changed, lie } = withLie(run, survivor, from + 10);
    const presence = (node: string) => (node === founder ? "failed" : "answers");
    const { verdict } = await follow(changed, presence, withCheckpoints().options);
    expect(verdict).toMatchObject({ kind: "rejected", event: lie });
  });

  test("after its removal its lines are lost for good, and checkpoints follow", async () => {
    const { written, options } = withCheckpoints();
    const followed = await follow(run, absent(from + 20, "removed"), options);
    expect(reasonOf(followed)).toBe("");
    expect([followed.state.without, written.at(-1)?.lines]).toEqual([[], linesOf(run) - missing]);
  });
});

describe.each(seeds(1))("a violation is acknowledged (seed %i)", (seed) => {
  const honest = simulated(seed, seed % 2 === 0 ? "swarm" : ["crash"], 30);
  const [liar = "", other = ""] = [0, 1].map((at) => [...honest.keys()][(seed + at) % 3]);
  const { run, lie } = withLie(honest, liar, Math.floor(honest.get(liar)!.at(-1)!.round / (3 + (seed % 4))));
  const passes: FollowOptions["passes"] = ({ event }) => event?.node === lie.node && event.seq === lie.seq;

  test("each node is checked again from its next state on, and checkpoints name the skipped lines", async () => {
    const { written, options } = withCheckpoints();
    const followed = await follow(run, () => "answers", { ...options, passes });
    expect(reasonOf(followed)).toBe("");
    const { skipped, steps, resuming } = followed.state;
    expect(followed.states.some((state) => state.resuming.length > 0)).toBe(true);
    expect([resuming, written.at(-1)?.lines]).toEqual([[], linesOf(run)]);
    expect(skipped).toContainEqual(expect.objectContaining({ node: liar, firstSeq: lie.seq }));
    for (const { node, lastSeq } of skipped) {
      const next = run.get(node)!.find(({ line }) => line.seq > lastSeq && line.event !== "Header");
      expect(next?.line.event).toBe("Resume");
    }
    const allSteps = [...run.values()].flat().filter(({ line }) => line.event !== "Header").length;
    expect(skipped.reduce((sum, { count }) => sum + count, steps)).toBe(allSteps);
    const continued = await follow(run, () => "answers", withCheckpoints(written.at(-1)).options);
    expect([reasonOf(continued), continued.state.skipped]).toEqual(["", skipped]);
  });

  test("a later lie is a violation of its own", async () => {
    const { line: last, round } = run.get(other)!.findLast(({ line }) => line.event === "Persist")!;
    const second = withLie(run, other, round);
    expect(last.clock).toBeGreaterThan(lie.clock);
    const { verdict } = await follow(second.run, () => "answers", { passes });
    expect(verdict).toMatchObject({ kind: "rejected", event: second.lie });
  });
});
