/**
 * Files and pools that go back in time, or are other ones (row D2). `test/system/replicas/stamps.test.ts` has real
 * guests.
 */

import { expect, test } from "vitest";
import { type Cell, cells, changes, isAboutLog, type Outcome, playCell, titleOf } from "./stamp-table.ts";
import { expectValidResult, verifyResult } from "./valid-result.ts";

const kindsOf = ({ damages }: Outcome): readonly string[] => damages.map(({ kind }) => kind);
const costOf = (outcome: Outcome) => ({ kinds: kindsOf(outcome), snapshots: outcome.snapshots });
const free = { kinds: [], snapshots: 0 };
const namesRollback = ({ damages }: Outcome): boolean =>
  damages.some(({ detail }) => detail.includes("the data directory went back in time"));

/** A comparison needs a second file of the same moment. An outage leaves none, and a failover cannot reach it. */
function isComparable({ moment, operation }: Cell): boolean {
  return moment === "while the VM is stopped" && operation !== "failover";
}

/** Whether a failover meets a replica in doubt. No guest may start on it, so nothing has to be kept. */
function isBarred({ place, moment, operation }: Cell): boolean {
  return place === "copy" && moment === "while the VM is stopped" && operation === "failover";
}

/** Without a comparison, a copied file and another one are the same to a worker. So both must have this outcome. */
function unverifiedCost(cell: Cell) {
  return { kinds: ["unverified"], snapshots: isBarred(cell) ? 0 : 1 };
}

type Expectation = (outcome: Outcome, cell: Cell) => void;

function named(kind: RegExp): Expectation {
  return (outcome, cell) => expect.soft(kindsOf(outcome).join(), titleOf(cell)).toMatch(kind);
}

/** What health must say in each row, and what the row may cost. */
const expectations: Record<Cell["change"], Expectation> = {
  "file went back in time": named(/outdated|changed/),
  "file is another one, written in its place"(outcome, cell) {
    named(isBarred(cell) ? /^unverified$/ : /changed/)(outcome, cell);
  },
  "file is another one, renamed to its place"(outcome, cell) {
    if (isComparable(cell)) named(/^changed$/)(outcome, cell);
    else expect.soft(costOf(outcome), titleOf(cell)).toEqual(unverifiedCost(cell));
  },
  "pool went back in time": named(/outdated/),
  "pool is another one, without stamps": named(/foreign/),
  "pool is another one, of another VM": named(/foreign/),
  "data directory of a follower went back in time": (outcome, cell) =>
    expect.soft(outcome, titleOf(cell)).toMatchObject({ hasRetired: true, hasFailed: true, snapshots: 0 }),
  "data directory of the leader went back in time": (outcome, cell) =>
    expect.soft([namesRollback(outcome), outcome.snapshots], titleOf(cell)).toEqual([true, 0]),
  "all data directories went back in time": (outcome, cell) =>
    expect.soft([namesRollback(outcome), outcome.usesChanged], titleOf(cell)).toEqual([true, false]),
  "data directory is another one": (outcome, cell) =>
    expect.soft(outcome, titleOf(cell)).toMatchObject({ hasFailed: true, damages: [], snapshots: 0 }),
  "file was replayed"(outcome, cell) {
    // No replay changes a file at rest, so there it is a `touch`, which only a comparison clears.
    const isTouched = cell.moment === "while the VM is stopped";
    if (!isTouched || isComparable(cell)) expect.soft(costOf(outcome), titleOf(cell)).toEqual(free);
  },
  "file is another one, where a replay may set the time"(outcome, cell) {
    // The VM has gone on with the other copy, or the replica was behind. A resync then compares the file whole.
    const isUnused =
      cell.moment === "in a long outage" || (cell.place === "copy" && cell.moment === "in a short outage");
    if (!isUnused) named(isBarred(cell) ? /^unverified$/ : /changed/)(outcome, cell);
  },
  "file was only copied, with its time"(outcome, cell) {
    // A crash leaves no exact time, so the VM may go on with an earlier moment of its run.
    const isUsedAfterCrash = cell.place === "owner" && cell.moment === "in a short outage";
    expect.soft(costOf(outcome), titleOf(cell)).toEqual(isUsedAfterCrash ? unverifiedCost(cell) : free);
  },
  "file was only copied": (outcome, cell) =>
    expect.soft(costOf(outcome), titleOf(cell)).toEqual(isComparable(cell) ? free : unverifiedCost(cell)),
};

test.each(Object.keys(changes))("%s", { timeout: 900_000 }, async (change) => {
  for (const [at, cell] of cells.filter((one) => one.change === change).entries()) {
    const { outcome, result } = playCell(cell);
    const title = titleOf(cell);
    expect.soft(result.problems, title).toEqual([]);
    expect.soft(outcome, title).toMatchObject({ hasNewest: true, isEqual: true });
    if (outcome === undefined) continue;
    if (isBarred(cell) && change.startsWith("file is another")) expect.soft(outcome.hasRunOnChanged, title).toBe(false);
    expectations[cell.change](outcome, cell);
    if (isAboutLog(cell) || change.includes("only copied")) expect.soft(outcome.isRepaired, title).toBe(true);
    // After a failover to such a copy, the VM does not start, and has no replica.
    if (change.startsWith("pool") && outcome.isRepaired) expect.soft(outcome.usesChanged, title).toBe(false);
    if (at % 13 !== 0) continue;
    // A node that restarts without its entries breaks a law of Raft.
    if (isAboutLog(cell) && change.includes("went back"))
      expect.soft((await verifyResult(result)).kind, title).toBe("rejected");
    else await expectValidResult(result);
  }
});

test.each(["owner", "copy"] as const)(
  "all logs forget that the VM went on without its %s, and it starts there: the newer file is kept when it returns",
  (place) => {
    const change = "all data directories went back in time";
    const { outcome, result } = playCell({
      change,
      place,
      moment: "after the other has gone on alone",
      operation: "start",
    });
    expect(result.problems).toEqual([]);
    expect(outcome).toMatchObject({ usesChanged: true, hasNewest: true, isEqual: true, isRepaired: true });
    expect(outcome?.damages.at(-1)?.detail).toMatch(/data directory went back in time.*becomes a snapshot/);
  },
);

test.each<[Cell["place"], Cell["moment"]]>([
  ["owner", "in a short outage"],
  ["owner", "in a short outage of both"],
  ["owner", "in a long outage"],
  ["copy", "in a long outage"],
  ["copy", "in an outage of both"],
])("a replay that gives the file of the %s a new time %s is no damage", (place, moment) => {
  const { outcome, result } = playCell({ change: "file was replayed", place, moment, operation: "start" });
  expect(result.problems).toEqual([]);
  expect(outcome).toMatchObject({ hasNewest: true, isEqual: true, isRepaired: true, damages: [], snapshots: 0 });
});

test("a replica that is copied with its time after a power cut of both machines costs only a comparison", () => {
  const change = "file was only copied, with its time";
  const { outcome } = playCell({ change, place: "copy", moment: "in a short outage of both", operation: "start" });
  expect(outcome).toMatchObject({ hasNewest: true, isEqual: true, isRepaired: true, damages: [], snapshots: 0 });
});

test.each(["owner", "copy"] as const)(
  "a VM goes on from the pool of its %s, which went back within the run: the newer file is kept when it returns",
  async (place) => {
    const cell: Cell = { change: "pool went back in time", place, moment: "in an outage of both", operation: "start" };
    const { outcome, result } = playCell(cell);
    expect(outcome).toMatchObject({
      usesChanged: true,
      hasNewest: true,
      isEqual: true,
      damages: [{ kind: "diverged" }],
    });
    await expectValidResult(result);
  },
);
