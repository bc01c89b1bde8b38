/** The admission of processes that write an image in Ceph (row D7). */

import { expect, test } from "vitest";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { db, CephCluster, uuid } from "../ceph-cluster.ts";

const ended = ({ volume: { image } }: CephCluster, node: string, address: string): Command => {
  return { kind: "writer-end", image, node, addresses: [address] };
};

test("only the owner fences and is admitted", () => {
  const cluster = CephCluster.withStoppedVm();
  const { log, volume } = cluster;
  expect(log.refuse({ kind: "writer-fence", image: volume.image, node: "n2", addresses: [] })).toContain("may not");
  expect(log.refuse(cluster.admission("n2", "b:0/1", volume.turn))).toContain("n2 may not write");
  expect(log.refuse(cluster.admission("n1", "--help", volume.turn))).toMatch(/^INVALID_ARGUMENT/);
});

test("a new owner is admitted only after the former writer is fenced", () => {
  const cluster = CephCluster.withRunningVm();
  const { log } = cluster;
  const owner = cluster.failOver();
  expect(log.refuse(cluster.admission(owner, "b:0/1", cluster.fence(owner)))).toContain("a:0/1 may still write");
  const fencingEpoch = cluster.fence(owner, ["a:0/1"]);
  expect(log.refuse(cluster.admission(owner, "a:0/1", fencingEpoch))).toContain("is blocklisted");
  log.accept(cluster.admission(owner, "b:0/1", fencingEpoch));
  expect(cluster.volume.writers).toEqual([
    { address: "a:0/1", node: "n1", isFenced: true },
    { address: "b:0/1", node: owner },
  ]);
  cluster.expectSameAfterRestart();
});

test("only its own worker reports the end of a writer, also when it has lost the VM", () => {
  const cluster = CephCluster.withRunningVm();
  const owner = cluster.failOver();
  expect(cluster.log.accept(ended(cluster, owner, "a:0/1"))).toEqual({ changed: false });
  cluster.log.accept(ended(cluster, "n1", "a:0/1"));
  expect(cluster.volume.writers).toEqual([]);
});

test("an admission that comes after a newer turn is refused, also if the VM has returned", () => {
  const cluster = CephCluster.withStoppedVm();
  const late = cluster.admission("n1", "a:0/1", cluster.fence("n1"));
  cluster.migrate("n2");
  cluster.log.accept(cluster.admission("n2", "b:0/1", cluster.fence("n2"), false));
  cluster.log.accept(ended(cluster, "n2", "b:0/1"));
  cluster.migrate("n1");
  expect(cluster.log.refuse(late)).toContain("another operation has begun");
});

test("a turn has one process at a time, and a guest ends it", () => {
  const cluster = CephCluster.withStoppedVm();
  const { log } = cluster;
  const fencingEpoch = cluster.fence("n1");
  log.accept(cluster.admission("n1", "a:0/1", fencingEpoch, false));
  expect(log.refuse(cluster.admission("n1", "a:0/2", fencingEpoch))).toContain("a:0/1 may still write");
  log.accept(ended(cluster, "n1", "a:0/1"));
  log.accept(cluster.admission("n1", "a:0/2", fencingEpoch));
  expect(cluster.volume.admittedIndex).toBe(log.index);
  log.accept(ended(cluster, "n1", "a:0/2"));
  const open: Command = {
    kind: "shared-replace",
    image: cluster.volume.image,
    node: "n1",
    turn: fencingEpoch,
    snapshot: "before-1",
  };
  expect(log.refuse(open)).toContain("another operation has begun");
});

test("the target of a live migration is admitted beside its source, and only then gets the VM", () => {
  const cluster = CephCluster.withRunningVm();
  const { log } = cluster;
  const { image } = cluster.volume;
  const carry = (to: string): Command => {
    log.accept({ kind: "vm-carry", name: db, to, disk: true });
    return { kind: "vm-hand-over", name: db, uuid, node: to, generation: cluster.vm.generation, move: log.index };
  };
  const keep = (): unknown =>
    log.accept({ kind: "vm-keep", name: db, uuid, move: cluster.vm.migration!.sinceIndex, reason: "" });
  carry("n2");
  expect(log.refuse({ kind: "writer-fence", image, node: "n1", addresses: [] })).toContain("n1 may not write");
  const first = cluster.fence("n2");
  expect(log.refuse(cluster.admission("n2", "b:0/1", first, false))).toContain("n2 may not write");
  keep();
  carry("n2");
  expect(log.refuse(cluster.admission("n2", "b:0/1", first))).toContain("another operation has begun");
  log.accept(cluster.admission("n2", "b:0/1", cluster.fence("n2")));
  keep();
  expect(log.refuse(carry("n2"))).toContain("no process of worker n2 is admitted");
  keep();
  const handOver = carry("n3");
  expect(log.refuse(cluster.admission("n3", "c:0/1", cluster.fence("n3")))).toContain("b:0/1 may still write");
  expect(log.refuse(handOver)).toContain("no process of worker n3 is admitted");
  log.accept(cluster.admission("n3", "c:0/1", cluster.fence("n3", ["b:0/1"])));
  expect(cluster.vm.migration?.disk).toBeUndefined();
  log.accept(handOver);
  expect(cluster.vm).toMatchObject({ owner: "n3", disk: "shared", sharedImage: image });
  expect(log.state.copies.size).toBe(0);
});

test("no guest starts while a replacement is open, and only the present turn closes it", () => {
  const cluster = CephCluster.withStoppedVm();
  const { log } = cluster;
  const about = { image: cluster.volume.image, node: "n1", turn: cluster.fence("n1") };
  log.accept({ kind: "shared-replace", ...about, snapshot: "before-1" });
  expect(log.refuse({ kind: "shared-replace", ...about, snapshot: "before-2" })).toContain("before-1 must be copied");
  cluster.fence("n1");
  expect(log.refuse({ kind: "shared-replaced", ...about })).toContain("another operation has begun");
  const node = cluster.failOver();
  const fencingEpoch = cluster.fence(node);
  expect(log.refuse(cluster.admission(node, "b:0/1", fencingEpoch))).toContain("before-1 must be copied back");
  log.accept(cluster.admission(node, "b:0/1", fencingEpoch, false));
  log.accept({ kind: "shared-replaced", ...about, node, turn: fencingEpoch });
  log.accept(cluster.admission(node, "b:0/2", cluster.fence(node, ["b:0/1"])));
});

test("the row keeps only the latest fenced writers, and none of a removed worker", () => {
  const cluster = CephCluster.withStoppedVm();
  for (let nonce = 1; nonce <= 100; nonce += 1)
    cluster.log.accept(cluster.admission("n1", `a:0/${nonce}`, cluster.fence("n1", [`a:0/${nonce - 1}`])));
  expect(cluster.volume.writers).toHaveLength(65);
  const owner = cluster.failOver();
  cluster.log.accept({ kind: "worker-remove", node: "n1" });
  cluster.fence(owner);
  expect(cluster.volume.writers).toEqual([{ address: "a:0/100", node: "n1" }]);
});
