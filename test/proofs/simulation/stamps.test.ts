/** Files and pools that go back in time, or are other ones (row D2). `test/system/stamps.test.ts` has real guests. */

import { expect, test } from "vitest";
import { copyInSync } from "../../../src/machine/state/query.ts";
import { simulate, type SimulationParts } from "../../../src/sim/simulate.ts";
import type { Steps } from "./bound-vms.ts";
import { CopyOperator, name, uuid } from "./second-copies.ts";
import { type Cell, cells, changes, playCell, titleOf } from "./stamp-table.ts";
import { expectValidResult } from "./valid-result.ts";

const isHarmless = ({ change }: Cell): boolean => /^data directory|only copied/.test(change);

/** Nothing tells this file from one that was only copied: it is behind before it is used, so it differs anyway. */
function looksCopied({ change, place, moment, operation }: Cell): boolean {
  const isBehind =
    moment === "while the VM is stopped"
      ? operation === (place === "owner" ? "failover" : "resync")
      : moment === "in a long outage" || place === "copy";
  return /renamed/.test(change) && isBehind;
}

/** No comparison can clear this file: a power cut has taken unflushed writes, or the other machine is dead. */
function staysInDoubt({ change, place, moment, operation }: Cell): boolean {
  const isAlone = moment === "while the VM is stopped" && operation === "failover";
  return /only copied/.test(change) && (place === "owner" ? moment === "in a short outage" : isAlone);
}

test.each(Object.keys(changes))("%s", { timeout: 900_000 }, async (change) => {
  for (const [at, cell] of cells.filter((one) => one.change === change).entries()) {
    const { outcome, result } = playCell(cell);
    const title = titleOf(cell);
    expect(result.problems, title).toEqual([]);
    expect(outcome, title).toMatchObject({ hasNewest: true, isEqual: true });
    if (!isHarmless(cell) && !looksCopied(cell)) expect(outcome?.damages, title).not.toEqual([]);
    if (isHarmless(cell) && !staysInDoubt(cell))
      expect(outcome, title).toMatchObject({ damages: [], snapshots: 0, isRepaired: true });
    // After a failover to such a copy, the VM does not start, and has no second copy.
    if (change.startsWith("pool") && outcome?.isRepaired === true) expect(outcome.usesChanged, title).toBe(false);
    if (at % 13 === 0) await expectValidResult(result);
  }
});

test.each(["owner", "copy"] as const)(
  "a VM goes on from the pool of its %s, which went back within the run: the newer file is kept when it returns",
  async (place) => {
    const cell: Cell = { change: "pool went back in time", place, moment: "in an outage of both", operation: "start" };
    const { outcome, result } = playCell(cell);
    expect(outcome).toMatchObject({ usesChanged: true, hasNewest: true, isEqual: true, damages: ["diverged"] });
    await expectValidResult(result);
  },
);

test("files get no stamp below level 8, and their first one costs no comparison", async () => {
  let isOver = false;
  function* steps(ops: CopyOperator): Steps {
    const notes = (): number => [...ops.world.nodes.values()].filter(({ host }) => host.volumes.notes.has(uuid)).length;
    yield* ops.createWithCopy();
    const before = copyInSync(ops.machine!, { uuid });
    for (const level of [7, 8]) {
      ops.give({ kind: "cluster-level", level });
      yield 1_500;
      expect([notes(), ops.vm(name)?.stamps]).toEqual([0, undefined]);
      ops.give({ kind: "vm-restart", name, force: false });
      yield 3_000;
    }
    expect([notes(), ops.vm(name)?.stamps?.length, ops.vm(name)?.damages]).toEqual([2, 2, undefined]);
    expect(copyInSync(ops.machine!, { uuid })).toEqual(before);
    isOver = true;
  }
  const script = (parts: SimulationParts): void => {
    const ops = new CopyOperator(parts);
    ops.run(steps(ops));
  };
  const usual = { nodes: 3, clients: 0, leases: true, seed: 1, seconds: 60, faults: [] };
  const result = simulate({ ...usual, level: 7, script, isOver: () => isOver });
  expect(isOver).toBe(true);
  await expectValidResult(result);
});
