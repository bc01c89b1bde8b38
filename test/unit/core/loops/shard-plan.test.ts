/** Which members the leader of `meta` chooses for shards, and how a shard gets them (row G4). */

import { expect, test } from "vitest";
import type { ShardMembers } from "../../../../src/core/state-machine/model/kv/shard-record.ts";
import { getShard, listShards } from "../../../../src/core/state-machine/state/shards.ts";
import type { Configuration } from "../../../../src/core/raft/configuration.ts";
import { nextConfiguration } from "../../../../src/core/raft/next-configuration.ts";
import { nextMemberStep } from "../../../../src/core/loops/member-step.ts";
import { nextShardCommand } from "../../../../src/core/loops/shard-plan.ts";
import { create, StateLog, worker } from "../state-machine/state-log.ts";

const member = (id: string) => ({ id, name: id, address: `${id}:1` });
const ids = (text: string): readonly string[] => (text === "" ? [] : text.split(" "));

/** A cluster in which n1 to n3 vote, and whose shards do at once what is planned. */
class Planned {
  readonly log = StateLog.started(5);
  readonly silent = new Map<string, number>();
  size: number;

  constructor(size: number, labels: Readonly<Record<string, string>> = {}) {
    this.size = size;
    for (const [node, label] of Object.entries(labels)) this.log.accept({ ...worker(node), labels: [label] } as never);
  }

  next() {
    const all = Array.from({ length: this.size }, (_, at) => member(`n${at + 1}`));
    const configuration = { voters: all.slice(0, 3), learners: all.slice(3) };
    return nextShardCommand({
      meta: this.log.state,
      configuration,
      leader: "n1",
      silentMs: (id) => this.silent.get(id) ?? 0,
    });
  }

  /** Returns the voters of each shard when nothing is left to plan. */
  settle(count?: number, voters = 3): readonly string[] {
    const { log } = this;
    if (count !== undefined) log.accept({ kind: "shards-set", count, voters });
    for (let command = this.next(), steps = 0; command !== null; command = this.next()) {
      expect(steps++, "the planning ends").toBeLessThan(200);
      log.accept(command);
      for (const { shard, founder, changedIndex: since } of listShards(log.state)) {
        if (founder !== null) {
          const { group } = log.accept<{ group: string }>({ kind: "shard-found", shard, node: founder });
          log.accept({ kind: "shard-open", shard, group, parted: 1, opened: 2 });
        }
        log.accept({ kind: "shard-settle", shard, since });
      }
    }
    return listShards(log.state).map((shard) => shard.voters.toSorted().join(" "));
  }

  /** Returns the difference between the nodes that have most and fewest of something. */
  spread(of: (shard: ShardMembers) => readonly (string | null)[]): number {
    const all = listShards(this.log.state).flatMap(of);
    const counts = Array.from({ length: this.size }, (_, at) => all.filter((id) => id === `n${at + 1}`).length);
    return Math.max(...counts) - Math.min(...counts);
  }
}

test("the first shard avoids the voters of meta, the second avoids the first, and all avoid VMs", () => {
  expect(new Planned(6).settle(2)).toEqual(["n4 n5 n6", "n1 n2 n3"]);
  const cluster = new Planned(6, { n5: "a=b" });
  cluster.log.accept(create("web"));
  expect(cluster.settle(2).join(" ")).not.toContain("n5");
});

test("a shard has as many voters as meta should have, or as there are members", () => {
  expect(new Planned(7).settle(1, 0)[0]!.split(" ")).toHaveLength(5);
  expect(new Planned(2).settle(1, 0)).toEqual(["n1 n2"]);
});

test("voters are in different zones; a region without a voter gets a learner, and the preferred one the leader", () => {
  expect(
    new Planned(6, { n1: "zone=b", n2: "zone=c", n4: "zone=a", n5: "zone=a", n6: "zone=a", n3: "zone=a" }).settle(1),
  ).toEqual(["n1 n2 n4"]);
  const cluster = new Planned(5, {
    n1: "region=eu",
    n2: "region=eu",
    n3: "region=us",
    n4: "region=asia",
    n5: "region=asia",
  });
  cluster.log.accept({ kind: "region-prefer", region: "us" });
  expect(cluster.settle(1)).toEqual(["n1 n2 n3"]);
  expect(getShard(cluster.log.state, 1)).toMatchObject({ learners: ["n4"], preferred: "n3" });
});

test("16 shards and their leaders are spread evenly, also over nodes that join later", () => {
  const cluster = new Planned(4);
  cluster.settle(16);
  for (const size of [4, 9]) {
    cluster.size = size;
    cluster.settle();
    expect(cluster.spread(({ voters }) => voters)).toBeLessThanOrEqual(1);
    expect(cluster.spread(({ preferred }) => [preferred])).toBeLessThanOrEqual(2);
  }
});

test("a voter is replaced after five minutes of silence if another node can, and at once if it retires", () => {
  const cluster = new Planned(4);
  const [first] = cluster.settle(1);
  cluster.silent.set("n4", 299_000);
  expect(cluster.settle()).toEqual([first]);
  cluster.silent.set("n4", 300_000);
  expect(cluster.settle()).toEqual(["n1 n2 n3"]);
  cluster.silent.set("n3", 300_000);
  expect(cluster.settle()).toEqual(["n1 n2 n3"]);
  cluster.log.accept({ kind: "shard-retire", node: "n2", isRetiring: true });
  expect(cluster.settle()).toEqual(["n1 n3"]);
});

test("a removal does not wait for a successor that has just stopped", () => {
  for (const [size, voters] of [
    [5, "n1 n2 n5"],
    [4, "n2 n4"],
  ] as const) {
    const cluster = new Planned(size);
    cluster.silent
      .set("n1", size === 5 ? 0 : 6_000)
      .set("n4", size === 5 ? 6_000 : 0)
      .set("n5", 6_000);
    cluster.settle(1);
    cluster.silent.clear();
    cluster.log.accept({ kind: "shard-retire", node: "n3", isRetiring: true });
    cluster.log.accept(cluster.next()!);
    cluster.silent.set(size === 5 ? "n4" : "n1", 10_000);
    expect(cluster.settle()).toEqual([voters]);
  }
});

test("a split is founded by a voter of the parent, and by another one if that is silent", () => {
  const cluster = new Planned(6);
  cluster.settle(1);
  cluster.log.accept({ kind: "shards-set", count: 2 });
  for (let command = cluster.next(); command !== null; command = cluster.next()) cluster.log.accept(command);
  const { founder } = getShard(cluster.log.state, 2)!;
  expect(ids("n4 n5 n6")).toContain(founder);
  cluster.silent.set(founder!, 10_000);
  expect(cluster.next()).toMatchObject({
    kind: "shard-plan",
    founder: expect.toSatisfy((id) => id > "n3" && id !== founder),
  });
});

/** Returns the steps of the leader n1 of a shard. */
function stepsTo(wanted: string, voters: string, silent = ""): readonly string[] {
  let configuration: Configuration = { voters: ids(voters).map(member), learners: [] };
  const isHeard = (id: string): boolean => !ids(silent).includes(id);
  const view = {
    wanted: { voters: ids(wanted), learners: [], preferred: null },
    self: "n1",
    memberOf: member,
    isHeard,
  };
  const steps: string[] = [];
  for (;;) {
    const step = nextMemberStep({ ...view, configuration, hasCaughtUp: isHeard });
    if (step === null) return steps;
    if (step.kind === "transfer") return [...steps, `transfer ${step.to}`];
    steps.push(`${step.kind} ${"member" in step ? step.member.id : "id" in step ? step.id : ""}`);
    configuration = nextConfiguration(configuration, step, () => 0, 0) as Configuration;
  }
}

test("a new voter votes before a former one goes, and the leader hands over before it goes", () => {
  expect(stepsTo("n1 n2 n4", "n1 n2 n3", "n3")).toEqual(["add-learner n4", "promote n4", "remove n3"]);
  expect(stepsTo("n1 n2 n4", "n1 n2 n3", "n4")).toEqual(["add-learner n4"]);
  expect(stepsTo("n3", "n1 n2 n3")).toEqual(["remove n2", "transfer n3"]);
});

test("no voter goes if the others would lack a majority", () => {
  expect(stepsTo("n1 n3", "n1 n2 n3", "n3")).toEqual([]);
});
