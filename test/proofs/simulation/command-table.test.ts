/** The check accepts an honest cluster whatever operators ask for, in every state of a VM (rows T2, T4). */

import { expect, test } from "vitest";
import { levels } from "../../../src/core/state-machine/model/level.ts";
import { verdictText } from "../../../src/checker/verify/report/report.ts";
import { type Cast, type Cell, playCell, variantsOf } from "./command-case.ts";
import { commands, kinds, states } from "./command-table.ts";
import { verifyResult } from "./valid-result.ts";

const columns = Object.entries(states).flatMap(([title, state]) =>
  (state.kinds ?? Object.keys(kinds).slice(0, 2)).map((kind) => ({ title, kind, state, spec: kinds[kind]! })),
);

test("every command of the log has a row", () => {
  const known = Object.values(levels).flatMap((level) => level.commands);
  expect(Object.keys(commands).sort()).toEqual(known.sort());
});

/** The variants that some state has accepted. */
const given = new Set<string>();

async function findingsOf(cell: Cell): Promise<{ accepted: readonly string[]; findings: readonly string[] }> {
  const { result, accepted } = playCell(cell);
  const verdict = await verifyResult(result);
  const found = [...result.problems, ...(verdict.kind === "accepted" ? [] : [verdictText(verdict)])];
  return { accepted, findings: found.map((text) => `${cell.variant ?? "refused commands"}: ${text}`) };
}

test.each(columns)("a VM $kind that is $title", { timeout: 900_000 }, async (column) => {
  const { accepted, findings } = await findingsOf({ ...column, variant: null });
  const all = [...findings];
  for (const variant of accepted) {
    given.add(variant);
    all.push(...(await findingsOf({ ...column, variant })).findings);
  }
  expect(all.join("\n\n")).toBe("");
});

test("every command of the table was accepted in some state", () => {
  const node = { id: "n1", member: { name: "n1" } };
  const all = variantsOf({
    owner: node,
    target: node,
    state: () => ({ leases: { get: () => ({}) } }),
  } as unknown as Cast).keys();
  expect([...all].filter((variant) => !given.has(variant))).toEqual(["vm-create of the same name"]);
});
