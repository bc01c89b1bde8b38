import { expect, test } from "vitest";
import { withNodeNames } from "../../../../src/client/session/node-names.ts";
import { freshnessNotes } from "../../../../src/cli/views/freshness.ts";

const notes = (stale: boolean, lagMs: number | null) => freshnessNotes({ nodeId: "n1", appliedIndex: 7, stale, lagMs });

test("an answer has a warning only if it is more than a second old, or of unknown age", () => {
  expect([notes(false, null), notes(true, 0), notes(true, 1_000)]).toEqual([[], [], []]);
  expect(notes(true, 1_001)).toHaveLength(1);
  expect([...notes(true, 12_000), ...notes(true, null)]).toEqual([
    "warning: stale answer, 12 s old: node n1 has no leader or lags behind it; see `blixard cluster health`",
    "warning: stale answer of unknown age: node n1 reports no contact with a leader; see `blixard cluster health`",
  ]);
});

test("the id of a node becomes its name, except in a path and behind another name", () => {
  const id = "8192d131-01d3-456a-8306-2516eca169d5";
  const other = "07458d67-01d3-456a-8306-2516eca169d5";
  const kept = `old-n1 (${id}), n1 (${other}), /traces/${id}, ${other}`;
  expect(withNodeNames(`${id}: not ${id}, ${kept}`, new Map([[id, "n1"]]))).toBe(`n1: not n1, ${kept}`);
  expect(withNodeNames(`worker n1 (${id}): it is full`, new Map([[id, "n1"]]))).toBe("worker n1: it is full");
});
