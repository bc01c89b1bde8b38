/** The stories of a VM in Ceph (`stories.ts`). */

import type { Name } from "../../../src/core/state-machine/model/records.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import type { SimulationParts } from "../../../src/sim/simulation-parts.ts";
import type { Steps } from "./pinned-vms.ts";
import { CephOperator, type Job, name, pool } from "./ceph-operator.ts";
import { recover } from "./recovery.ts";

interface Stage extends Readonly<Record<"leader" | "owner" | "other", SimulatedNode>> {
  readonly parts: SimulationParts;
  until(holds: () => boolean): Steps;
}

function* finish(it: Stage, job: Job): Steps {
  yield* it.until(() => job.isOver);
  if (job.error !== undefined) throw job.error;
}

/** The VM moves live, fails over from a frozen machine, is rolled back, and is deleted. */
export function* cephWriters(it: Stage): Steps {
  const operator = new CephOperator(it.parts);
  operator.createVm({ storage: pool }, it.owner);
  yield* it.until(() => operator.is("running"));
  operator.give({ kind: "vm-carry", name, to: it.other.id });
  yield* it.until(() => operator.owner === it.other && operator.is("running") && operator.hasOneWriter);
  const thaw = operator.freeze(it.other);
  yield* it.until(() => operator.owner !== it.other && operator.is("running"));
  thaw();
  yield* it.until(() => operator.hasOneWriter);
  yield* operator.stop();
  yield* finish(it, operator.replace(operator.owner!, "a snapshot"));
  operator.give({ kind: "vm-delete", name });
  yield* it.until(() => operator.state?.cephVolumes.size === 0);
}

/** The disk moves into Ceph. The cluster is recovered without the owner, and the disk moves back to a local pool. */
export function* cephRecovery(it: Stage): Steps {
  const operator = new CephOperator(it.parts);
  operator.createVm({}, it.owner);
  yield* it.until(() => operator.is("running"));
  yield* operator.stop();
  yield* operator.setStorage(pool);
  yield* finish(it, operator.enterCeph(it.owner));
  operator.give({ kind: "vm-start", name });
  yield* it.until(() => operator.is("running"));
  const formers = [it.owner, it.other];
  for (const node of formers) operator.giveUp(node);
  recover(it.leader);
  yield 1_000;
  yield* operator.declareDead(formers);
  operator.confirm();
  yield* it.until(() => operator.owner === it.leader && operator.is("running"));
  yield* operator.stop();
  yield* operator.setStorage("default" as Name);
  yield* finish(it, operator.leaveCeph(it.leader));
  yield* it.until(() => operator.state?.cephVolumes.size === 0);
}
