/** The check of disks accuses no correct run if it knows only a part of their history, and keeps only a part. */

import { expect, test } from "vitest";
import { type FunctionValue, fromJson, setOf } from "../../../src/tla/values/values.ts";
import { GroupChecker } from "../../../src/verify/group-checker.ts";
import { Laws } from "../../../src/verify/laws.ts";
import { loadTraceSpecification, ownSpecDirectory } from "../../../src/verify/load-specification.ts";
import { copiesBySeed, uuid } from "../simulation/second-copies.ts";
import { tracesOf, verifyRest, withoutFirst } from "./removed-lines.ts";

const seeds = (process.env["BLIXARD_DISK_SEEDS"] ?? "2").split(",").map(Number);

test.each(seeds)("seed %i: lines are accepted from any place on", async (seed) => {
  const traces = tracesOf(copiesBySeed(seed).result);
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

test.each(seeds)("seed %i: old changes are dropped, and the disk stays known", async (seed) => {
  const lines = tracesOf(copiesBySeed(seed).result)
    .flat()
    .filter(({ event }) => event !== "Header")
    .sort((a, b) => a.clock - b.clock || (a.node < b.node ? -1 : 1));
  const constants = new Map([["Server", setOf(new Set(lines.map(({ node }) => node)))]]);
  const specification = await loadTraceSpecification(ownSpecDirectory(), "BlixardTrace", constants);
  const laws = new Laws(specification, specification.invariants, specification.properties);
  const checker = new GroupChecker(specification, laws, 64);
  for (const [at, line] of lines.entries()) {
    expect(checker.check(fromJson(line)), `line ${at}, ${line.event}`).toBeUndefined();
    if (at % 20 === 0) expect(checker.dropHistory()).toBeUndefined();
  }
  const all = new Set(
    lines.flatMap((line) => (line.event === "Apply" && line.diskChanges?.map(({ index }) => index)) || []),
  );
  const disk = (checker.frontier[0]!.get("disks") as FunctionValue).get(uuid) as FunctionValue;
  expect((disk.get("changes") as FunctionValue).size).toBeLessThan(all.size);
  const { node } = lines.find(({ event }) => event === "MakeDisk")!;
  const again = { ...lines.at(-1), node, event: "MakeDisk", vm: "db", uuid, since: 1 };
  expect(checker.check(fromJson(again))).toMatchObject({ kind: "refused" });
});
