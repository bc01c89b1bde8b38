/** A machine that shuts down stays while guests on other machines need it (row W15). */

import { beforeEach, expect, test } from "vitest";
import { promiseOf } from "../../../../src/daemon/host/task-promise.ts";
import { stayWhileNeeded } from "../../../../src/core/loops/shutdown-stay.ts";
import { name } from "../state-machine/state-log.ts";
import { DrainedCluster } from "../worker/drained-cluster.ts";

/** `ending`: the machine shuts down, and the guest db has not ended. `slow`: it is connected, and does not answer. */
type Member = "running" | "ending" | "stopping" | "slow" | "off";

let cluster: DrainedCluster;
beforeEach(() => void (cluster = new DrainedCluster()));

/** Returns after how many seconds `self` leaves. `others` has the state of each other member in each second. */
async function secondsOf(
  self: string,
  others: (second: number) => Record<string, Member>,
  voters = ["n1", "n2", "n3"],
): Promise<number> {
  let nowMs = 0;
  const members = () => others(nowMs / 1_000);
  const statusOf = (member: Member) =>
    member === "off" || member === "slow"
      ? null
      : { stopping: member !== "running", endingGuests: member === "ending" ? [cluster.vm("db").uuid] : [] };
  await promiseOf(
    stayWhileNeeded(600_000, {
      self,
      state: () => cluster.state,
      voters: () => voters,
      survey: async () => Object.entries(members()).map(([id, member]) => ({ id, status: statusOf(member) })),
      isReachable: (node) => members()[node] !== "off",
      clock: () => nowMs,
      sleep: async () => void (nowMs += 1_000),
      log: { info: () => {}, warn: () => {} },
    }),
  );
  return nowMs / 1_000;
}

/** Returns the worker that has the replica, and the one that has nothing. */
function replicate(): { readonly keeper: string; readonly other: string } {
  cluster.run("db", { diskMib: 10, replicas: 2 });
  const { uuid } = cluster.vm("db");
  const keeper = cluster.state.replicaHolders.get(uuid)!;
  const since = cluster.state.copies.keys().map((key) => cluster.state.copies.get(key)!.sinceIndex)[0]!;
  cluster.log.accept({ kind: "volume-in-sync", name: name("db"), uuid, node: "n1", since });
  return { keeper, other: keeper === "n2" ? "n3" : "n2" };
}

const endsAt = (end: number, second: number): Member => (second < end ? "ending" : "stopping");

test("when all machines shut down, a voter stays until the last guest has ended", async () => {
  cluster.run("db");
  expect(await secondsOf("n2", (second) => ({ n1: endsAt(60, second), n3: "stopping" }))).toBe(60);
  expect(await secondsOf("n2", (second) => ({ n1: endsAt(60, second), n3: "off" }))).toBe(60);
});

test("a machine leaves at once if the others keep the quorum, or if it has no vote", async () => {
  cluster.run("db");
  expect(await secondsOf("n2", () => ({ n1: "running", n3: "running" }))).toBe(0);
  expect(await secondsOf("n4", () => ({ n1: "ending", n2: "stopping", n3: "stopping" }))).toBe(0);
});

test("the worker of a replica stays for a guest that shuts down, but not for one that runs on", async () => {
  const { keeper, other } = replicate();
  const others = (second: number) => ({ n1: endsAt(60, second), [other]: "running" as const });
  expect(await secondsOf(keeper, others, [other])).toBe(60);
  expect(await secondsOf(keeper, () => ({ n1: "running", [other]: "running" }))).toBe(0);
});

test("a machine that takes the quorum waits for the signal of the UPS to reach the others", async () => {
  cluster.run("db");
  const late = (second: number) => ({ n1: second < 15 ? "running" : endsAt(75, second), n3: "stopping" }) as const;
  expect(await secondsOf("n2", late)).toBe(75);
  expect(await secondsOf("n2", () => ({ n1: "running", n3: "off" }))).toBe(30);
});

test("it does not wait for that signal if no guest needs the quorum, or if that is lost anyway", async () => {
  cluster.run("db", { failover: "never" });
  expect(await secondsOf("n2", () => ({ n1: "running", n3: "off" }))).toBe(0);
  cluster.run("web");
  const five = ["n1", "n2", "n3", "n4", "n5"];
  expect(await secondsOf("n2", () => ({ n1: "running", n3: "off", n4: "off", n5: "off" }), five)).toBe(0);
});

test("a guest that `vm stop` shuts down keeps the machine, too", async () => {
  const { keeper, other } = replicate();
  cluster.log.accept({ kind: "vm-stop", name: name("db"), force: false });
  expect(await secondsOf(keeper, (second) => ({ n1: second < 90 ? "running" : "off", [other]: "running" }))).toBe(99);
});

test("a worker that is too slow to answer counts as shutting down, and one that is gone does not", async () => {
  cluster.run("db");
  const slow = (second: number) => ({ n1: second < 100 ? "slow" : "stopping", n3: "stopping" }) as const;
  expect(await secondsOf("n2", slow)).toBe(100);
  expect(await secondsOf("n2", (second) => ({ n1: second < 20 ? "ending" : "off", n3: "stopping" }))).toBe(29);
  expect(await secondsOf("n2", () => ({ n1: "off", n3: "stopping" }))).toBe(0);
});

test("no machine stays beyond its limit", async () => {
  cluster.run("db");
  expect(await secondsOf("n2", () => ({ n1: "ending", n3: "stopping" }))).toBe(600);
});

test("in a shutdown of the cluster, a machine stays for guests whose turn has not come", async () => {
  cluster.run("db");
  cluster.log.accept({ kind: "cluster-shutdown", machines: [{ node: "n1", name: name("n1"), boot: "first" }] });
  expect(await secondsOf("n2", (second) => ({ n1: second < 90 ? "running" : "stopping", n3: "off" }))).toBe(90);
});
