/** What users see of replicas and of moves. */

import { beforeEach, expect, test } from "vitest";
import { vmStatus } from "../../../../../src/cli/views/vms/vm-view.ts";
import { getVm, replicaOf } from "../../../../../src/core/state-machine/state/query.ts";
import { copySizeMib, missingCopies } from "../../../../../src/daemon/services/disks/replica-view.ts";
import { vmView } from "../../../../../src/daemon/services/views.ts";
import { readVmResponse, writeVmResponse } from "../../../../../src/transport/messages.generated.ts";
import { decode, encode } from "../../../../../src/transport/wire.ts";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../../core/state-machine/state-log.ts";

let log: StateLog;
const withCopy = { node: "n1", diskMib: 100, driver: "qemu", replicas: 2 } as const;
const db = { name: name("db"), uuid: uuidFor("db"), node: "n1" };
const copy = () => replicaOf(log.state, db.uuid)!;
const register = (node: string, diskMib: number) => log.accept(worker(node, { drivers: ["qemu"], diskMib }));

function statusOf(it: string, doing = ""): string {
  const vm = { ...vmView(log.state, getVm(log.state, it)!, "n1", { pid: 0 }), doing };
  return vmStatus(decode(readVmResponse, encode(writeVmResponse, { vm }))).text((_, text) => text) ?? "";
}

beforeEach(() => {
  log = StateLog.started(5);
  register("n1", 1_000);
  register("n2", 250);
  log.accept(create("db", withCopy));
});

test("a copy is missing from when the VM has data until it is in sync", async () => {
  expect(await missingCopies(log.state)).toEqual({ count: 0, first: [] });
  log.accept({ kind: "volume-made", ...db, made: true });
  expect(await missingCopies(log.state)).toEqual({
    count: 1,
    first: [{ vm: "db", reason: "the copy on n2 is empty" }],
  });
  log.accept({ kind: "volume-in-sync", ...db, since: copy().sinceIndex });
  expect((await missingCopies(log.state)).count).toBe(0);
});

test("a VM without a copy says whether a worker has room for one", async () => {
  log.accept({ ...create("web", { ...withCopy, diskMib: 300 }), hasDisk: true } as Command);
  expect(statusOf("web")).toMatch(/replica +none: no worker can keep .*n2/);
  register("n3", 1_000);
  expect(statusOf("web")).toMatch(/replica +none: n3 has capacity/);
  expect((await missingCopies(log.state)).first).toEqual([
    { vm: "web", reason: expect.stringContaining("has capacity") },
  ]);
});

test("a copy in sync has the size of a disk that has grown", () => {
  log.accept({ kind: "volume-made", ...db, made: true });
  log.accept(report("db", "running", 1));
  log.accept({ kind: "volume-in-sync", ...db, since: copy().sinceIndex });
  log.accept({ kind: "volume-grow", name: db.name, diskMib: 200 });
  expect(copySizeMib(log.state, copy())).toBe(200);
});

test.each([
  ["vm-carry", /move +live, to n2/],
  ["vm-migrate", /move +cold, to n2/],
] as const)("the status of a VM shows a move by %s", (kind, line) => {
  log.accept(create("web", { node: "n1", driver: "qemu" }));
  log.accept(report("web", "running", 1));
  expect(statusOf("web")).not.toMatch(/^move/m);
  log.accept({ kind, name: name("web"), to: "n2" });
  expect(statusOf("web")).toMatch(line);
  expect(statusOf("web", "40 of 512 MiB left")).toMatch(/^move .* to n2: 40 of 512 MiB left$/m);
});
