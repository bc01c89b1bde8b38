/** A backup does not keep a guest on a machine that shuts down (row W15). */

import { join } from "node:path";
import { expect, test } from "vitest";
import { steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { underStoppingSystemd } from "../support/stopping-systemd.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const reason = missingForQemu();

test.skipIf(reason !== null)(
  `the backup is aborted and says why, and the guest moves live${reason === null ? "" : `: skipped, ${reason}`}`,
  async () => {
    const cluster = await run.cluster(3, steadyVms);
    const [owner, other] = (await cluster.followers()) as [TestNode, TestNode];
    owner.launchOptions = { ...steadyVms, environment: underStoppingSystemd(run.directory) };
    await owner.restart();
    await cluster.work();
    const create = ["vm", "create", "db", "--driver", "qemu", "--memory", "96", "--disk", "2", "--node", owner.name];
    await other.json([...create, "--wait", "--timeout", "3m"]);
    const exec = ["vm", "exec", "db", "--timeout", "3m", "--", "cat", "/proc/sys/kernel/random/boot_id"];
    const bootId = async (): Promise<string> => succeeded(await other.cli(exec)).stdout;
    const boot = await bootId();

    let stopped: Promise<unknown> | undefined;
    const held = other.ask(async (client) => {
      for await (const _ of client.vm.holdDisk({ name: "db" })) stopped ??= owner.stop();
    });
    await expect(held).rejects.toThrow(/the machine of VM db shuts down/);
    expect(await stopped).toBe(0);

    const hasArrived = async (): Promise<boolean> => {
      const { ownerId, observed, movingTo } = await cluster.vm("db", other);
      return ownerId !== owner.id && observed === "running" && movingTo === "";
    };
    await eventually(hasArrived, 90_000, "db runs on another worker");
    expect(await bootId()).toBe(boot);
    await other.json(["vm", "backup", "db", join(run.directory, "db.vm")]);
  },
);
