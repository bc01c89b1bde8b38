/** The replica in a live migration (rows D5, V5). */

import { expect, test } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { getVm, listCopies } from "../../../../../src/core/state-machine/state/query.ts";
import { emptyState } from "../../../../../src/core/state-machine/state/state.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../state-log.ts";

const vm = { name: name("db"), uuid: uuidFor("db") };

/** The VM runs on n1, and n2 has its copy. */
function cluster(isInSync = true, level = 6) {
  const log = new StateLog(emptyState());
  log.accept({ kind: "cluster-init", clusterId: "c", level });
  for (const node of ["n1", "n2", "n3"]) log.accept(worker(node, { drivers: ["process", "qemu"] }));
  log.accept(create("db", { node: "n1", diskMib: 100, driver: "qemu", replicas: 2 }));
  const inSync: Command = { kind: "volume-in-sync", ...vm, node: "n1", since: log.index };
  log.accept({ kind: "volume-made", ...vm, node: "n1", made: true });
  log.accept(report("db", "running", 1, { node: "n1" }));
  if (isInSync) log.accept(inSync);
  /** Returns the hand-over. */
  const begin = (to?: string) => {
    log.accept({ kind: "vm-carry", name: vm.name, disk: true, ...(to && { to }) });
    const move = log.index;
    const node = getVm(log.state, "db")!.migration!.to!;
    log.accept({ kind: "volume-copied", ...vm, node, move, failure: null });
    return { kind: "vm-hand-over", ...vm, node, generation: 1, move } as const;
  };
  const places = () => [
    getVm(log.state, "db")?.owner,
    ...listCopies(log.state).map((it) => `${it.node} ${it.state ?? "kept"}`),
  ];
  return { log, inSync, begin, places };
}

test.each([
  [undefined, ["n2", "n1 in-sync"]],
  ["n3", ["n3", "n1 kept", "n2 in-sync"]],
])("a move to %s leaves a copy in sync", (to, after) => {
  const { log, begin, places } = cluster();
  log.accept(begin(to));
  expect(places()).toEqual(after);
});

test("the owner does not change if the copy was excluded meanwhile, also if it is in sync again", () => {
  const { log, begin, places } = cluster();
  const handOver = begin();
  log.accept({ kind: "volume-exclude", ...vm, node: "n1", reason: "it hangs" });
  const since = log.index;
  expect(log.run(handOver)).toMatchObject({ code: "CONFLICT" });
  log.accept({ kind: "volume-in-sync", ...vm, node: "n1", since });
  expect([log.run(handOver), places()]).toMatchObject([{ code: "CONFLICT" }, ["n1", "n2 in-sync"]]);
});

test("an aborted move leaves the copy in sync, and cannot be completed", () => {
  const { log, begin, places } = cluster();
  const handOver = begin();
  log.accept({ kind: "vm-keep", ...vm, move: handOver.move, reason: "too late" });
  expect([log.run(handOver), places()]).toMatchObject([{ code: "CONFLICT" }, ["n1", "n2 in-sync"]]);
});

test("a copy that comes into sync only during the move is excluded, because the target is not linked with it", () => {
  const { log, inSync, begin, places } = cluster(false);
  const handOver = begin("n3");
  log.accept(inSync);
  log.accept(handOver);
  expect(places()).toEqual(["n3", "n1 kept", "n2 behind"]);
});

test("at level 5 the move is refused", () => {
  const { log } = cluster(true, 5);
  expect(log.run({ kind: "vm-carry", name: vm.name, disk: true })).toMatchObject({ code: "WRONG_STATE" });
});
