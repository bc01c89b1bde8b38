/** The present program takes over from the last one of level 4: its data, its VMs, its backups and its checkpoints. */

import { join } from "node:path";
import { expect, test } from "vitest";
import { newestLevel } from "../../src/machine/model/level.ts";
import { formerBuild, level4Commit } from "../upgrade/former-build.ts";
import { patientLeases, shortLeases } from "./cluster.ts";
import { eventually } from "./eventually.ts";
import { traceLines } from "./evidence.ts";
import { isAlive } from "./own-processes.ts";
import { blixard, expectRefusal, succeeded } from "./program.ts";
import { useRun } from "./run.ts";

const run = useRun();
const waitMs = 90_000;
const { directory: former = "", missing } = await formerBuild(level4Commit);

test.skipIf(missing !== undefined)(
  `data, VMs, backups and checkpoints of ${level4Commit} go on${missing === undefined ? "" : `: skipped, ${missing}`}`,
  async () => {
    const cluster = await run.cluster(1, { ...patientLeases, program: former });
    const node = cluster.any;
    const old = async (...args: readonly string[]): Promise<string> => {
      const options = { program: former, directory: run.directory, environment: { BLIXARD_ADDR: node.address } };
      return succeeded(await blixard(args, options)).stdout;
    };
    const dataOf = (vm: string) => old("vm", "exec", vm, "--", "head", "-c", "8", "disk.raw");
    const [backup, archive, checked] = ["backup", "db.vm", "checked"].map((name) => join(run.directory, name));
    await old("worker", "register", "--cpus", "4", "--memory", "1024", "--disk", "1024");
    await old("vm", "create", "db", "--driver", "process", "--disk", "8", "--wait");
    await old("vm", "exec", "db", "--", "sh", "-c", "printf precious | dd of=disk.raw conv=notrunc");
    await old("vm", "stop", "db", "--wait");
    await old("vm", "backup", "db", archive!);
    await old("vm", "start", "db", "--wait");
    await old("kv", "put", "/colour", "blue");
    await old("cluster", "backup", backup!);
    await old("verify", "--checkpoint", checked!, node.traces);
    const { pid } = await cluster.vmWithPid("db");

    // Each program opens what the other one has written, until the level is raised.
    for (const program of [undefined, former, undefined]) {
      await node.stop();
      node.launchOptions = program === undefined ? patientLeases : { ...patientLeases, program };
      await node.start();
      await eventually(async () => (await cluster.vm("db")).pid === pid, waitMs, "the VM is adopted");
    }
    const bind = ["vm", "set", "db", "--failover", "never"];
    expectRefusal(await node.cli(bind), 6, "WRONG_STATE", /level 5/);
    expect(await node.json(["cluster", "upgrade", "--finish"])).toMatchObject({ level: newestLevel });
    await node.json(bind);
    const count = (event: string): number => traceLines(node.traces).filter((line) => line.event === event).length;
    await eventually(() => count("FreeVm") === 1, waitMs, "the process has lost its deadline");

    // Other times need another lease, which ends all that has a deadline.
    const leases = count("AskLease");
    await node.stop();
    node.launchOptions = shortLeases();
    await node.start();
    await eventually(() => count("AskLease") > leases, waitMs, "the worker asks for another lease");
    expect([isAlive(pid), await dataOf("db"), await old("kv", "get", "/colour")]).toEqual([true, "precious", "blue\n"]);
    await node.json(["vm", "restore", archive!, "--name", "copy", "--start", "--wait"]);
    expect(await dataOf("copy")).toBe("precious");
    const { stdout } = succeeded(await run.cli(["verify", "--checkpoint", checked!, node.traces]));
    expect(stdout).toMatch(/^Accepted: .* after checkpoint 1/);

    const restored = await (await run.cluster(0)).make("restored");
    const into = ["--data-dir", restored.dataDir, "--id", restored.name, "--address", restored.address];
    succeeded(await run.cli(["cluster", "restore", backup!, ...into]));
    await restored.start();
    expect(await restored.json(["kv", "get", "/colour", "--consistent"])).toMatchObject({ value: "blue" });
  },
);
