/**
 * The interpreter, the generated code and `model` must agree on random specifications, with each other and with their
 * meaning in JavaScript. `BLIXARD_SPECIFICATIONS` sets their number.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runModel } from "../../../src/checker/verify/model/model-run.ts";
import { seed } from "../../seeds.ts";
import { useForeignFiles } from "../../unit/checker/verify/foreign/foreign-files.ts";
import { type Point, randomSpecification, type RandomSpecification, size } from "./random-specification.ts";

const { checkerOf, directoryWith } = useForeignFiles();
const count = Number(process.env["BLIXARD_SPECIFICATIONS"] ?? 60);
const walks = 6;
const walkLength = 10;

interface Line {
  readonly action?: string;
  readonly args?: readonly number[];
  readonly state: Point;
}

const isSame = (one: Point, other: Point): boolean => one.x === other.x && one.y === other.y;

function reachable({ initial, actions }: RandomSpecification): readonly Point[] {
  const found = [...initial];
  for (const point of found)
    for (const after of actions.flatMap(({ next }) => next(point)))
      if (!found.some((known) => isSame(known, after))) found.push(after);
  return found;
}

/** Returns a behaviour. Its first line gives the initial state. */
function walk({ initial, actions, below }: RandomSpecification): readonly Line[] {
  const lines: Line[] = [{ state: initial[below(initial.length)]! }];
  for (let step = 0; step < walkLength; step++) {
    const before = lines.at(-1)!.state;
    const steps = actions.flatMap(({ name, args, next }) =>
      next(before).map((state) => ({ action: name, args, state })),
    );
    lines.push(steps[below(steps.length + 1)] ?? { state: before });
  }
  return lines;
}

/** Leaves one initial state, so that a trace has only one explanation. */
const startingAt = (top: string, { x, y }: Point): string =>
  top.replace(/^Init == .*$/m, `Init == x = ${x} /\\ y = ${y}`);

test.each(Array.from({ length: count }, (_, index) => (seed + index * 7919) % 2 ** 31))(
  "the specification of seed %i",
  async (own) => {
    const drawn = randomSpecification(own);
    const { modules, configuration, actions, initial, invariant, below } = drawn;
    const directory = directoryWith({ "Base.tla": modules["Base"]! });
    const file = join(directory, "Top.tla");
    const configure = (entries: string, start?: Point): void => {
      writeFileSync(file, start === undefined ? modules["Top"]! : startingAt(modules["Top"]!, start));
      writeFileSync(join(directory, "Top.cfg"), `${configuration} ${entries}`);
    };
    const model = (entries: string, start?: Point, safetyOnly = false) => {
      configure(entries, start);
      return runModel({ file, workers: 1, safetyOnly });
    };
    /** Returns the number of the rejected line, or 0. Both evaluators must give the same verdict. */
    const verifier = async (entries: string, start: Point) => {
      configure(entries, start);
      const checkers = [await checkerOf(file, false), await checkerOf(file, true)];
      return (lines: readonly Line[]): number => {
        const [generated, interpreted] = checkers.map((check) => ({ ...check(lines), seconds: 0, evaluations: 0 }));
        expect(JSON.stringify(generated).replaceAll(/"\/[^"]*t\.jsonl/g, "")).toBe(
          JSON.stringify(interpreted).replaceAll(/"\/[^"]*t\.jsonl/g, ""),
        );
        expect(generated!.kind).not.toBe("undecided");
        // A search for an order believes the generated code when it finds no step.
        const evidence = { kind: "skew", field: "at", skew: 0, hasUnit: false } as const;
        const searched = checkers[0]!(
          lines.map((line, at) => ({ ...line, at })),
          { evidence },
        );
        expect([searched.kind, searched.steps]).toEqual([generated!.kind, generated!.steps]);
        return generated!.kind === "accepted" ? 0 : generated!.line;
      };
    };

    const points = reachable(drawn);
    expect(await model("")).toMatchObject({ complete: true, distinct: points.length });
    expect((await model("INVARIANT Inv")).violation?.kind).toBe(points.every(invariant) ? undefined : "invariant");

    const start = initial[below(initial.length)]!;
    const behaviours = Array.from({ length: walks }, () => walk({ ...drawn, initial: [start] }));
    const withInvariant = await verifier("INVARIANT Inv", start);
    for (const lines of behaviours) {
      const broken = lines.findIndex(({ state }) => !invariant(state)) + 1;
      expect(withInvariant(lines)).toBe(broken);
      // Any step may follow, right or wrong.
      const { name, args, next } = actions[below(actions.length)]!;
      const state = { x: below(size), y: below(size) };
      const isRight = next(lines.at(-1)!.state).some((after) => isSame(after, state)) && invariant(state);
      expect(withInvariant([...lines, { action: name, args, state }])).toBe(broken || (isRight ? 0 : lines.length + 1));
    }

    // `verify` must reject some behaviour exactly if `model` finds a violation of safety.
    const withProperty = await verifier("PROPERTY Prop", start);
    const { violation } = await model("PROPERTY Prop", start, true);
    const whole = await model("PROPERTY Prop", start);
    if (violation !== undefined || drawn.isSafety) expect(whole.violation?.name).toBe(violation?.name);
    if (violation === undefined) expect(behaviours.map(withProperty)).toEqual(behaviours.map(() => 0));
    else {
      expect(violation.name).toBe("Prop");
      const lines = violation.trace.map(({ values }) => ({
        state: Object.fromEntries(values.map(({ name, value }) => [name, Number(value)])) as unknown as Point,
      }));
      const cycle = violation.backTo === undefined ? [] : lines.slice(violation.backTo - 1);
      expect(withProperty([...lines, ...cycle, ...cycle, ...cycle])).toBeGreaterThan(0);
    }
  },
);
