/** What `apply` finds different between a VM and the settings in a file. */

import { expect, test } from "vitest";
import { differencesOf } from "../../../../../../src/core/state-machine/decisions/vms/vm-difference.ts";
import { newestLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import type { VmSpec } from "../../../../../../src/core/state-machine/model/records.ts";
import { getVm } from "../../../../../../src/core/state-machine/state/query.ts";
import { create, StateLog, spec, worker } from "../../state-log.ts";

/** Returns the differences between a VM with the settings `has` and a file with the settings `wants`. */
function differences(has: Partial<VmSpec>, wants: Partial<VmSpec>) {
  const log = StateLog.started(newestLevel);
  log.accept(worker("n1"));
  log.accept(create("db"));
  return differencesOf({ ...getVm(log.state, "db")!, spec: spec("db", has) }, spec("db", wants));
}

test("a setting differs only if its value does, and one that is kept only if the file has it", () => {
  expect(differences({ diskMib: 8, description: "x" }, {})).toEqual([]);
  expect(differences({}, { cpus: 2 })).toMatchObject([{ setting: "cpus", is: 1, wanted: 2, changeable: true }]);
  expect(differences({}, { description: "x" })).toMatchObject([{ setting: "description", changeable: false }]);
});

test("a disk can grow, but not shrink", () => {
  expect(differences({ diskMib: 8 }, { diskMib: 9 })).toMatchObject([{ setting: "disk", changeable: true }]);
  expect(differences({ diskMib: 8 }, { diskMib: 7 })).toMatchObject([{ setting: "disk", changeable: false }]);
});

test("secrets are not shown, and another hash of a password is no difference", () => {
  const found = differences({ cloudInit: { userData: "secret 1" } }, { cloudInit: { userData: "secret 2" } });
  expect(found).toMatchObject([{ setting: "user-data" }]);
  expect(JSON.stringify(found)).not.toMatch(/secret \d/);
  const password = (passwordHash: string) => ({ cloudInit: { passwordHash } });
  expect(differences(password("one"), password("two"))).toEqual([]);
  expect(differences({}, password("two"))).toMatchObject([{ setting: "password-file", is: null }]);
});
