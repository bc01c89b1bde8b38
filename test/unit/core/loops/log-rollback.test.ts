/** The stamps in a pool show that the data directory went back in time (row D2). */

import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { UserError } from "../../../../src/base/errors.ts";
import type { Damage } from "../../../../src/core/state-machine/model/disks/damage-record.ts";
import type { StampNote } from "../../../../src/core/state-machine/model/disks/stamp-note.ts";
import type { StampRecord } from "../../../../src/core/state-machine/model/disks/stamp-record.ts";
import { withRollbackCheck } from "../../../../src/core/loops/log-rollback.ts";
import type { StampPorts } from "../../../../src/core/loops/stamp-ports.ts";

const stamp = { run: 3, tick: 0 };
const record = { ...stamp, node: "n1" };

/** A worker whose log ended at 10 when it started, and has reached 30. */
function workerWith(logIndex: number, stamps: readonly StampRecord[]) {
  const site = { note: { uuid: "db", stamp, logIndex } as StampNote, hasQuorum: true, reports: [] as string[] };
  const ports = withRollbackCheck({
    self: "n1",
    state: () => ({ vmUuids: new Map([["db", "db"]]), vms: new Map([["db", { uuid: "db", stamps }]]) }),
    restoredIndex: 10,
    lastingIndex: () => 30,
    pathOf: () => "disk.raw",
    read: async () => ({ note: site.note }),
    write: async (_uuid: string, note: StampNote) => void (site.note = note),
    async report(_uuid: string, { kind }: Damage) {
      if (!site.hasQuorum) throw new UserError("UNREACHABLE", "no leader");
      site.reports.push(kind);
    },
  } as unknown as StampPorts);
  async function use(): Promise<void> {
    await ports.read("db");
    await ports.write("db", { uuid: "db", stamp });
    await nextTurn();
  }
  return { site, use, ports };
}

test.each<[string, number, StampRecord[], string[]]>([
  ["a log that ends before the note is reported once", 11, [record], ["diverged"]],
  ["a complete log is not reported, nor are the notes of this daemon", 10, [record], []],
  ["a brought file says nothing about this log", 11, [{ ...record, node: "former" }], []],
  ["a recovered log may be shorter", 11, [{ ...record, isRecovered: true }], []],
])("%s", async (_title, logIndex, stamps, reports) => {
  const { site, use } = workerWith(logIndex, stamps);
  await use();
  await use();
  expect([site.reports, site.note.logIndex]).toEqual([reports, 30]);
});

test("a report that finds no quorum is repeated with the next use of the disk", async () => {
  const { site, use } = workerWith(11, [record]);
  site.hasQuorum = false;
  await use();
  site.hasQuorum = true;
  await use();
  expect(site.reports).toEqual(["diverged"]);
});

test("a note that is read before the log is applied is checked again", async () => {
  const stamps: StampRecord[] = [];
  const { site, use, ports } = workerWith(11, stamps);
  await ports.read("db");
  stamps.push(record);
  await use();
  expect(site.reports).toEqual(["diverged"]);
});

test("the first record of a brought file does not make the notes of this daemon suspect", async () => {
  const stamps: StampRecord[] = [];
  const { site, use } = workerWith(11, stamps);
  await use();
  stamps.push(record);
  await use();
  expect(site.reports).toEqual([]);
});
