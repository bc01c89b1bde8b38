/** Live drains, a balance and rounds of maintenance with real daemons (rows W12 to W14). No machine reboots here. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, onTestFinished } from "vitest";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { expectRefusal, type Json, programFile, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const waitMs = 120_000;
const wait = ["--timeout", `${waitMs}ms`];
const withoutQemu = missingForQemu() !== null;
let cluster: Cluster;
let [n1, n2, n3] = [] as unknown as [TestNode, TestNode, TestNode];

const file = (name: string): string => join(run.directory, name);
const linesOf = (name: string): readonly string[] =>
  existsSync(file(name)) ? readFileSync(file(name), "utf8").trim().split("\n") : [];
const status = (): Promise<Json> => n1.json(["cluster", "maintain", "--status"]);
const adminOf = async ({ name }: TestNode): Promise<string> => (await n1.json(["worker", "status", name])).admin;
const maintain = (...flags: readonly string[]) => n1.cli(["cluster", "maintain", ...flags, ...wait]);
const bootOf = async (vm: string): Promise<string> =>
  succeeded(await n1.cli(["vm", "exec", vm, ...wait, "--", "cat", "/proc/sys/kernel/random/boot_id"])).stdout;

async function allow(node: TestNode, ...flags: readonly string[]): Promise<void> {
  node.launchOptions = { flags: [...steadyVms.flags!, ...flags] };
  await node.restart();
  await cluster.leader();
}

beforeAll(async () => {
  cluster = await run.cluster(3, { flags: [...steadyVms.flags!, "--maintenance-run"] });
  [n1, n2, n3] = cluster.nodes as [TestNode, TestNode, TestNode];
  await cluster.work("--cpus", "8", "--memory", "400", "--disk", "256");
});

const step = story("VMs leave their workers and return, and a round takes the machines in turn");

step.skipIf(withoutQemu)("a drain moves a guest live and restarts a process; the guest returns", async () => {
  await Promise.all([
    n1.json(["vm", "create", "web", "--node", "n1", "--memory", "96", "--disk", "8", "--wait", ...wait]),
    n1.json(["vm", "create", "plain", "--node", "n1", "--driver", "process", "--memory", "64", "--wait"]),
  ]);
  const boot = await bootOf("web");
  expect((await n2.json(["worker", "drain", "n1", "--dry-run"])).moves).toMatchObject([
    { name: "plain", action: "restart", reason: expect.stringContaining("driver process") },
    { name: "web", action: "live", reason: "" },
  ]);
  expect(await adminOf(n1)).toBe("active");
  await n2.json(["worker", "drain", "n1", "--monitor", ...wait]);
  const back = succeeded(await n2.cli(["worker", "undrain", "n1", "--return", "--monitor", ...wait]));
  expect(back.stderr).toMatch(/not returned to n1: VM plain is run by the driver process/);
  await n1.json(["vm", "wait", "web"]);
  expect([(await cluster.vm("web")).ownerName, await bootOf("web")]).toEqual(["n1", boot]);
  await n1.json(["vm", "delete", "plain", "--wait"]);
});

step.skipIf(withoutQemu)("a balance moves the guest live, and a drain with --restart boots it", async () => {
  const boot = await bootOf("web");
  await n1.json(["vm", "create", "fixed", "--node", "n1", "--driver", "process", "--memory", "128", "--wait"]);
  const [{ to }] = (await n2.json(["cluster", "balance", "--dry-run"])).moves;
  expect((await cluster.vm("web")).ownerName).toBe("n1");
  expect(await n2.json(["cluster", "balance"])).toMatchObject({ moved: 1, moves: [{ name: "web", to }] });
  expect([(await cluster.vm("web")).ownerName, await bootOf("web")]).toEqual([to, boot]);
  await n1.json(["worker", "drain", to, "--restart", "--monitor", ...wait]);
  await n1.json(["vm", "wait", "web", ...wait]);
  expect(await bootOf("web")).not.toBe(boot);
  await n1.json(["worker", "undrain", to]);
  await n1.json(["vm", "delete", "web", "fixed", "--wait"]);
});

step("a round is refused that the settings or a VM do not allow", async () => {
  const touch = ["--run", `echo ran >>${file("refused")}`];
  await allow(n3);
  expectRefusal(await maintain(...touch), 6, "WRONG_STATE", /n3 does not allow --run/);
  expectRefusal(await maintain("--reboot"), 6, "WRONG_STATE", /has no command for a reboot/);
  await allow(n3, "--maintenance-run", "--reboot-command", "true");
  await n1.json(["vm", "create", "job", "--node", "n2", "--driver", "process", "--memory", "64", "--wait"]);
  expectRefusal(await maintain(...touch), 6, "WRONG_STATE", /VM job is run by the driver process.*--if-not-live/);
  expect(await maintain(...touch, "--dry-run")).toMatchObject({
    status: 6,
    stdout: expect.stringMatching(/job +blocked/),
  });
  expect([(await status()).state, linesOf("refused")]).toEqual(["none", []]);
});

step("a command runs once on each machine, also if its daemon dies and the quorum is lost", async () => {
  const leader = await cluster.leader();
  const blocked = `for i in $(seq 600); do [ -e ${file("go")} ] && break; sleep 0.2; done`;
  const command = `echo "$BLIXARD_NODE" >>${file("ran")}; ${blocked}`;
  succeeded(await maintain("--run", command, "--if-not-live", "shutdown", "--detach"));
  const first = cluster.node(await eventually(() => linesOf("ran")[0], waitMs, "the first command runs"));
  expect(first).not.toBe(leader);
  expectRefusal(await maintain("--run", "true", "--if-not-live", "shutdown"), 6, "CONFLICT", /is in progress/);
  expectRefusal(await n1.cli(["worker", "undrain", first.name]), 6, "CONFLICT", /is under maintenance/);
  expect((await n1.cli(["cluster", "health"])).stderr).toMatch(/a round of maintenance is in progress: n. \(1 of 3\)/);
  await Promise.all([first.kill9(), leader.kill9()]);
  writeFileSync(file("go"), "");
  await cluster.revive();
  await eventually(async () => (await status()).state !== "running", waitMs, "the round ends");
  expect([(await status()).state, [...linesOf("ran")].sort()]).toEqual(["done", ["n1", "n2", "n3"]]);
  expect(await cluster.vm("job")).toMatchObject({ ownerName: "n2", generation: 1 });
  expect((await n1.cli(["events", "--by", "@local"])).stdout).toMatch(/maintenance-begun.*BLIXARD_NODE/);
});

step("a command that fails ends the round, and its machine stays drained", async () => {
  const command = `echo x >>${file("failed")}; echo no mirror; exit 3`;
  const failed = await maintain("--run", command, "--only", "n2", "--if-not-live", "restart");
  expectRefusal(failed, 1, "FAILED", /the command on n2 ended with status 3: "no mirror"/);
  expect([linesOf("failed"), await adminOf(n2), await adminOf(n3)]).toEqual([["x"], "drained", "active"]);
  expect((await n1.cli(["cluster", "health"])).stderr).toMatch(/has failed.*n2 stays drained/);
  await n1.json(["vm", "delete", "job", "--wait"]);
  await n1.json(["worker", "undrain", "n2", "--return"]);
});

step("a machine that does not return ends the round, and --stop ends one, too", async () => {
  const late = await maintain("--reboot", "--only", "n3", "--step-timeout", "4s");
  expectRefusal(late, 1, "FAILED", /no progress for 4 s: n3 is not back from its reboot/);
  succeeded(await maintain("--reboot", "--only", "n3", "--detach"));
  expect(await n1.json(["cluster", "maintain", "--stop"])).toMatchObject({ state: "stopped" });
  expectRefusal(await maintain("--stop"), 6, "WRONG_STATE", /no round of maintenance is in progress/);
});

step("a command that loses its daemon, or ends with its machine, says that the round goes on", async () => {
  for (const node of [n2, n3]) await n1.json(["worker", "undrain", node.name]);
  const blocked = `for i in $(seq 600); do [ -e ${file("end")} ] && break; sleep 0.2; done`;
  const words = ["cluster", "maintain", "--run", blocked, "--only", "n2", "--addr", n1.address];
  const command = spawn(process.execPath, [programFile, ...words], { stdio: ["ignore", "ignore", "pipe"] });
  onTestFinished(() => void command.kill("SIGKILL"));
  let said = "";
  command.stderr.setEncoding("utf8").on("data", (text: string) => (said += text));
  await eventually(() => said.includes("n2 (1 of 1), step run"), waitMs, "the command runs");
  expect(said).toMatch(/loses its machine in a reboot, the round goes on; see `blixard cluster maintain --status`/);

  await n1.kill9();
  await eventually(() => said.includes("the round goes on without this command"), waitMs, "it misses its daemon");
  command.kill("SIGTERM");
  expect(await once(command, "close")).toEqual([null, "SIGTERM"]);
  expect(said).toContain("SIGTERM ends this command, but the round goes on");

  writeFileSync(file("end"), "");
  await cluster.revive();
  await eventually(async () => (await status()).state === "done", waitMs, "the round ends");
});
