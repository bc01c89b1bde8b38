/** A restarted daemon answers requests before it has adopted its VMs. It must not take them for stopped (row P5). */

import { execFileSync } from "node:child_process";
import { constants, openSync, closeSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { beforeAll, expect, test } from "vitest";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { expectRefusal, type Outcome, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
let cluster: Cluster;
let owner: TestNode;
let other: TestNode;
const reason = missingForQemu();
const patient = ["--timeout", "3m"];
/** How long the adoption is held up. A daemon that does not wait for it has answered by then. */
const heldMs = 3_000;

beforeAll(async () => {
  cluster = await run.cluster(3, steadyVms);
  await cluster.work();
  [owner, other] = (await cluster.followers()) as [TestNode, TestNode];
});

/** Restarts the owner, and runs the commands while it reads the identity of the VM from a pipe. */
async function duringAdoption(uuid: string, ...commands: readonly string[][]): Promise<Outcome[]> {
  const file = join(owner.dataDir, "vms", uuid, "identity.json");
  await owner.kill9();
  renameSync(file, `${file}.kept`);
  execFileSync("mkfifo", [file]);
  await owner.start();
  const pipe = await eventually(
    () => openSync(file, constants.O_WRONLY | constants.O_NONBLOCK),
    90_000,
    "the daemon reads the identity",
  );
  renameSync(`${file}.kept`, file);
  await cluster.leader();
  const outcomes = Promise.all(commands.map((command) => owner.cli(command)));
  await Promise.race([outcomes, delay(heldMs)]);
  writeFileSync(pipe, readFileSync(file));
  closeSync(pipe);
  return outcomes;
}

test("a command runs in the VM, and its disk is not copied as that of a stopped one", async () => {
  const create = ["vm", "create", "plain", "--driver", "process", "--disk", "2", "--node", owner.name];
  const { uuid } = (await owner.json([...create, "--wait"])).vm;

  const [exec, snapshot] = await duringAdoption(
    uuid,
    ["vm", "exec", "plain", ...patient, "--", "echo", "here"],
    ["snapshot", "create", "plain", "early"],
  );

  expect.soft(exec).toMatchObject({ status: 0, stdout: "here\n" });
  expectRefusal(snapshot!, 6, "WRONG_STATE", /VM plain runs/);
});

test.skipIf(reason !== null)(
  `a guest gets a larger disk, and moves live${reason === null ? "" : `: skipped, ${reason}`}`,
  async () => {
    const create = ["vm", "create", "guest", "--driver", "qemu", "--memory", "96", "--disk", "2", "--node", owner.name];
    const { uuid } = (await owner.json([...create, "--wait", ...patient])).vm;
    const inGuest = async (...command: string[]): Promise<string> =>
      succeeded(await other.cli(["vm", "exec", "guest", ...patient, "--", ...command])).stdout.trim();
    const boot = await inGuest("cat", "/proc/sys/kernel/random/boot_id");

    const [resize] = await duringAdoption(uuid, ["vm", "resize", "guest", "--disk", "4", ...patient]);
    succeeded(resize!);
    const hasGrown = async (): Promise<boolean> => (await inGuest("cat", "/sys/block/vda/size")) === "8192";
    await eventually(hasGrown, 90_000, "the guest sees the larger disk");

    const migrate = ["vm", "migrate", "guest", "--live", "--to", other.name, "--wait", ...patient];
    const [moved] = await duringAdoption(uuid, migrate);
    succeeded(moved!);
    expect(await inGuest("cat", "/proc/sys/kernel/random/boot_id")).toBe(boot);
  },
);
