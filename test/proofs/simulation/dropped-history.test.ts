/**
 * The verifier drops history that no line can refer to (`DropHistory` in `spec/BlixardTrace.tla`). With it, correct
 * runs are accepted, and damaged lines are rejected as without it.
 */

import { beforeAll, describe, expect, test } from "vitest";
import { simulate } from "../../../src/sim/simulate.ts";
import type { State } from "../../../src/checker/tla/search/state.ts";
import { FunctionValue, fromJson, setOf } from "../../../src/checker/tla/values/values.ts";
import { GroupChecker } from "../../../src/checker/verify/group-checker.ts";
import { Invariants } from "../../../src/checker/verify/invariants.ts";
import { loadTraceSpecification } from "../../../src/checker/verify/load-specification.ts";
import type { TraceSpecification } from "../../../src/checker/verify/trace-specification.ts";
import { changesOf, type Line } from "../../unit/checker/verify/line-change.ts";
import { specDirectory } from "./specification.ts";

const timeoutMs = 240_000;
const damages = 150;
/** Number of lines after a damaged one that are checked, too. */
const linesAfter = 300;

type Frontier = readonly State[];

describe.each([11, 12, 13])("seed %i", { timeout: timeoutMs }, (seed) => {
  let lines: readonly Line[];
  let specification: TraceSpecification;
  let invariants: Invariants;
  /** The states before each line, without and with dropped history. */
  const whole: Frontier[] = [];
  const reduced: Frontier[] = [];
  let firstDrop = Infinity;
  /** The first line of the correct run that a checker has refused. */
  let refusal: object | undefined;

  const checkerFrom = (states: Frontier | undefined): GroupChecker =>
    new GroupChecker(specification, invariants, 64, states?.length === 0 ? undefined : states);

  beforeAll(async () => {
    const run = simulate({
      seed,
      nodes: 3,
      seconds: 20,
      faults: "swarm",
      leases: true,
      vmShare: 0.5,
      programShare: 0.4,
    });
    expect(run.problems).toEqual([]);
    const all = run.lines.flatMap((node) => node.lines as unknown as readonly Line[]);
    lines = all
      .filter(({ event }) => event !== "Header")
      .sort((a, b) => a.clock - b.clock || (a.node < b.node ? -1 : 1));
    const servers = setOf(new Set(lines.map(({ node }) => node)));
    specification = await loadTraceSpecification(specDirectory, "BlixardTrace", new Map([["Server", servers]]));
    invariants = new Invariants(specification, specification.invariants, specification.properties);
    refusal = checkCorrectRun();
  }, timeoutMs);

  /** Checks the run without and with dropped history, and keeps the states before each line. */
  function checkCorrectRun(): object | undefined {
    const plain = checkerFrom(undefined);
    const dropping = checkerFrom(undefined);
    for (const [at, line] of lines.entries()) {
      whole.push(plain.frontier);
      reduced.push(dropping.frontier);
      const value = fromJson(line);
      const results = { plain: plain.check(value), dropping: dropping.check(value), drop: dropping.dropHistory() };
      if (Object.values(results).some((result) => result !== undefined)) return { at, event: line.event, ...results };
      if (firstDrop === Infinity && hasDropped(dropping.frontier)) firstDrop = at;
    }
    return undefined;
  }

  test("a correct run is accepted if history is dropped after each line", () => {
    expect(refusal).toBeUndefined();
    expect(firstDrop).toBeLessThan(lines.length / 2);
  });

  test("a damaged line is rejected as without dropped history", () => {
    const places = Array.from(
      { length: damages },
      (_, n) => firstDrop + 1 + Math.floor(((lines.length - firstDrop - 1) * n) / damages),
    );
    for (const [n, at] of places.entries()) {
      const changes = [...changesOf(lines[at]!, [{ lines }])].filter(({ field }) => !/^(seq|clock|group)/.test(field));
      const change = changes[(n * 31) % changes.length]!;
      const [plain, dropping] = [whole, reduced].map((states) =>
        firstRejected(checkerFrom(states[at]), change.line, at),
      );
      const what = `line ${at}, ${lines[at]!.event}.${change.field}: ${change.value}`;
      // A report about an unknown VM may concern one that was dropped. The next message contradicts it.
      // The same holds for the index of a dropped entry that has set the terms of a lease.
      if (/command\.uuid$|leaseTerms\[\]\.since$/.test(change.field)) expect(dropping, what).toBeDefined();
      else expect(dropping, what).toBe(plain);
    }
  });

  function firstRejected(checker: GroupChecker, damaged: Line, at: number): number | undefined {
    if (checker.check(fromJson(damaged)) !== undefined) return at;
    const after = lines.slice(at + 1, at + 1 + linesAfter);
    const rejected = after.findIndex((line) => checker.check(fromJson(line)) !== undefined);
    return rejected < 0 ? undefined : at + 1 + rejected;
  }
});

/** The tables at the last dropped index replace the outcomes before it. */
function hasDropped([state]: Frontier): boolean {
  const outcomes = state?.get("outcomes");
  return outcomes instanceof FunctionValue && outcomes.get(0) !== undefined;
}
