/** A replica or a pool in Ceph lifts a pin that no user has chosen. */

import { expect, test } from "vitest";
import {
  unwantedPin,
  withDefaultPin,
  withPinChange,
} from "../../../../../../src/core/state-machine/decisions/failover/pin-choice.ts";
import { pinChoiceLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import type { SpecPatch, VmSpec } from "../../../../../../src/core/state-machine/model/records.ts";
import { pinningOf } from "../../../../../../src/core/state-machine/model/vms/pinning.ts";
import { localMoveOf } from "../../../../../../src/daemon/services/disks/storage-move.ts";
import { create, StateLog, spec } from "../../state-log.ts";
import { big, CephCluster, db } from "../ceph-cluster.ts";

const pinned = { driver: "qemu", diskMib: 8, failover: "never" } as const;

/** `db` starts on n1. */
function clusterWith(settings: Partial<VmSpec> = {}, level = pinChoiceLevel) {
  const cluster = new CephCluster(StateLog.started(level));
  const { log } = cluster;
  log.accept(create("db", { node: "n1", ...pinned, ...settings }));
  const change = (patch: SpecPatch) => withPinChange(log.state, { kind: "vm-set", name: db, settings: patch });
  return { cluster, log, change, trouble: () => unwantedPin(log.state, cluster.vm) };
}

test("a process that starts during the change may have no deadline, so the pin ends with it", () => {
  const { cluster, log, change, trouble } = clusterWith();
  log.accept(change({ replicas: 2 }));
  cluster.report("running");
  expect([pinningOf(cluster.vm), trouble()]).toEqual(["ending", "ending"]);
  log.accept({ kind: "vm-restart", name: db, force: false });
  cluster.report("running");
  expect([pinningOf(cluster.vm), trouble()]).toEqual([undefined, undefined]);
});

test("a move into Ceph lifts a default pin, and no chosen one", () => {
  for (const choice of [{}, { isPinChosen: true }] as const) {
    const { cluster, log } = clusterWith(choice);
    cluster.report("running");
    log.accept(localMoveOf(log.state, cluster.vm, { storage: big, live: false })![0]!);
    expect(pinningOf(cluster.vm)).toBe("isPinChosen" in choice ? "never" : "ending");
  }
});

test("other changes lift nothing", () => {
  const { change } = clusterWith();
  for (const patch of [{ replicas: 1 }, { replicas: null }, { storage: null }, { priority: 3 }])
    expect(change(patch).settings).toEqual(patch);
});

test("a pin that is chosen after the proposal is not lifted", () => {
  const { cluster, log, change } = clusterWith();
  const late = change({ replicas: 2 });
  log.accept(change({ failover: "never" }));
  expect(log.refuse(late)).toContain("a user has chosen the pin");
  log.accept(change({ failover: "lease" }));
  expect([pinningOf(cluster.vm), cluster.vm.spec.isPinChosen]).toEqual(["ending", undefined]);
});

test.each([
  [{ replicas: 2 }, "ending"],
  [{ failover: "never" }, undefined],
] as const)("a pinned VM with a replica from an earlier level has a trouble until %j", (patch, after) => {
  const { cluster, log, change, trouble } = clusterWith({ replicas: 2 }, pinChoiceLevel - 1);
  cluster.report("running");
  expect([change(patch).settings, trouble()]).toEqual([patch, undefined]);
  log.accept({ kind: "cluster-level", level: pinChoiceLevel });
  expect([pinningOf(cluster.vm), trouble()]).toEqual(["never", "unchosen"]);
  log.accept(change(patch));
  expect(trouble()).toBe(after);
});

test("a clone or a restore with a replica or in Ceph keeps only a chosen pin", () => {
  const { log } = clusterWith();
  const failoverOf = (more: Partial<VmSpec>) =>
    withDefaultPin(log.state, {
      kind: "vm-create",
      spec: spec("copy", { ...pinned, ...more }),
      uuid: "u",
      start: false,
    }).spec.failover;
  const copies = [{}, { replicas: 2 }, { storage: big }, { storage: big, isPinChosen: true }] as const;
  expect(copies.map(failoverOf)).toEqual(["never", undefined, undefined, "never"]);
});
