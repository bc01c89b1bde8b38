/** `cluster validate` with members that do not answer (row O13). It needs no guest for that. */

import { expect, test } from "vitest";
import { steadyLeader } from "../support/cluster.ts";
import type { Json } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();

test("a dead member and a frozen one fail the run, although they take the quorum along", async () => {
  const cluster = await run.cluster(3, steadyLeader);
  await cluster.node("n2").kill9();
  cluster.node("n3").pause();
  const { status, json } = await cluster.node("n1").cli(["cluster", "validate", "--json"]);
  cluster.node("n3").resume();
  expect([status, json.ok, json.outcome]).toEqual([1, false, "failed"]);
  expect(json.checks.map(({ check, nodes }: Json) => `${check} ${nodes}`)).toEqual(["member n2", "member n3"]);
});
