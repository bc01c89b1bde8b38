/**
 * Raises the level of a cluster: on request, automatically, and without an offline member. It also tests the messages
 * of older programs.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { newestLevel } from "../../../src/core/state-machine/model/level.ts";
import { formerBuild } from "../../upgrade/former-build.ts";
import { allAt, levels, readyLeader } from "../support/cluster-level.ts";
import { steadyLeader } from "../support/cluster.ts";
import { eventually, within } from "../support/eventually.ts";
import { blixard, expectRefusal, succeeded } from "../support/program.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";
import type { LaunchOptions, TestNode } from "../support/test-node.ts";

const run = useRunWithClusterPerTest();
const former = await formerBuild();

/** The current program. It raises the level this long after the last member was upgraded. */
const newer = (raiseAfter: string): LaunchOptions => ({
  ...steadyLeader,
  environment: { BLIXARD_RAISE_LEVEL_AFTER: raiseAfter },
});

/**
 * On a busy machine, another member may answer too late or wait for an election, which are reasons to refuse. Other
 * refusals fail the test.
 */
async function stopSafely(node: TestNode): Promise<void> {
  const stop = async () => {
    const outcome = await node.cli(["node", "stop", "--safely"]);
    return !(outcome.status === 6 && /does not answer|has no contact with the leader/.test(outcome.stderr)) && outcome;
  };
  succeeded(await eventually(stop, 90_000, `the other members answer ${node.name}`));
}

async function upgrade(nodes: readonly TestNode[], launchOptions: LaunchOptions): Promise<void> {
  for (const node of nodes) {
    if (node.isUp) await stopSafely(node);
    await within(node.ended, 60_000, `${node.name} has stopped`);
    node.launchOptions = launchOptions;
    await node.start();
  }
}

test.skipIf(former.missing !== undefined)(
  "a cluster of 0.6.0 is upgraded, one node goes back, another one joins, and the level is raised on request",
  async () => {
    const program = former.directory ?? "";
    const cluster = await run.cluster(3, { program });
    const [n1, n2, n3] = cluster.nodes as readonly [TestNode, TestNode, TestNode];
    await n1.json(["kv", "put", "/kept", "yes"]);
    await upgrade([n1, n2], newer("1h"));
    const half = await n1.json(["cluster", "upgrade"]);
    expect(half).toMatchObject({ level: 9, complete: false, missing: ["n3"] });
    expect(half.members.map(({ most }: { most: number }) => most)).toEqual([newestLevel, newestLevel, 9]);
    // A node that has just started may still count as offline, which is a reason to refuse, too.
    const finish = async () => {
      const outcome = await n1.cli(["cluster", "upgrade", "--finish"]);
      return !outcome.stderr.includes("is offline") && outcome;
    };
    const refused = await eventually(finish, 60_000, "all members are online");
    expect(refused.stderr).toMatch(/supports level 9 only/);
    expect(refused.status).toBe(6);
    // Until the level is raised, every node can return to the former program.
    await upgrade([n2], { program });
    await n2.json(["kv", "put", "/both", "ways"]);
    await cluster.converged();
    const n4 = await cluster.make("n4");
    n4.launchOptions = { program };
    await n4.start();
    await n4.json(["cluster", "join", n1.address, "--token", (await n1.json(["cluster", "token", "n4"])).token]);
    await upgrade([n2, n3, n4], newer("1h"));
    expect(await levels(cluster)).toEqual([9, 9, 9, 9]);

    succeeded(await n3.cli(["cluster", "upgrade", "--finish"]));
    await allAt(cluster, newestLevel);
    await cluster.converged();
    expect((await n2.json(["kv", "get", "/kept", "--consistent"])).value).toBe("yes");
    // 0.6.0 refuses the data by itself and does not damage it.
    await n1.stop();
    n1.launchOptions = { program };
    n1.launch();
    expect((await within(n1.ended, 60_000, "the former program refuses the data")).status).toBe(6);
    expect(n1.log).toMatch(/has format \d+; this program knows 3 to 11/);
    n1.launchOptions = newer("1h");
    await n1.start();
    await cluster.converged();
    expectRefusal(await run.cli(["node", "unfence", "--data-dir", n1.dataDir]), 6, "DATA_DIR_LOCKED");
  },
);

test.skipIf(former.missing !== undefined)(
  "without an offline member; with the old program it is refused in full words, with the new one it catches up",
  async () => {
    const cluster = await run.cluster(3, { program: former.directory ?? "" });
    const [n1, n2, n3] = cluster.nodes as readonly [TestNode, TestNode, TestNode];
    await upgrade([n1, n2], newer("1s"));
    await n3.stop();
    const refused = await n1.cli(["cluster", "upgrade", "--finish"]);
    expect(refused.stderr).toMatch(/n3 is offline; .*--finish --without n3/);
    succeeded(await n1.cli(["cluster", "upgrade", "--finish", "--without", "n3"]));
    await allAt(cluster, newestLevel);

    n3.launchOptions = { program: former.directory ?? "" };
    await n3.start();
    await eventually(
      async () =>
        /the cluster is at level \d+ since \d+ \w+; this node knows 9\. Install blixard \S+ or newer; its data directory can stay\./.test(
          n3.log,
        ),
      60_000,
      "n3 says why it is refused",
    );
    const token = (await n1.json(["cluster", "token", "n4"])).token;
    const n4 = await cluster.make("n4");
    n4.launchOptions = { program: former.directory ?? "" };
    await n4.start();
    expectRefusal(await n4.cli(["cluster", "join", n1.address, "--token", token]), 6, "CONFLICT", /this node knows 9/);
    await upgrade([n3], newer("1s"));
    await cluster.converged(90_000, [n1, n2, n3]);
    // The failed join has not used up the token.
    await n4.stop();
    n4.launchOptions = newer("1s");
    await n4.start();
    await n4.json(["cluster", "join", n1.address, "--token", token]);
    await cluster.converged();
  },
);

test.skipIf(former.missing !== undefined)(
  "the leader raises the level by itself when the last member was upgraded, unless it is held; its death does not matter",
  async () => {
    const cluster = await run.cluster(3, { program: former.directory ?? "" });
    await upgrade(cluster.nodes, newer("1h"));
    succeeded(await cluster.any.cli(["cluster", "upgrade", "--hold"]));
    await (await cluster.leader()).kill9();
    await cluster.leader();
    const off = cluster.nodes.find(({ isUp }) => !isUp)!;
    await off.start();
    // A daemon counts from its first start with this program, so only the hold prevents a raise from here on.
    await upgrade(cluster.nodes, newer("2s"));
    const { term } = await (await readyLeader(cluster)).groupStatus();

    // A cluster without a hold is upgraded later. When it has raised its level, the first one would have done so, too.
    const other = await run.cluster(3, { program: former.directory ?? "" });
    await upgrade(other.nodes, newer("2s"));
    await allAt(other, newestLevel);
    await other.converged();

    expect(await levels(cluster)).toEqual([9, 9, 9]);
    expect((await cluster.any.groupStatus()).term).toBe(term);
    succeeded(await cluster.any.cli(["cluster", "upgrade", "--finish"]));
    await allAt(cluster, newestLevel);
  },
);

test(`a new cluster starts at the newest level, and 0.6.0 refuses its backup${former.missing === undefined ? "" : `: skipped, ${former.missing}`}`, async ({
  skip,
}) => {
  const cluster = await run.cluster(2, steadyLeader);
  expect(await levels(cluster)).toEqual([newestLevel, newestLevel]);
  await cluster.converged();
  const backup = join(run.directory, "backup");
  const commands = ["health", "status", "upgrade", `backup ${backup}`];
  for (const command of commands)
    expect(await cluster.any.json(["cluster", ...command.split(" ")]), command).toMatchObject({ level: newestLevel });
  skip(former.missing !== undefined, former.missing);
  const restored = join(run.directory, "restored");
  const refused = await blixard(
    ["cluster", "restore", backup, "--data-dir", restored, "--id", "n9", "--address", "127.0.0.1:1"],
    { program: former.directory ?? "" },
  );
  expectRefusal(refused, 6, "CONFLICT", /at level 10; this program supports 9/);
  expect(existsSync(restored)).toBe(false);
});
