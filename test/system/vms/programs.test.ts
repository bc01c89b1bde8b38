/**
 * Services and tasks on real daemons (rows S4, W10). A service that ends is restarted; if its worker fails, it starts
 * on another one. A task that exceeds its time limit is repeated on another worker; one that is cancelled ends. Two
 * instances must never run at the same time. All nodes share this machine, so the test checks the processes
 * continuously.
 */

import { beforeAll, expect, test } from "vitest";
import { type Cluster, shortLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { type OwnProcess, processesIn } from "../support/own-processes.ts";
import { type Json, expectRefusal, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
let cluster: Cluster;

const patienceMs = 90_000;

beforeAll(async () => {
  cluster = await run.cluster(3, shortLeases());
  await cluster.work("--cpus", "4", "--memory", "1024", "--disk", "1024");
});

/** Returns the processes that sleep for this number of seconds. The number identifies the program. */
function sleepersOf(marker: string, elsewhere?: Set<number>): readonly OwnProcess[] {
  return processesIn(run.directory, elsewhere).filter(({ commandLine }) => commandLine.join(" ") === `sleep ${marker}`);
}

/**
 * Checks the processes of a program until the returned function is called, which returns all cases of two at the same
 * time.
 */
function watch(marker: string): () => readonly string[] {
  const seen: string[] = [];
  const elsewhere = new Set<number>();
  const timer = setInterval(() => {
    const all = sleepersOf(marker, elsewhere);
    if (all.length > 1) seen.push(all.map(({ pid, directory }) => `${pid} in ${directory}`).join(" and "));
  }, 20);
  return () => {
    clearInterval(timer);
    return seen;
  };
}

/** All words after `--` belong to the program. */
async function json(node: TestNode, args: readonly string[], program: readonly string[]): Promise<Json> {
  return succeeded(await node.cli([...args, "--json", "--", ...program])).json;
}

const statusOf = (kind: "service" | "task", name: string): Promise<Json> =>
  cluster.any.json([kind, "status", name, "--consistent"]);

test("an attempt of a task that exceeds its time limit is repeated on another worker, and the last attempt determines the result", async () => {
  const two = watch("222222");
  const node = cluster.any;
  await json(
    node,
    [
      "task",
      "submit",
      "--name",
      "slow",
      "--node",
      "n2",
      "--attempts",
      "2",
      "--time-limit",
      "500ms",
      "--retry-backoff",
      "100ms",
    ],
    ["sleep", "222222"],
  );
  expectRefusal(await node.cli(["task", "wait", "slow", "--timeout", "90s"]), 1, "DRIVER_FAILED");
  const task = await statusOf("task", "slow");
  expect(task).toMatchObject({
    state: "timed-out",
    attempt: 2,
    exit: { how: "timed-out" },
    failure: expect.stringContaining("longer than 500 ms"),
  });
  expect(task.ownerId).not.toBe(cluster.node("n2").id);
  expect([two(), sleepersOf("222222")]).toEqual([[], []]);
});

test("a task is submitted once for each request id, reports its exit and output, and can be cancelled", async () => {
  const node = cluster.any;
  const id = ["--request-id", "0b8f3c52-7d2e-4a53-9c1e-2f6d3a1b4c5d"];
  const submit = (by: TestNode): Promise<Json> =>
    json(by, ["task", "submit", "--name", "once", ...id], ["sh", "-c", "echo said; exit 0"]);
  const first = await submit(node);
  const [other] = await cluster.followers();
  expect((await submit(other!)).task.uuid).toBe(first.task.uuid);
  await node.json(["task", "wait", "once", "--timeout", "90s"]);
  expect(await statusOf("task", "once")).toMatchObject({
    state: "completed",
    exit: { how: "exited", code: 0 },
    output: "said\n",
  });
  expectRefusal(await node.cli(["task", "cancel", "once"]), 6, "WRONG_STATE");

  await json(node, ["task", "submit", "--name", "long"], ["sleep", "333333"]);
  await eventually(() => sleepersOf("333333").length === 1, patienceMs, "the task runs");
  await node.json(["task", "cancel", "long", "--wait", "--timeout", "90s"]);
  expect([(await statusOf("task", "long")).state, sleepersOf("333333")]).toEqual(["cancelled", []]);
});

test("a service restarts if its program is killed, moves if its worker is killed, and never runs twice", async () => {
  const [owner] = await cluster.followers();
  const two = watch("111111");
  await json(
    owner!,
    ["service", "start", "web", "--node", owner!.name, "--restart-backoff", "100ms", "--wait", "--timeout", "90s"],
    ["sleep", "111111"],
  );
  const before = sleepersOf("111111");
  expect(before).toHaveLength(1);
  process.kill(before[0]!.pid, "SIGKILL");
  await eventually(
    async () =>
      ((await statusOf("service", "web")).attempts ?? 0) > 0 && (await statusOf("service", "web")).state === "running",
    patienceMs,
    "the service runs again",
  );
  expect(sleepersOf("111111").map(({ pid }) => pid)).not.toEqual([before[0]!.pid]);

  await owner!.kill9();
  await eventually(
    async () => {
      const { state, ownerId } = await statusOf("service", "web");
      return state === "running" && ownerId !== owner!.id;
    },
    patienceMs,
    `the service runs without ${owner!.name}`,
  );
  expect(sleepersOf("111111")).toHaveLength(1);
  expect((await cluster.any.json(["vm", "list"])).vms).toEqual([]);
  expect((await cluster.any.json(["service", "list", "--consistent"])).services).toMatchObject([
    { name: "web", state: "running" },
  ]);
  succeeded(await cluster.any.cli(["service", "remove", "web", "--wait", "--timeout", "90s"]));
  expect([two(), sleepersOf("111111")]).toEqual([[], []]);
  await owner!.start();
});
