/** The check rejects a rollback that a move or a copy could undo (`NoLostReplacement`, row D8). */

import { expect, test } from "vitest";
import { replicaOf } from "../../../src/core/state-machine/state/query.ts";
import { simulate, type SimulationParts } from "../../../src/sim/simulate.ts";
import type { Steps } from "../simulation/pinned-vms.ts";
import { CopyOperator, name, uuid } from "../simulation/replicas.ts";
import { applied, filesOf, invariantBrokenBy } from "./changed-run.ts";

interface Rollback {
  /** The command by which the worker begins. */
  readonly kind?: "volume-replace" | "volume-exclude";
  /** Before that, a move to the copy begins. */
  readonly moves?: boolean;
  readonly runs?: boolean;
  /** The worker replaces its file so long after the entry. */
  readonly lateMs?: number;
}

function* story(operator: CopyOperator, { byName }: SimulationParts, rollback: Rollback): Steps {
  const { kind = "volume-replace", moves = false, runs = false, lateMs = 0 } = rollback;
  const owner = byName("n1");
  const since = (): number => replicaOf(owner.groupMember!.state, uuid)!.sinceIndex;
  yield* operator.create(name, 64, owner);
  operator.give({ kind: "vm-set", name, settings: { replicas: 2 } });
  yield 3_000;
  if (!runs) operator.give({ kind: "vm-stop", name, force: false });
  yield 3_000;
  const before = since();
  if (moves) operator.give({ kind: "vm-migrate", name });
  operator.give({ kind, name, uuid, node: owner.id, reason: "a snapshot is restored" });
  while (since() === before) yield 1;
  const line = { event: "ReplaceDisk", vm: name, uuid, since: since() } as const;
  if (lateMs > 0) yield lateMs;
  owner.record(line);
  yield 2_000;
}

function play(rollback: Rollback) {
  const script = (parts: SimulationParts): void => {
    const operator = new CopyOperator(parts);
    operator.run(story(operator, parts, rollback));
  };
  const files = filesOf(simulate({ seed: 1, nodes: 3, seconds: 16, faults: [], clients: 0, leases: true, script }));
  expect([...files.values()].flat().filter(({ event }) => event === "ReplaceDisk")).toHaveLength(1);
  return files;
}

test("a replacement that follows its entry is accepted", async () => {
  expect(await invariantBrokenBy(play({}))).toBe("accepted");
});

test.each<[string, Rollback]>([
  ["after a mere exclusion of the copy", { kind: "volume-exclude" }],
  ["when the copy is in sync again", { lateMs: 3_000 }],
  ["under a guest that runs", { runs: true }],
])("a replacement %s is rejected", async (_when, rollback) => {
  expect(await invariantBrokenBy(play(rollback))).toBe("NoLostReplacement");
});

test("an entry that allows a replacement during a move is rejected", async () => {
  const files = play({ kind: "volume-exclude", moves: true });
  for (const change of applied<{ op: string; before: { target: string } }>(files, "diskChanges"))
    if (change.op === "volume-exclude" && change.before.target !== "") change.op = "volume-replace";
  expect(await invariantBrokenBy(files)).toBe("NoLostReplacement");
});
