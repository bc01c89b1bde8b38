/** The check rejects runs in which a resync or a move may overwrite a newer copy (`NoFillOfNewer`, row D8). */

import { expect, test } from "vitest";
import { simulate, type SimulationParts } from "../../../src/sim/simulate.ts";
import type { TracedDiskChange } from "../../../src/trace/event.ts";
import type { Steps } from "../simulation/pinned-vms.ts";
import { CopyOperator, name, uuid } from "../simulation/replicas.ts";
import { applied, filesOf, invariantBrokenBy } from "./changed-run.ts";

type Mutable<T> = { -readonly [K in keyof T]: Mutable<T[K]> };
type Change = Mutable<TracedDiskChange>;

/** The disk visits n1, n2 and n3. Then n3 is lost, and the VM starts from the older of its two copies. */
function* story(operator: CopyOperator, { byName, world }: SimulationParts): Steps {
  yield* operator.create(name, 64, byName("n1"));
  for (const node of ["n2", "n3"]) {
    operator.give({ kind: "vm-migrate", name, to: byName(node).id });
    yield 2_000;
  }
  byName("n3").crash("torn");
  yield 6_000;
  operator.assertOff(byName("n3"));
  yield 300;
  world.written.delete(uuid);
  operator.give({ kind: "volume-give-up", name, from: byName("n1").id });
  yield 2_000;
  operator.give({ kind: "vm-migrate", name, to: byName("n4").id });
  yield 2_000;
}

const script = (parts: SimulationParts): void => {
  const operator = new CopyOperator(parts);
  operator.run(story(operator, parts));
};
const run = simulate({ seed: 1, nodes: 4, seconds: 17, faults: [], clients: 0, leases: true, script });

/** Returns the verdict if all nodes say this about the last entry of a kind. */
function invariantFor(op: string, lie: (change: Change, idOf: (node: string) => string) => void): Promise<string> {
  const files = filesOf(run);
  const changes = applied<Change>(files, "diskChanges").filter((change) => change.op === op);
  const last = Math.max(...changes.map(({ index }) => index));
  for (const change of changes) if (change.index === last) lie(change, (node) => files.get(node)![0]!.node);
  return invariantBrokenBy(files);
}

const copyOn = ({ copies }: Change["after"], node: string) => copies.find((copy) => copy.node === node)!;

test("the run is accepted as it is", async () => {
  expect(run.problems).toEqual([]);
  expect(
    await invariantFor("vm-reassign", (change, idOf) => expect(copyOn(change.after, idOf("n2")).state).toBe("only")),
  ).toBe("accepted");
});

test.each<[string, string, Parameters<typeof invariantFor>[1]]>([
  [
    "a start leaves the newer copy open to a resync",
    "vm-reassign",
    (s, idOf) => (copyOn(s.after, idOf("n2")).state = "kept"),
  ],
  ["a move goes to the newer copy", "vm-migrate", (s, idOf) => (s.after.target = idOf("n2"))],
  [
    "a copy is said to be older than it is",
    "vm-switch",
    (s) => (s.after.synced!.find((it) => it.index === s.index)!.index = 1),
  ],
  ["a copy becomes newer without being in sync", "volume-give-up", (s) => (s.after.synced![0]!.index = s.index)],
])("%s", async (_lie, op, lie) => {
  expect(await invariantFor(op, lie)).toBe("NoFillOfNewer");
});
