/** The check of disks accuses no correct run if it knows only a part of their history, and keeps only a part. */

import { expect, test } from "vitest";
import type { SimulationResult } from "../../../src/sim/simulate.ts";
import { type FunctionValue, fromJson, setOf } from "../../../src/checker/tla/values/values.ts";
import { GroupChecker } from "../../../src/checker/verify/group-checker.ts";
import { Invariants } from "../../../src/checker/verify/invariants.ts";
import { loadTraceSpecification, ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { cephBySeed } from "../simulation/ceph-runs.ts";
import { copiesBySeed, uuid } from "../simulation/replicas.ts";
import { tracesOf, verifyRest, withoutFirst } from "./removed-lines.ts";

const seeds = (process.env["BLIXARD_DISK_SEEDS"] ?? "2").split(",").map(Number);

const runs = seeds.flatMap((seed) => [[seed, "a replica", copiesBySeed] as const, [seed, "Ceph", cephBySeed] as const]);

test.each(runs)("seed %i with %s: lines are accepted from any place on", async (seed, _what, runOf) => {
  const traces = tracesOf(runOf(seed).result);
  for (const shares of [
    [0.2, 0.3, 0.4],
    [0, 0.5, 0],
  ]) {
    const verdict = await verifyRest(
      traces.map((lines, at) => withoutFirst(lines, Math.floor(lines.length * shares[at]!))),
    );
    expect(verdict).toMatchObject({ what: expect.stringContaining("are accepted") });
  }
});

/** Checks the lines of the first epoch, and drops the history often. */
async function checkAndDrop(result: SimulationResult) {
  const lines = tracesOf(result)
    .flat()
    .filter(({ group }) => group === "meta")
    .sort((a, b) => a.clock - b.clock || (a.node < b.node ? -1 : 1));
  const constants = new Map([["Server", setOf(new Set(lines.map(({ node }) => node)))]]);
  const specification = await loadTraceSpecification(ownSpecDirectory(), "BlixardTrace", constants);
  const invariants = new Invariants(specification, specification.invariants, specification.properties);
  const checker = new GroupChecker(specification, invariants, 64);
  for (const [at, line] of lines.entries()) {
    expect(checker.check(fromJson(line)), `line ${at}, ${line.event}`).toBeUndefined();
    if (at % 20 === 0) expect(checker.dropHistory()).toBeUndefined();
  }
  return { lines, checker };
}

test.each(seeds)("seed %i: old changes are dropped, and the disk stays known", async (seed) => {
  const { lines, checker } = await checkAndDrop(copiesBySeed(seed).result);
  const all = new Set(
    lines.flatMap((line) => (line.event === "Apply" && line.diskChanges?.map(({ index }) => index)) || []),
  );
  const disk = (checker.frontier[0]!.get("disks") as FunctionValue).get(uuid) as FunctionValue;
  expect((disk.get("changes") as FunctionValue).size).toBeLessThan(all.size);
  const { node } = lines.find(({ event }) => event === "MakeDisk")!;
  const again = { ...lines.at(-1), node, event: "MakeDisk", vm: "db", uuid, since: 1 };
  expect(checker.check(fromJson(again))).toMatchObject({ kind: "refused" });
});

test.each(seeds)("seed %i: old changes of an image in Ceph are dropped", async (seed) => {
  const { lines, checker } = await checkAndDrop(cephBySeed(seed).result);
  const all = new Set(
    lines.flatMap((line) => (line.event === "Apply" && line.imageChanges?.map(({ index }) => index)) || []),
  );
  const kept = (checker.frontier[0]!.get("images") as FunctionValue).get("at") as FunctionValue;
  expect(kept.size).toBeLessThan(all.size);
});
