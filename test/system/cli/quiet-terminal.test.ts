/** What people read: names instead of ids, advice, and no remark about a current answer. */

import { beforeAll, expect, test } from "vitest";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
let cluster: Cluster;

const cli = (line: string) => cluster.node("n1").cli(line.split(" "));

beforeAll(async () => {
  cluster = await run.cluster(2, steadyLeader);
});

test("a first VM is refused with the command that helps, and nodes have names in all that follows", async () => {
  const n1 = cluster.node("n1");
  const n2 = cluster.node("n2");
  const advice = /no worker is registered[^]*where {2}node n\d,[^]*next {3}Run `blixard worker register`/;
  expectRefusal(await cli("vm create web --driver process"), 6, "NO_CAPACITY", advice);
  expect((await cli("vm plan web --driver process")).stderr).toContain("`blixard worker register`");
  const { error } = (await cli("vm create web --driver process --json")).json;
  expect(error).toMatchObject({ node: expect.toBeOneOf([n1.id, n2.id]), next: null });

  expect(succeeded(await cli("worker register --cpus 1")).stdout).toContain(": 1 CPU, ");
  await n2.json(["worker", "register", "--cpus", "8"]);
  expect(succeeded(await cli("volume list")).stderr).toContain("no VM has a disk");
  await n1.json(["project", "create", "shop", "--cpus", "1"]);
  expect(succeeded(await cli("events --kind project")).stdout).toContain("at most 1 CPU ");
  expectRefusal(await cli("vm create web --image debian"), 3, "NOT_FOUND", /no image debian[^]*`blixard image import`/);
  succeeded(await cli("vm create web --driver process --cpus 2 --wait"));
  succeeded(await cli("service start api --wait -- sleep 600"));
  succeeded(await cli("task submit --name job --wait -- true"));
  const lines = [
    "vm list",
    "vm status web",
    "vm inspect web",
    "vm plan other --driver process",
    "service status api",
    "task status job",
    "worker list",
    "node list",
    "cluster status",
    "cluster members",
    "cluster health",
    "reservation list",
    "volume list",
    "image list",
    "events",
    "cluster prefer n1",
    "cluster transfer n1",
    "vm status none",
    "kv get /none",
    "vm create big --driver process --cpus 255",
    "vm migrate web --to n1",
    "worker remove n2",
  ];
  for (const line of lines) {
    const { stdout, stderr, status } = await cli(line);
    expect(status, `${line}: ${stderr}`).not.toBe(2);
    for (const { id } of [n1, n2]) expect(stdout + stderr, line).not.toContain(id);
  }

  succeeded(await cli(`kv put /id ${n1.id}`));
  expect(succeeded(await cli("kv get /id")).stdout).toBe(`${n1.id}\n`);
});

test("a list has a warning only while its node lacks a leader", async () => {
  const warning = async (): Promise<string> => succeeded(await cli("user list")).stderr;
  await eventually(async () => !(await warning()).includes("stale"), 60_000, "a current answer has no warning");
  await cluster.node("n2").kill9();
  const stale = /^warning: stale answer, .* old: node n1 has no leader/;
  await eventually(async () => stale.test(await warning()), 60_000, "an old answer has a warning");
});
