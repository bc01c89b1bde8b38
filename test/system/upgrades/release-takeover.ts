/** The present program takes over from a former release: its data, VMs, copies, backups and commands. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { newestLevel } from "../../../src/core/state-machine/model/level.ts";
import type { FormerBuild } from "../../upgrade/former-build.ts";
import { readyLeader } from "../support/cluster-level.ts";
import { steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { blixard, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

export function testTakeover(release: string, { directory: former = "", missing }: FormerBuild): void {
  const run = useRun();

  // The run verifies the traces of both programs.
  test(`data, VMs, backups and commands of ${release} go on`, async ({ skip }) => {
    skip(missing !== undefined, missing);
    const cluster = await run.cluster(3, { ...steadyVms, program: former });
    const [n1, n2, n3] = cluster.nodes as [TestNode, TestNode, TestNode];
    const old = async (line: string): Promise<string> => {
      const options = { program: former, directory: run.directory, environment: { BLIXARD_ADDR: n1.address } };
      return succeeded(await blixard([...line.split(" "), "--timeout", "2m"], options)).stdout;
    };
    const diskOf = ({ dataDir }: TestNode, uuid: string): string => join(dataDir, "vms", uuid, "disk.raw");
    await cluster.work();
    const { uuid } = JSON.parse(await old("vm create db --driver process --disk 1 --node n1 --wait --json")).vm;
    writeFileSync(diskOf(n1, uuid), "precious", { flag: "r+" });
    await old("vm stop db --wait");
    await old("vm backup db db.vmbackup");
    await old("vm migrate db --to n2 --wait");
    await old("vm start db --wait");
    const { pid } = await cluster.vmWithPid("db");
    const upgrade = async (node: TestNode): Promise<void> => {
      node.launchOptions = steadyVms;
      await node.restart();
    };

    // An upgraded member asks its guard with what a former leader reports.
    await upgrade(n3);
    await eventually(() => old("cluster transfer n1"), 90_000, "n1 leads");
    await n3.json(["cluster", "voters", "2"]);
    const learner = await eventually(
      async () => (await n3.groupStatus()).members.find(({ role }) => role !== "voter"),
      90_000,
      "one member is a learner",
    );
    await n3.json(["cluster", "promote", learner.name, "--timeout", "2m"]);

    for (const node of [n2, n1]) await upgrade(node);
    expect(await (await readyLeader(cluster)).json(["cluster", "upgrade", "--finish"])).toMatchObject({
      level: newestLevel,
    });
    await n2.restart();
    expect((await cluster.vmWithPid("db")).pid).toBe(pid);
    await old("vm migrate db --to n1 --wait");
    const restored = JSON.parse(await old("vm restore db.vmbackup --name earlier --node n3 --json")).vm;
    const contents = [diskOf(n1, uuid), diskOf(n3, restored.uuid)].map((file) =>
      readFileSync(file, "latin1").slice(0, 8),
    );
    expect(contents).toEqual(["precious", "precious"]);
    await cluster.converged();
  });
}
