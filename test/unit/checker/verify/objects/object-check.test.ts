import { expect, test } from "vitest";
import { seededRandom } from "../../../../../src/core/raft/random.ts";
import type { Data } from "../../../../../src/checker/verify/objects/data.ts";
import { checkObjects } from "../../../../../src/checker/verify/objects/object-check.ts";
import { objectHistory } from "../../../../../src/checker/verify/objects/object-history.ts";
import {
  type ModelName,
  modelNames,
  modelOf,
  type ObjectModel,
} from "../../../../../src/checker/verify/objects/object-models.ts";
import { done, type ObjectOperation } from "../../../../../src/checker/verify/objects/object-operation.ts";
import { objectsJson, objectsText } from "../../../../../src/checker/verify/objects/object-report.ts";
import { seed } from "../../../../seeds.ts";

type Draw = (below: number) => number;

const pairs: Readonly<Record<string, (draw: Draw) => Data>> = {
  write: (draw) => draw(3),
  cas: (draw) => ({ kind: "list", items: [draw(3), draw(3)] }),
  put: (draw) => "ab"[draw(2)] ?? "",
  append: (draw) => "xy"[draw(2)] ?? "",
  enqueue: (draw) => draw(3),
};

/** Results that an object can give, most of them wrong for a given state. */
function someResult(f: string, draw: Draw): Data {
  switch (f) {
    case "read":
    case "dequeue":
      return [null, 0, 1, 2][draw(4)] ?? null;
    case "get":
      return ["", "a", "b", "ax", "x", "bx"][draw(6)] ?? "";
    case "cas":
      return draw(3) === 0 ? false : done;
    default:
      return done;
  }
}

/** Returns a random history. Its results are those of a real object, except for a few. */
function randomHistory(model: ObjectModel, draw: Draw): ObjectOperation[] {
  const names = Object.keys(model.operations);
  let state = model.initial;
  return Array.from({ length: 3 + draw(4) }, (_, number): ObjectOperation => {
    const f = names[draw(names.length)] ?? "";
    const at = number * 3;
    const invokedAt = at - draw(9);
    const returnedAt = draw(5) === 0 ? null : at + 1 + draw(9);
    const asked = { number, process: `${number}`, f, key: "", input: pairs[f]?.(draw) ?? null, line: number + 1 };
    const operation = { ...asked, invokedAt, returnedAt };
    const tries = Array.from({ length: 30 }, () => ({ ...operation, output: someResult(f, draw) }));
    const right = tries.find((tried) => model.operations[f]?.next(state, tried) !== null);
    if (right === undefined || draw(12) === 0)
      return returnedAt === null ? { ...operation, output: undefined } : tries[0]!;
    state = model.operations[f]?.next(state, right) ?? state;
    return returnedAt === null ? { ...operation, output: undefined } : right;
  });
}

/** Tries all orders of all sets of operations that contain the completed ones. */
function hasOrder(model: ObjectModel, state: string, left: readonly ObjectOperation[]): boolean {
  if (left.every(({ returnedAt }) => returnedAt === null)) return true;
  const firstReturn = Math.min(...left.map(({ returnedAt }) => returnedAt ?? Number.POSITIVE_INFINITY));
  return left.some((operation) => {
    if (operation.invokedAt > firstReturn) return false;
    const after = model.operations[operation.f]?.next(state, operation) ?? null;
    return (
      after !== null &&
      hasOrder(
        model,
        after,
        left.filter((other) => other !== operation),
      )
    );
  });
}

test.each(modelNames)("%s: the verdict is that of a search through all orders", async (name) => {
  const random = seededRandom(seed);
  const model = modelOf(name);
  const found = { linearizable: 0, violated: 0 };
  for (let round = 0; round < 400; round++) {
    const operations = randomHistory(model, (below) => Math.floor(random.next() * below));
    const { kind } = await checkObjects({ model, operations });
    const expected = hasOrder(model, model.initial, operations) ? "linearizable" : "violated";
    expect(kind, `seed ${seed}, round ${round}: ${JSON.stringify(operations)}`).toBe(expected);
    found[expected]++;
  }
  expect(Math.min(found.linearizable, found.violated)).toBeGreaterThan(5);
});

const events = (text: string): string =>
  text
    .trim()
    .split("\n")
    .map((line) => {
      const [process, type, f, ...value] = line.trim().split(" ");
      return `{:process ${process}, :type :${type}, :f :${f}, :value ${value.join(" ") || "nil"}}`;
    })
    .join("\n");

async function check(text: string, name?: ModelName, initial?: Data) {
  return checkObjects(objectHistory(events(text), { name, ...(initial === undefined ? {} : { initial }) }));
}

test("the report names the first impossible result, and shows the order before it", async () => {
  const verdict = await check(`
    0 invoke write 1
    0 ok write 1
    1 invoke write 2
    2 invoke read
    2 ok read 2
    1 info write :timed-out
    2 invoke read
    2 ok read 1
    2 invoke read
    2 ok read 7`);
  expect(verdict).toMatchObject({
    kind: "violated",
    model: "register",
    operations: 5,
    unknown: 1,
    objects: [{ violation: { culprit: { line: 7, output: 1 }, isFirst: true, unplaced: [{ line: 7 }] } }],
  });
  const text = objectsText(verdict);
  expect(text).toContain("2  read → 1 (line 7) is the first result that is impossible.");
  expect(text).toMatch(/1 {2}0 {2}write 1\n +2 {2}1 {2}write 2 → unknown\n +3 {2}2 {2}read → 2\n +the register is 2/);
  expect(JSON.parse(objectsJson(verdict))).toMatchObject({
    ok: false,
    kind: "violated",
    steps: expect.any(Number),
    objects: [
      { key: "", culprit: { process: "2", f: "read", value: "nil", result: "1", line: 7 }, after: "the register is 2" },
    ],
  });
});

test("a register can have a first value", async () => {
  const text = "0 invoke read\n0 ok read 0";
  expect((await check(text)).kind).toBe("violated");
  expect((await check(text, "cas-register", 0)).kind).toBe("linearizable");
});

test("a history of thousands of operations, hundreds of them unknown, is decided; a limit ends the search", async () => {
  const random = seededRandom(5);
  const draw: Draw = (below) => Math.floor(random.next() * below);
  const model = modelOf("cas-register");
  let state = 0;
  const operations = Array.from({ length: 5_000 }, (_, number): ObjectOperation => {
    // The register starts with nil, so the history begins with a write.
    const isUnknown = number > 0 && draw(25) === 0;
    const f = number === 0 ? "write" : (["read", "write"][draw(2)] ?? "");
    const input = f === "write" ? draw(5) : null;
    if (input !== null && (!isUnknown || draw(2) === 0)) state = input;
    const output = isUnknown ? undefined : f === "read" ? state : done;
    const times = { invokedAt: number * 3 - draw(12), returnedAt: isUnknown ? null : number * 3 + 1 + draw(12) };
    return { number, process: `${number % 5}`, f, key: "", input, output, line: number + 1, ...times };
  });
  const history = { model, operations };
  expect((await checkObjects(history)).kind).toBe("linearizable");
  expect((await checkObjects(history, { bounds: { stepsBound: 1_000 } })).kind).toBe("undecided");
  const stopped = await checkObjects(history, { signal: AbortSignal.abort(), bounds: { stepsBound: 1e12 } });
  expect(["stopped", "linearizable"]).toContain(stopped.kind);
});
