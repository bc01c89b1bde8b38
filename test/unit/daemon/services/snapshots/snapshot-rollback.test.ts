/** A rollback keeps newer disks, also if it cannot use the description of the snapshot (row D6). */

import { expect, test } from "vitest";
import type { VmRecord } from "../../../../../src/core/state-machine/model/records.ts";
import { rollbackEffects } from "../../../../../src/daemon/services/snapshots/snapshot-rollback.ts";

const root = { name: "root", port: 0, offsetMib: 0, diskMib: 2 };
/** `grown` was behind `root`, and is behind `ledger` now. */
const former = [{ offsetMib: 2, diskMib: 1, untilMib: 8 }];
const disks = [
  root,
  { name: "grown", port: 1, offsetMib: 5, diskMib: 3, former },
  { name: "ledger", port: 2, offsetMib: 3, diskMib: 2 },
];
const vm = { spec: { diskMib: 8, disks } } as unknown as VmRecord;

test.for([
  ["of release 0.3.0", 3, undefined, ["ledger"]],
  ["of release 0.3.0 with one disk", 2, undefined, ["grown", "ledger"]],
  ["of release 0.3.0 with all disks", 5, undefined, []],
] as const)("the size of a snapshot %s says which disks are newer", ([, mib, description, newerDisks]) => {
  const snapshot = { name: "old", createdMs: 0, bytes: mib * 2 ** 20, usedBytes: 0, description };
  const effects = rollbackEffects(vm, snapshot);
  expect(effects).toEqual({ deletedDisks: [], restoredNames: [], newerDisks });
});
