/** The recoveries with which a random run of a VM in Ceph can end (`ceph-runs.ts`). */

import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import type { Chance } from "../../../src/sim/world/chance.ts";
import type { StoredGroup } from "../../../src/log-store/storage.ts";
import { awayMs, type Steps } from "./pinned-vms.ts";
import { type CephOperator, name } from "./ceph-operator.ts";
import { recover, restore } from "./recovery.ts";

/** An older backup is restored beside the living cluster, as a trial. Then it takes over. */
export function* restoreBeside(operator: CephOperator, lots: Chance, backup: StoredGroup): Steps {
  const { world, parts } = operator;
  const formers = [...world.nodes.values()];
  const node = parts.newNode();
  world.ceph.unconfirmed.add(node.member.name);
  restore(node, backup);
  yield* operator.until(() => node.groupMember?.raft.role === "Leader");
  parts.operator.enqueueJoin(node);
  operator.reportPool(node);
  yield* tryUnconfirmed(operator, lots, formers);
  const thaws = formers.map((former) => operator.giveUp(former));
  yield awayMs;
  yield* takeOver(operator, thaws);
  yield* bootAgain(operator, formers);
}

/** The former machines form their cluster again, which has the VM, too. It must change nothing in Ceph. */
function* bootAgain(operator: CephOperator, formers: readonly SimulatedNode[]): Steps {
  for (const node of formers) {
    operator.world.ceph.unconfirmed.add(node.member.name);
    node.host.losePower();
    node.state = "down";
    node.start();
  }
  yield awayMs;
  for (const node of formers) operator.giveUp(node);
}

/** The cluster is recovered from one member, which may have the guest. */
export function* recoverFromOne(operator: CephOperator, lots: Chance): Steps {
  const nodes = [...operator.world.nodes.values()];
  const node = lots.pick(nodes);
  const formers = nodes.filter((other) => other !== node);
  const thaws = formers.map((former) => operator.giveUp(former));
  operator.world.ceph.unconfirmed.add(node.member.name);
  recover(node);
  yield* tryUnconfirmed(operator, lots, formers);
  yield* takeOver(operator, thaws);
}

function* tryUnconfirmed(operator: CephOperator, lots: Chance, formers: readonly SimulatedNode[]): Steps {
  yield 1_000;
  yield* operator.declareDead(formers);
  yield awayMs;
  const commands = [
    { kind: "vm-start", name },
    { kind: "vm-restart", name, force: true },
    { kind: "vm-delete", name },
  ] as const;
  operator.give(lots.pick(commands));
  yield 2_000;
}

/** The admin is wrong: the former machines are only frozen, and their guests continue later. */
function* takeOver(operator: CephOperator, thaws: readonly (() => void)[]): Steps {
  operator.confirm();
  if (operator.vm(name)?.desired === "running") yield* operator.untilWriting(60_000);
  for (const thaw of thaws) thaw();
  yield 1_000;
}
