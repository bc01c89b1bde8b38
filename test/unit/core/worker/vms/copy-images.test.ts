/** Workers see to it that they can take over a VM (rows D5 and D7). */

import { expect, test } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { createDb, pools, reportedPool, CephCluster } from "../../state-machine/decisions/ceph-cluster.ts";
import { create, name, uuidFor, worker } from "../../state-machine/state-log.ts";
import { Scenario } from "./scenario.ts";

const blob = { sha256: "1".repeat(64), bytes: 10 };
const image = { name: name("app"), digest: "a".repeat(64) };
const withCopy = { node: "n1", diskMib: 8, driver: "qemu", replicas: 2 } as const;

test("the worker of a copy fetches the image once for all VMs, with growing pauses, until it holds it", () => {
  const run = new Scenario("n2");
  run.deferred.add("keep-image");
  run.ask({ kind: "image-add", ...image, manifest: { kernel: blob, initrd: blob }, node: "n1" });
  expect(run.ask(create("db", { ...withCopy, image: image.name }))).toEqual(["keep-image"]);
  expect(run.ask(create("web", { ...withCopy, image: image.name }))).toEqual([]);
  for (const pauseMs of [500, 1_000]) {
    expect(run.fail("keep-image", "no answer")).toEqual(["warn: the image for a failover cannot be fetched"]);
    expect([run.pass(pauseMs - 1), run.pass(1)]).toEqual([[], ["keep-image"]]);
  }
  run.ask({ kind: "image-hold", ...image, node: "n2", held: true });
  expect([run.succeed("keep-image"), run.pass(60_000)]).toEqual([[], []]);
  expect(run.ask({ kind: "image-hold", ...image, node: "n2", held: false })).toEqual(["keep-image"]);
});

test("a worker fetches the kernel of a VM in Ceph as soon as it reaches the pool", () => {
  const run = new Scenario("n2");
  const cluster = new CephCluster(run.log);
  run.deferred.add("keep-image");
  run.ask({ kind: "image-add", ...image, manifest: { kernel: blob, initrd: blob }, node: "n1" });
  run.ask(createDb({ image: image.name }));
  cluster.use(cluster.draft());
  expect(run.ask(pools("n2"))).toEqual([]);
  expect(run.ask(pools("n2", reportedPool("big")))).toEqual(["keep-image"]);
});

test("the worker of a stopped VM fetches its kernel before a start needs it", () => {
  const run = new Scenario("n2");
  run.deferred.add("keep-image");
  run.ask({ kind: "image-add", ...image, manifest: { kernel: blob, initrd: blob }, node: "n1" });
  const stopped = (vm: string, node: string): Command =>
    ({ ...create(vm, { node, diskMib: 8, driver: "qemu", image: image.name }), start: false }) as Command;
  expect(run.ask(stopped("far", "n1"))).not.toContain("keep-image");
  expect(run.ask(stopped("near", "n2"))).toContain("keep-image");
});

test("a copy leaves a worker that could not start the VM, but only for one that could", () => {
  const run = new Scenario();
  run.deferred.add("watch-link");
  run.ask(create("db", withCopy));
  const keeper = () => run.log.state.replicaHolders.get(uuidFor("db"));
  const register = (node: string, cpus: number): Command => worker(node, { drivers: ["qemu"], cpus });
  run.ask(register("n2", 1));
  run.ask(register("n3", 1));
  expect(run.ask({ kind: "vm-set", name: name("db"), cpus: 2 })).toEqual([]);
  expect(run.ask(register("n3", 2))).toContain("submit volume-place");
  expect([keeper(), run.pass(60_000)]).toEqual(["n3", []]);
});
