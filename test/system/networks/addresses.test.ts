/** Addresses from networks (row W11), with real daemons. No guest runs: `networks.test.ts` has the packets. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect } from "vitest";
import { Esp } from "../../../src/drivers/network/esp.ts";
import { overlayObstacle } from "../../../src/drivers/network/overlay-support.ts";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { newId } from "../support/every-call.ts";
import { expectRefusal, type Json, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const reason = missingForQemu() ?? (await overlayObstacle());
if (reason !== null) process.stdout.write(`addresses are not tested with daemons: ${reason}\n`);

let cluster: Cluster;
let node: TestNode;
const sizes = ["--cpus", "8", "--memory", "1024", "--disk", "64"];
const cli = (line: string) => node.cli(line.split(" "));
const json = (line: string) => node.json(line.split(" "));

async function addresses(at = node): Promise<Readonly<Record<string, string>>> {
  const { vms } = await at.json(["vm", "list", "--consistent"]);
  return Object.fromEntries(vms.map(({ name, addresses }: Json) => [name, addresses.join()]));
}

describe.skipIf(reason !== null)("addresses", () => {
  beforeAll(async () => {
    cluster = await run.cluster(3, steadyLeader);
    for (const one of cluster.nodes) await one.json(["worker", "register", ...sizes]);
    node = cluster.nodes[0]!;
  });

  const step = story("VMs get addresses, and keep them");

  step("commands say what a VM has got, and which workers cannot take part", async () => {
    const created = succeeded(await cli("network create lan"));
    expect(created.stdout).toBe("network lan created: 10.100.0.0/16\n");
    expect(created.stderr).toMatch(/n2 cannot take part in networks: .*machine/);
    const { stderr } = succeeded(await cli("vm create db --network lan --disk 1 --no-start"));
    expect(stderr).toContain("its address in network lan is 10.100.0.2");
    expect(succeeded(await cli("vm list")).stdout).toMatch(/ADDRESSES.*\ndb .* 10\.100\.0\.2\b/);
    expect(succeeded(await cli("vm status db")).stdout).toMatch(/network +lan,address=10\.100\.0\.2 user\n/);
    expect(succeeded(await cli("network list")).stdout).toMatch(/lan +10\.100\.0\.0\/16 +private +1 of 32766/);
    expect(succeeded(await cli("events --kind network")).stdout).toMatch(/lan.*range 10\.100\.0\.0\/16/);
    expectRefusal(await cli("vm create web --network lan --node n2"), 6, "NO_CAPACITY", /n2: it cannot take part/);
    expectRefusal(await cli("vm create web --network lan,address=10.100.0.2"), 6, "ALREADY_EXISTS", /VM db has it/);
    expectRefusal(await cli("network delete lan"), 6, "WRONG_STATE", /in use by 1 VM \(db\)/);
    const pool = "--bridge absent0 --range 10.0.0.0/24 --pool 10.0.0.100-10.0.0.199 --gateway 10.0.0.1 --dns 10.0.0.2";
    expect(await json(`network create office ${pool}`)).toMatchObject({
      bridge: "absent0",
      pool: { first: "10.0.0.100", last: "10.0.0.199" },
      addresses: 100,
      gateway: "10.0.0.1",
      dns: ["10.0.0.2"],
      absentWorkers: expect.arrayContaining([{ name: "n1", reason: "has no bridge absent0" }]),
    });
  });

  step("an encrypted network is refused exactly if the kernel lacks ESP", async () => {
    const outcome = await cli("network create safe --encrypted");
    if ((await new Esp().obstacle("127.0.0.1")) === null) expect(succeeded(outcome).stdout).toContain("safe created");
    else expectRefusal(outcome, 6, "WRONG_STATE", /on worker n1, its kernel has no ESP/);
  });

  step("`apply`, `vm set` and archives keep an address, and a clone gets another one", async () => {
    const file = join(run.directory, "cluster.yaml");
    const exported = succeeded(await cli("export")).stdout;
    expect(exported).toContain("lan,address=10.100.0.2");
    for (const text of [exported, "vms:\n  db:\n    network: lan\n"]) {
      writeFileSync(file, text);
      expect((await json(`apply ${file}`)).changes).toMatchObject([{ name: "db", action: "none" }]);
    }
    expect(await json("vm set db --network lan")).toMatchObject({ changed: false });
    await json("vm start db --wait --timeout 5m");
    await json("vm stop db --force --wait");
    const archive = join(run.directory, "db.vmbackup");
    await json(`vm backup db ${archive}`);
    await json("vm clone db twin");
    expectRefusal(
      await cli(`vm restore ${archive} --name second --node n1 --address`),
      6,
      "ALREADY_EXISTS",
      /--no-address/,
    );
    expect((await json(`vm restore ${archive} --name second`)).leftOut).toMatchObject([{ setting: "network" }]);
    await json("vm delete db --wait");
    await json(`vm restore ${archive}`);
    expect(await addresses()).toEqual({ db: "10.100.0.2", twin: "10.100.0.3", second: "10.100.0.4" });
  });

  step("100 simultaneous creates get 100 different addresses, which `cluster restore` keeps", async () => {
    await Promise.all(
      cluster.nodes.map((one, index) =>
        one.ask(({ vm }) => {
          const names = Array.from({ length: index === 0 ? 34 : 33 }, (_, at) => `vm-${index}-${at}`);
          const settings = { driver: "qemu", nics: [{ network: "lan" }] };
          return Promise.all(names.map((name) => vm.create({ ...newId(), name, ...settings }, { timeoutMs: 60_000 })));
        }),
      ),
    );
    const before = await addresses();
    const expected = Array.from({ length: 103 }, (_, at) => `10.100.0.${at + 2}`);
    expect(Object.values(before).sort()).toEqual(expected.sort());

    const backup = join(run.directory, "cluster.backup");
    await json(`cluster backup ${backup}`);
    await cluster.verifyTraces();
    const restored = await run.cluster(0);
    node = await restored.make("r1");
    const target = ["--data-dir", node.dataDir, "--id", "r1", "--address", node.address];
    succeeded(await run.cli(["cluster", "restore", backup, ...target]));
    await node.start();
    expect(await addresses()).toEqual(before);
    await restored.work(...sizes);
    await json("vm create next --network lan --no-start");
    expect((await addresses())["next"]).toBe("10.100.0.105");
    await restored.verifyTraces();
  });
});
