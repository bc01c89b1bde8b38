/** The search for an order, compared with trying every order. */

import { describe, expect, test } from "vitest";
import type { Evidence } from "../../../../../src/checker/verify/foreign/line-evidence.ts";
import { Chance } from "../../../../../src/sim/world/chance.ts";
import { seed } from "../../../../seeds.ts";
import { useForeignFiles } from "./foreign-files.ts";

const { moduleOf, checkerOf } = useForeignFiles();

/** It has each form that `footprint.ts` knows, and some that it does not. */
const actions = `EXTENDS Integers, FiniteSets
VARIABLES cell, held, sum
Keys == {"a", "b"}
Init == cell = [k \\in Keys |-> 0] /\\ held = {} /\\ sum = 0
Write(k, v) == cell' = [cell EXCEPT ![k] = v] /\\ UNCHANGED <<held, sum>>
Read(k, v) == cell[k] = v /\\ UNCHANGED <<cell, held, sum>>
Copy(k, from) == cell' = [cell EXCEPT ![k] = cell[from]] /\\ UNCHANGED <<held, sum>>
Lock(k) == k \\notin held /\\ held' = held \\cup {k} /\\ UNCHANGED <<cell, sum>>
Unlock(k) == k \\in held /\\ held' = held \\ {k} /\\ UNCHANGED <<cell, sum>>
Add(n) == sum' = sum + n /\\ UNCHANGED <<cell, held>>
Count(n) == n = Cardinality(held) /\\ sum' = 2 * sum /\\ UNCHANGED <<cell, held>>
Next ==
  \\/ \\E k \\in Keys, v \\in 0..2 : Write(k, v) \\/ Read(k, v)
  \\/ \\E k, from \\in Keys : Copy(k, from)
  \\/ \\E k \\in Keys : Lock(k) \\/ Unlock(k)
  \\/ \\E n \\in 0..2 : Add(n) \\/ Count(n)
Safe == Cardinality(held) + cell["a"] < 3`;

interface Model {
  readonly cell: Readonly<Record<string, number>>;
  readonly held: readonly string[];
  readonly sum: number;
}

interface Line {
  readonly node: string;
  readonly action: string;
  readonly args: readonly [string | number, (string | number)?];
  readonly state?: { readonly sum: number };
  readonly start: number;
  readonly end: number;
  readonly clock: Readonly<Record<string, number>>;
}

const initial: Model = { cell: { a: 0, b: 0 }, held: [], sum: 0 };
const isSafe = ({ cell, held }: Model) => held.length + cell["a"]! < 3;

function after(model: Model, { action, args: [k, v], state }: Pick<Line, "action" | "args" | "state">): Model | false {
  const { cell, held, sum } = model;
  const next = {
    Write: () => ({ ...model, cell: { ...cell, [k]: v as number } }),
    Read: () => cell[k] === v && model,
    Copy: () => ({ ...model, cell: { ...cell, [k]: cell[v!]! } }),
    Lock: () => !held.includes(k as string) && { ...model, held: [...held, k as string] },
    Unlock: () => held.includes(k as string) && { ...model, held: held.filter((one) => one !== k) },
    Add: () => ({ ...model, sum: sum + (k as number) }),
    Count: () => k === held.length && { ...model, sum: 2 * sum },
  }[action]!();
  return next && (state === undefined || state.sum === next.sum) && next;
}

/** Plays steps of which most are possible. Their times are near the truth. */
function runOf(chance: Chance): readonly Line[] {
  const nodes = ["n1", "n2", "n3", "n4"].slice(0, chance.between(2, 4));
  const clocks = new Map(nodes.map((node) => [node, {} as Record<string, number>]));
  const starts = new Map<string, number>();
  const lines: Line[] = [];
  for (let model = initial, length = chance.between(2, 9); lines.length < length;) {
    const [key, value] = [chance.pick(["a", "b"]), chance.below(3)];
    const [action, ...args] = chance.pick<[string, ...Line["args"]]>([
      ["Write", key, value],
      ["Read", key, value],
      ["Copy", key, chance.pick(["a", "b"])],
      ["Lock", key],
      ["Unlock", key],
      ["Add", value],
      ["Count", value],
    ]);
    const next = after(model, { action, args });
    if (next === false && chance.happens(0.8)) continue;
    model = next || model;
    const node = chance.pick(nodes);
    const clock = { ...clocks.get(node) };
    if (chance.happens(0.4))
      for (const [other, count] of Object.entries(clocks.get(chance.pick(nodes))!))
        clock[other] = Math.max(clock[other] ?? 0, count);
    clock[node] = (clock[node] ?? 0) + 1;
    clocks.set(node, clock);
    const start = Math.max(starts.get(node) ?? 0, 2 * lines.length - chance.below(6));
    starts.set(node, start);
    const state = chance.happens(0.25) ? { state: { sum: model.sum + Number(chance.happens(0.2)) } } : {};
    lines.push({ node, action, args, ...state, start, end: start + chance.below(9), clock });
  }
  return lines;
}

const isBelow = (one: Line, other: Line) =>
  Object.entries(one.clock).every(([node, count]) => count <= (other.clock[node] ?? 0));

const kinds: readonly (readonly [Evidence, (one: Line, other: Line) => boolean])[] = [
  [{ kind: "interval", start: "start", end: "end" }, (one, other) => one.end < other.start],
  [{ kind: "skew", field: "start", skew: 3, hasUnit: false }, (one, other) => one.start + 3 < other.start],
  [{ kind: "skew", field: "start", skew: 0, hasUnit: false }, (one, other) => one.start < other.start],
  [{ kind: "vector-clock", field: "clock" }, (one, other) => isBelow(one, other) && !isBelow(other, one)],
];

/** Returns the length of the longest order, and whether any order breaks the invariant. */
function everyOrder(
  rest: readonly Line[],
  model: Model,
  precedes: (one: Line, other: Line) => boolean,
  hasInvariant: boolean,
) {
  let longest = 0;
  let hasRace = false;
  for (const [index, line] of rest.entries()) {
    if (rest.some((other, at) => precedes(other, line) || (other.node === line.node && at < index))) continue;
    const next = after(model, line);
    hasRace ||= next !== false && hasInvariant && !isSafe(next);
    if (next === false || (hasInvariant && !isSafe(next))) continue;
    const found = everyOrder(rest.toSpliced(index, 1), next, precedes, hasInvariant);
    longest = Math.max(longest, 1 + found.longest);
    hasRace ||= found.hasRace;
  }
  return { longest, hasRace };
}

describe.each([false, true])("with an invariant: %s", async (hasInvariant) => {
  const check = await checkerOf(moduleOf(actions, `INIT Init NEXT Next ${hasInvariant ? "INVARIANT Safe" : ""}`));

  test.each(kinds)(
    `%j gives the verdict, the furthest point and the races of all orders (seed ${seed})`,
    (evidence, precedes) => {
      const chance = new Chance(seed);
      const seen = new Set<string>();
      for (let round = 0; round < Number(process.env["BLIXARD_ORDERS"] ?? 200); round++) {
        const lines = runOf(chance);
        const { longest, hasRace } = everyOrder(lines, initial, precedes, hasInvariant);
        const files = Object.groupBy(lines, ({ node }) => `${node}.jsonl`) as Record<string, Line[]>;
        const verdict = check(
          round % 2 === 0 ? lines.toSorted((one, other) => one.node.localeCompare(other.node)) : files,
          { evidence },
        );
        const isAccepted = longest === lines.length;
        expect(
          { kind: verdict.kind, steps: verdict.steps, hasRace: verdict.foreign?.races !== undefined },
          JSON.stringify(lines),
        ).toEqual({
          kind: isAccepted ? "accepted" : "rejected",
          steps: longest,
          hasRace: isAccepted && hasRace && evidence.kind === "vector-clock",
        });
        if (verdict.kind === "rejected")
          expect(verdict.blocked!.map(({ why }) => why)).not.toContain("it could follow");
        seen.add(verdict.kind);
      }
      expect(seen.size).toBe(2);
    },
  );
});

describe("long runs", async () => {
  const check = await checkerOf(moduleOf(actions, "INIT Init NEXT Next"));
  const evidence = kinds[0]![0];
  const line = (node: string, start: number, end: number, action: string, ...args: unknown[]) => ({
    node,
    start,
    end,
    action,
    args,
  });
  const filler = (count: number) =>
    Array.from({ length: count }, (_, at) => line(`f${at % 3}`, 10 + at, 12 + at, "Add", 0));
  const race = [line("n1", 0, 1, "Write", "a", 1), line("n2", 0, 2, "Write", "a", 2)];

  test.each([
    [1, "accepted"],
    [2, "accepted"],
    [0, "rejected"],
  ])("a read of %d, long after two writes in either order, is %s", (value, kind) => {
    const verdict = check([...race, ...filler(5000), line("n1", 9000, 9001, "Read", "a", value)], { evidence });
    expect(verdict).toMatchObject({ kind, steps: kind === "accepted" ? 5003 : 5002 });
    if (kind === "accepted") expect(verdict.events).toEqual({ Write: 2, Add: 5000, Read: 1 });
  });

  test("the last line of a file may be the first step", () => {
    const lines = [line("n1", 2, 3, "Read", "a", 1), ...filler(2000), line("n2", 0, 1, "Write", "a", 1)];
    expect(check(lines, { evidence }).kind).toBe("accepted");
  });

  test("each line may have a thread of its own", () => {
    const lines = Array.from({ length: 20_000 }, (_, at) =>
      line(`r${at}`, at, at + 3, at % 2 === 0 ? "Lock" : "Unlock", "a"),
    );
    expect(check(lines, { evidence })).toMatchObject({ kind: "accepted", steps: 20_000 });
  });

  test("a search that gives up is undecided", () => {
    const lines = Array.from({ length: 40 }, (_, at) =>
      line(`n${at}`, 0, 1, "Copy", ...(at % 2 === 0 ? ["a", "b"] : ["b", "a"])),
    );
    const verdict = check([...lines, line("n1", 2, 3, "Read", "a", 1)], { evidence, bound: 1 });
    expect(verdict).toMatchObject({ kind: "undecided", line: 41, what: expect.stringContaining("too many orders") });
    expect(verdict).not.toHaveProperty("code");
  });
});

describe("evidence", async () => {
  const check = await checkerOf(moduleOf(actions, "INIT Init NEXT Next"));
  /** The read is right only if it comes after the write, which is later. */
  const pair = (first: string, second: string) =>
    `{"node":1,"action":"Read","args":["a",1],${first}}\n{"node":2,"action":"Write","args":["a",1],${second}}\n`;
  const interval = kinds[0]![0];
  const skew = (amount: number, hasUnit = false): Evidence => ({ kind: "skew", field: "t", skew: amount, hasUnit });

  test.each<[string, string, Evidence, string]>([
    ['"start":1,"end":2', '"start":2,"end":3', interval, "accepted"],
    ['"start":1,"end":2', '"start":3,"end":3', interval, "rejected"],
    [
      '"start":1799999999999999000,"end":1799999999999999001',
      '"start":1799999999999999001,"end":1799999999999999002',
      interval,
      "accepted",
    ],
    [
      '"start":1799999999999999000,"end":1799999999999999001',
      '"start":1799999999999999002,"end":1799999999999999002',
      interval,
      "rejected",
    ],
    ['"t":"1799999999999999000"', '"t":"1799999999999999002"', skew(1), "rejected"],
    ['"t":5', '"t":5', skew(0), "accepted"],
    ['"t":0.7', '"t":0.8', skew(0.1), "accepted"],
    ['"t":"2026-01-01T00:00:00Z"', '"t":"2026-01-01T01:00:00.000000005+01:00"', skew(5, true), "accepted"],
    ['"t":"2026-01-01T00:00:00Z"', '"t":"2026-01-01T01:00:00.000000006+01:00"', skew(5, true), "rejected"],
    ['"clock":[1,0]', '"clock":[0,1]', kinds[3]![0], "accepted"],
    ['"clock":[1]', '"clock":[1,1]', kinds[3]![0], "rejected"],
    ['"start":2,"end":1', '"start":2,"end":3', interval, "undecided"],
    ['"t":1', '"t":"soon"', skew(1), "rejected"],
  ])("%s and %s with %j: %s", (first, second, evidence, kind) => {
    expect(check(pair(first, second), { evidence }).kind).toBe(kind);
  });

  test("a skew has a unit exactly if the field is a time", () => {
    expect(() => check(pair('"t":1', '"t":2'), { evidence: skew(5, true) })).toThrow("whose unit is not known");
    const time = '"t":"2026-01-01T00:00:00Z"';
    expect(() => check(pair(time, time), { evidence: skew(5) })).toThrow("needs a unit");
  });

  test("without a field for the node, a file keeps its order, and a clock that contradicts it is no verdict", () => {
    const text = (first: string, second: string) => pair(first, second).replaceAll('"node"', '"thread"');
    const touching = text('"start":1,"end":2', '"start":2,"end":3');
    expect(check(touching, { evidence: interval })).toMatchObject({
      kind: "rejected",
      next: expect.stringContaining("--node-field"),
    });
    expect(check(touching, { evidence: interval, nodeField: "thread" }).kind).toBe("accepted");
    expect(check(text('"start":5,"end":6', '"start":2,"end":3'), { evidence: interval }).kind).toBe("undecided");
  });

  test("a rejection under --merge-by suggests the search only if another order would pass", () => {
    const advice = (text: string) => (check(text, { mergeBy: "t" }) as { next?: string }).next ?? "";
    expect(advice(pair('"t":1', '"t":2'))).toContain("--interval");
    expect(advice(pair('"t":1', '"t":2').replace("Write", "Read"))).toBe("");
  });
});
