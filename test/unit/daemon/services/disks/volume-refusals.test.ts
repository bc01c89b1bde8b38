/** A copy of a disk may only be deleted if the worker of the VM confirms that it has the disk (row D2). */

import { expect, test } from "vitest";
import { refuseLastCopy } from "../../../../../src/daemon/services/disks/volume-refusals.ts";
import type { VmHere } from "../../../../../src/daemon/peers.ts";
import { volumeLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { listCopies } from "../../../../../src/core/state-machine/state/query.ts";
import { emptyState } from "../../../../../src/core/state-machine/state/state.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../../core/state-machine/state-log.ts";
import { askedLeader } from "./asked-leader.ts";

test("an older copy stays while the disk itself is not confirmed", async () => {
  const log = new StateLog(emptyState(), volumeLevel);
  const db = name("db");
  const uuid = uuidFor("db");
  log.accept({ kind: "cluster-init", clusterId: "c", level: volumeLevel });
  for (const node of ["n1", "n2"]) log.accept(worker(node));
  log.accept(create("db", { node: "n1", diskMib: 100 }));
  log.accept({ kind: "volume-made", name: db, uuid, node: "n1", made: true });
  log.accept({ kind: "volume-found", name: db, uuid, node: "n2" });
  const copy = listCopies(log.state)[0]!;
  const here = { pid: 0, doing: "" };
  const ask = (answer: VmHere, leader?: string) => refuseLastCopy(askedLeader(log.state, answer, leader), copy, 100);
  const refusal = {
    code: "WRONG_STATE",
    message: "worker n1 does not confirm that it has the disk of VM db, so the copy on n2 is kept",
  };
  await expect(ask(here)).rejects.toMatchObject(refusal);
  await expect(ask({ ...here, hasData: false })).rejects.toMatchObject(refusal);
  await expect(ask({ ...here, hasData: true }, "n2")).rejects.toMatchObject(refusal);
  await ask({ ...here, hasData: true });
  log.accept({ kind: "vm-delete", name: db });
  log.accept(report("db", "gone", 2, { node: "n1" }));
  await ask(here);
});
