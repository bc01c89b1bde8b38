/** Capacity for a failover (row W18): placement keeps it, and the dry run and the survey say where it lacks. */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { planBalance } from "../../../../../src/core/state-machine/decisions/placement/balance.ts";
import { surveyFailovers } from "../../../../../src/core/state-machine/decisions/failover/failover-survey.ts";
import { planVm } from "../../../../../src/core/state-machine/decisions/placement/plan.ts";
import { takeoverProblem } from "../../../../../src/core/state-machine/decisions/failover/takeover.ts";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import { digest, stateFromRows } from "../../../../../src/core/state-machine/state/state.ts";
import { StateLog, name, spec, uuidFor } from "../state-log.ts";
import { seed } from "../../../../seeds.ts";
import { FailoverCluster, finish, type Options, replicated } from "./failover-cluster.ts";

const single: Options = { driver: "qemu", diskMib: 10 };

/** Each story ends with a placement, which level 6 makes by free memory alone. */
const stories: Readonly<Record<string, (level: number) => FailoverCluster>> = {
  "a VM leaves the capacity that a replica needs"(level) {
    const cluster = new FailoverCluster([600, 700, 400], level);
    cluster.run("db", 600, { ...replicated, node: "n1" });
    cluster.run("new", 300, single);
    return cluster;
  },
  "a VM leaves the only gap for a large one"(level) {
    const cluster = new FailoverCluster([600, 700, 400], level);
    cluster.run("large", 600, { node: "n1" });
    cluster.run("new", 300, single);
    return cluster;
  },
  "processors count like memory"(level) {
    const cluster = new FailoverCluster([100, 900, 800], level, 4);
    cluster.run("db", 100, { ...replicated, cpus: 3, node: "n1" });
    cluster.run("new", 100, { ...single, cpus: 2 });
    return cluster;
  },
  "the replicas of one worker spread"(level) {
    const cluster = new FailoverCluster([1_000, 700, 600], level);
    for (const vm of ["a", "b"]) cluster.run(vm, 500, { ...replicated, node: "n1" });
    return cluster;
  },
  "a replica prefers a small worker to one that cannot start it with the others"(level) {
    const cluster = new FailoverCluster([1_400, 600], level);
    cluster.run("a", 200, { ...replicated, node: "n1" });
    cluster.run("b", 300, { ...replicated, node: "n1" });
    cluster.offer("n3", 250);
    cluster.offer("n4", 250);
    cluster.run("c", 200, { ...replicated, node: "n1" });
    return cluster;
  },
  "bin-pack gives way"(level) {
    const cluster = new FailoverCluster([600, 700], level);
    cluster.run("db", 600, { ...replicated, node: "n1" });
    cluster.offer("n3", 2_000);
    cluster.run("new", 300, { ...single, place: { strategy: "bin-pack" } });
    return cluster;
  },
  "a failover leaves the capacity for the next one"(level) {
    const cluster = new FailoverCluster([600, 700, 400, 300], level);
    cluster.run("db", 600, { ...replicated, node: "n1" });
    cluster.run("web", 300, { node: "n4" });
    cluster.lose("n4");
    return cluster;
  },
};

describe("placement", () => {
  test.each(Object.entries(stories))("from level 7 on, %s", (_title, story) => {
    expect(story(6).blocked).toEqual([expect.stringMatching(/^n1: /)]);
    expect(story(7).blocked).toEqual([]);
  });

  function withCopyOnLargest(): FailoverCluster {
    const cluster = new FailoverCluster([600, 700, 400]);
    cluster.run("db", 600, { ...replicated, node: "n1" });
    return cluster;
  }

  test("says why it passes over the emptiest worker", () => {
    const { workers } = planVm(withCopyOnLargest().log.state, spec("new", { memoryMib: 300 }));
    expect(workers.find(({ node }) => node === "n2")?.reason).toBe(
      "would have 400 MiB free and 0 other VMs, but no capacity for the failover of 1 more VM; the chosen one 100 MiB free and 0 other VMs",
    );
  });

  test("refuses nothing for a failover, and follows the user's worker and preferences", () => {
    expect(withCopyOnLargest().run("new", 500)).toBe("n2");
    expect(withCopyOnLargest().run("new", 300, { node: "n2" })).toBe("n2");
    const cluster = withCopyOnLargest();
    cluster.run("cache", 1, { node: "n2", labels: ["app=cache"] });
    expect(cluster.run("new", 300, { place: { strategy: "most-available", preferNear: ["app=cache"] } })).toBe("n2");
  });

  test("a balance does not take the capacity that a replica needs", () => {
    const movesAt = (level: number): boolean => {
      const cluster = new FailoverCluster([600, 700], level);
      // A balance leaves this strategy alone.
      cluster.run("db", 600, { ...replicated, node: "n1", place: { strategy: "bin-pack" } });
      cluster.offer("n3", 600);
      for (const vm of ["a", "b", "c"]) cluster.run(vm, 200, { driver: "qemu", node: "n3" });
      const planning = planBalance(cluster.log.state, 5);
      let step = planning.next();
      while (step.done !== true) step = planning.next(undefined);
      return step.value.moves.length > 0;
    };
    expect([movesAt(6), movesAt(7)]).toEqual([true, false]);
  });
});

describe("the dry run", () => {
  const lines = (cluster: FailoverCluster, node: string) =>
    cluster.plan(node).map(({ vm, action, to = "", reason }) => `${vm.spec.name} ${action} ${to}|${reason}`);

  test("two workers that are each 64 % full cannot take over from each other", () => {
    const cluster = new FailoverCluster([200, 200]);
    cluster.run("db1", 128, { ...replicated, node: "n1" });
    expect(cluster.blocked).toEqual([]);
    cluster.run("db2", 128, { ...replicated, node: "n2" });
    expect(cluster.blocked).toEqual(["n1: db1", "n2: db2"]);
    expect(lines(cluster, "n1")).toEqual([
      "db1 blocked |VM db1 cannot go to worker n2 (n2): it has capacity for only 72 of 128 MiB memory",
    ]);
  });

  test("says for each kind of VM what happens, and changes nothing", () => {
    const cluster = new FailoverCluster([1_000, 1_000]);
    const kinds: Record<string, Options> = {
      behind: replicated,
      bound: { failover: "never" },
      db: replicated,
      idle: { start: false },
      lone: single,
      paused: {},
      web: {},
    };
    for (const [vm, options] of Object.entries(kinds)) cluster.run(vm, 100, { ...options, node: "n1" });
    const { log } = cluster;
    log.accept({ kind: "volume-exclude", name: name("behind"), uuid: uuidFor("behind"), node: "n1", reason: "slow" });
    log.accept({ kind: "vm-pause", name: name("paused") });
    const before = [digest(log.state), structuredClone([log.state.usage, log.state.failoverLoads])];
    expect(lines(cluster, "n1")).toEqual([
      "behind down |VM behind waits for worker n1, because its replica is not in sync",
      "bound down |VM bound waits for worker n1, because it is pinned to it",
      "db restart n2|",
      "idle offline n2|",
      "lone down |VM lone waits for worker n1, because its disk has no replica",
      "paused offline n2|VM paused is paused, so it loses its memory and is not started",
      "web restart n2|",
    ]);
    expect([digest(log.state), [log.state.usage, log.state.failoverLoads]]).toEqual(before);
    expect(cluster.blocked).toEqual([]);
  });

  test("a VM with a choice does not take the only place of another, and a small one not the gap of a large one", () => {
    const cluster = new FailoverCluster([2_000, 500, 400, 300]);
    cluster.run("z-db", 500, { ...replicated, node: "n1" });
    cluster.run("a-small", 300, { node: "n1" });
    cluster.run("b-large", 400, { node: "n1" });
    expect(lines(cluster, "n1")).toEqual(["a-small restart n4|", "b-large restart n3|", "z-db restart n2|"]);
  });

  test("a VM whose kernel only the lost machine has cannot start", () => {
    const cluster = new FailoverCluster([500, 500]);
    const image = { name: name("app"), digest: "a".repeat(64) };
    const blob = { sha256: "1".repeat(64), bytes: 10 };
    cluster.log.accept({ kind: "image-add", ...image, manifest: { kernel: blob, initrd: blob }, node: "n1" });
    cluster.run("web", 128, { driver: "qemu", image: image.name, node: "n1" });
    expect(lines(cluster, "n1")).toEqual(["web blocked n2|no other node has the image app of VM web yet"]);
    cluster.log.accept({ kind: "image-hold", ...image, node: "n2", held: true });
    expect(lines(cluster, "n1")).toEqual(["web restart n2|"]);
  });

  test("nobody is warned about the only worker", () => {
    const cluster = new FailoverCluster([200]);
    cluster.run("web", 128);
    expect([cluster.blocked, cluster.plan("n1")[0]?.action]).toEqual([[], "blocked"]);
  });
});

describe("random clusters (BLIXARD_SEED)", () => {
  const label = fc.constantFrom("app=a", "app=b");
  const kind = fc.oneof(
    { weight: 6, arbitrary: fc.constantFrom<Options>({}, replicated) },
    { weight: 2, arbitrary: fc.constantFrom<Options>(single, { start: false }, { failover: "never" }, { cpus: 0 }) },
    fc.constantFrom("bin-pack", "round-robin").map((strategy): Options => ({ place: { strategy } })),
    label.map((one): Options => ({ labels: [one], place: { strategy: "most-available", apart: [one] } })),
    label.map((one): Options => ({ labels: [one], place: { strategy: "most-available", near: [one] } })),
    fc.constant<Options>({
      driver: "qemu",
      publish: [{ protocol: "tcp", address: "0.0.0.0", port: 80, guestPort: 80 }],
    }),
  );
  const vm = fc.record({ kind, memoryMib: fc.constantFrom(50, 100, 100, 400), cpus: fc.integer({ min: 1, max: 3 }) });
  const clusters = fc.record({
    memories: fc.array(fc.constantFrom(300, 600, 1_000, 3_000), { minLength: 2, maxLength: 5 }),
    cpus: fc.constantFrom(8, 64),
    vms: fc.array(vm, { minLength: 4, maxLength: 20 }),
  });
  const build = ({ memories, cpus, vms }: typeof clusters extends fc.Arbitrary<infer Drawn> ? Drawn : never) => {
    const cluster = new FailoverCluster(memories, 7, cpus);
    vms.forEach((one, at) => cluster.run(`vm${at}`, one.memoryMib, { cpus: one.cpus, ...one.kind }));
    return cluster;
  };

  test("the survey finds what the dry runs of all workers find", async () => {
    const agrees = fc.property(clusters, (drawn) => {
      const cluster = build(drawn);
      const exact = cluster.log.state.workers.keys().flatMap((node) => {
        const blocked = cluster.plan(node).filter(({ action }) => action === "blocked");
        const named = blocked.filter(({ vm }) => takeoverProblem(cluster.log.state, vm) === null);
        return named.length === 0 ? [] : [`${node}: ${named.map(({ vm }) => vm.spec.name).join(" ")}`];
      });
      expect(cluster.blocked).toEqual(exact);
    });
    await fc.assert(agrees, { seed, numRuns: 60 });
  });

  test("a failover does what its dry run said, and a restart finds the same sums", async () => {
    const agrees = fc.property(clusters, (drawn) => {
      const cluster = build(drawn);
      const { log } = cluster;
      const planned = cluster.plan("n1").map(({ vm, to = "n1" }) => [vm.spec.name, to] as const);
      cluster.lose("n1");
      expect(planned.map(([vm]) => [vm, getVm(log.state, vm)?.owner])).toEqual(planned);
      for (const [vm] of planned.slice(0, 2)) log.run({ kind: "vm-stop", name: vm, force: false });
      for (const restarted of [StateLog.restarted(log).state, stateFromRows(log.rows.values())])
        expect(restarted.failoverLoads).toEqual(log.state.failoverLoads);
    });
    await fc.assert(agrees, { seed, numRuns: 30 });
  });
});

test("the survey of a cluster with spare capacity does not examine each worker for each VM", () => {
  const workers = 30;
  const cluster = new FailoverCluster(Array<number>(workers).fill(4_000));
  for (let at = 0; at < 10 * workers; at++)
    cluster.run(`vm${at}`, 50 + 50 * (at % 3), { ...(at % 7 < 3 && replicated), node: `n${1 + (at % workers)}` });
  const { result, cost } = finish(surveyFailovers(cluster.log.state));
  expect(result).toEqual([]);
  expect(cost).toBeLessThan((cluster.log.state.vms.size * workers) / 4);
});
