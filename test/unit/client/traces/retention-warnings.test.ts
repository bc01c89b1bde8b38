import { expect, test } from "vitest";
import type { ReachedNode } from "../../../../src/client/cluster/node-survey.ts";
import { retentionWarnings } from "../../../../src/client/traces/retention-warnings.ts";

function node(name: string, memberRole: string, bytesPerDay: number, ownBytes = 4e9): ReachedNode {
  const traceBudget = { bytesPerDay, ownBytes, archiveBytes: 4e9, retentionMs: 400 * 86_400_000 };
  return { name, memberRole, status: { traceBudget } } as ReachedNode;
}

test("budgets that just hold the retention cause no warning, nor do members without figures", () => {
  const others = [{ status: null }, { status: { traceBudget: null } }] as ReachedNode[];
  expect(retentionWarnings([node("a", "voter", 10e6), node("b", "voter", 0), ...others])).toEqual([]);
});

test("one warning names the node whose budget is used up first", () => {
  expect(retentionWarnings([node("a", "learner", 20e6), node("b", "learner", 40e6)])).toEqual([
    expect.stringMatching(
      /node b can keep its own traces for only 100 of the 400 days.* 1 more; raise the setting trace-budget/,
    ),
  ]);
});

test("the archive of a voter must hold what all other members write", () => {
  const learners = Array.from({ length: 20 }, (_, at) => node(`l${at}`, "learner", 1e6));
  expect(retentionWarnings([node("a", "voter", 5e6), ...learners])).toEqual([
    expect.stringMatching(
      /node a .* other members for only 200 of .*retention; raise the setting trace-archive-budget/,
    ),
  ]);
});

test("a node that removes no files has no budget to warn of", () => {
  expect(retentionWarnings([node("a", "voter", 1e9, 0)])).toEqual([]);
});
