/** The successor of a replica in the replicated state (row D5). */

import { beforeEach, expect, test } from "vitest";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { applyRecovery } from "../../../../../../src/core/state-machine/state/group-events.ts";
import { listCopies, replicaOf, successorOf } from "../../../../../../src/core/state-machine/state/query.ts";
import { emptyState, rowsOf, stateFromRows } from "../../../../../../src/core/state-machine/state/state.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../state-log.ts";

let log: StateLog;
const db = name("db");
const uuid = uuidFor("db");
const owner = { name: db, uuid, node: "n1" };
const since = (): number => replicaOf(log.state, uuid)!.sinceIndex;
const place = (): Command => ({ kind: "volume-place", ...owner, since: since() });
const inSync = (): Command => ({ kind: "volume-in-sync", ...owner, since: since() });
const swap = (): Command => ({ kind: "volume-swap", ...owner, since: successorOf(log.state, uuid)!.sinceIndex });
const exclude: Command = { kind: "volume-exclude", ...owner, reason: "it hangs" };
const withdraw = (releases: boolean): Command => ({ kind: "volume-withdraw", ...owner, releases });
const copies = (): readonly string[] =>
  listCopies(log.state, uuid).map(({ node, state, isSuccessor, isOnly, isForgotten }) =>
    [node, isSuccessor && "next", state ?? (isForgotten ? "forgotten" : isOnly ? "only" : "kept")]
      .filter(Boolean)
      .join(" "),
  );

function begin(level: number): void {
  log = new StateLog(emptyState());
  log.accept({ kind: "cluster-init", clusterId: "c", level });
  for (const node of ["n1", "n2", "n3"]) log.accept(worker(node, { drivers: ["process", "qemu"] }));
  log.accept(create("db", { node: "n1", diskMib: 100, driver: "qemu", replicas: 2 }));
  log.accept({ kind: "volume-made", ...owner, made: true });
  log.accept(report("db", "running", 1, { node: "n1" }));
  log.accept(inSync());
  log.accept(place());
}

beforeEach(() => begin(10));

test("a replica in sync stays so beside its successor, whose space is reserved, also after a restart", () => {
  expect(copies()).toEqual(["n2 in-sync", "n3 next empty"]);
  expect(log.state.usage.get("n3")).toMatchObject({ diskMib: 100 });
  expect(stateFromRows(rowsOf(log.state)).replicaHolders).toEqual(new Map([[uuid, "n2"]]));
  expect(log.run({ kind: "volume-forget", uuid, node: "n3" })).toMatchObject({ code: "CONFLICT" });
});

test("below level 10, it is given up at once", () => {
  begin(9);
  expect(copies()).toEqual(["n2 kept", "n3 empty"]);
});

test("one entry swaps the two, and no event says that the VM had one copy", () => {
  log.accept(swap());
  expect(copies()).toEqual(["n2 kept", "n3 in-sync"]);
  expect([replicaOf(log.state, uuid)?.node, listCopies(log.state, uuid)[0]?.syncedIndex]).toEqual(["n3", log.index]);
  const events = eventsAfter(log.state, 0, 100).events.map(({ what }) => what);
  expect(events.slice(events.indexOf("copy-in-sync"))).toEqual(["copy-in-sync", "changed", "copy-in-sync"]);
});

test.each<[string, () => readonly (() => Command)[]]>([
  ["a withdrawal", () => [() => withdraw(false)]],
  ["an exclusion", () => [() => exclude]],
  ["an exclusion and a resync", () => [() => exclude, inSync]],
  ["the beginning of a migration", () => [() => ({ kind: "vm-migrate", name: db, to: "n2" })]],
])("a swap is refused after %s", (_, commands) => {
  const late = swap();
  for (const command of commands()) log.accept(command());
  expect(log.run(late)).toMatchObject({ code: "CONFLICT" });
  expect(replicaOf(log.state, uuid)?.node).toBe("n2");
});

test("a successor replaces a replica that is excluded, and is then filled like any other", () => {
  log.accept(exclude);
  log.accept(place());
  expect(copies()).toEqual(["n2 kept", "n3 empty"]);
});

test.each<[Command, readonly string[]]>([
  [withdraw(true), ["n2 in-sync", "n3 forgotten"]],
  [{ kind: "vm-set", name: db, settings: { replicas: 1 } }, ["n2 kept", "n3 forgotten"]],
])("a successor that was never filled is deleted after %j", (command, expected) => {
  log.accept(command);
  expect(copies()).toEqual(expected);
});

test("a larger disk reserves space for both", () => {
  log.accept({ kind: "volume-grow", name: db, diskMib: 150 });
  expect(["n2", "n3"].map((node) => log.state.usage.get(node)?.diskMib)).toEqual([150, 150]);
});

test("after a recovery, which may have lost the swap, nothing overwrites either copy", () => {
  const members = ["n1", "n2", "n3"].map((id) => ({ id, name: id, address: id, role: "voter" }));
  applyRecovery(log.state, { index: log.index + 1, timeMs: 0 }, 2, members as never, members[0] as never);
  expect(copies()).toEqual(["n2 only", "n3 only"]);
});
