/** Debian with cloud-init in a private network. It has two interfaces, and only one name server knows the VMs. */

import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { patientLeases } from "../system/support/cluster.ts";
import { eventually } from "../system/support/eventually.ts";
import { freeAddress } from "../system/support/free-port.ts";
import { succeeded } from "../system/support/program.ts";
import { useRun } from "../system/support/run.ts";
import { debianImage, ssh } from "./guest.ts";

const run = useRun();

test("a cloud image finds other VMs by name, and keeps its way out", { timeout: 2_400_000 }, async () => {
  const key = join(run.directory, "key");
  execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", key]);
  const cluster = await run.cluster(1, patientLeases);
  await cluster.work();
  const node = cluster.any;
  const command = async (line: string): Promise<string> => succeeded(await node.process(line.split(" "))).stdout;
  const create = async (name: string, flags: string): Promise<void> => {
    await command(`vm create ${name} --network lan --boot-deadline 15m --start-within 20m ${flags}`.trim());
    await eventually(async () => (await cluster.vm(name)).observed === "running", 900_000, `${name} runs`);
  };
  const port = Number((await freeAddress()).split(":")[1]);
  await node.json(["image", "import", debianImage(), "--name", "debian"]);
  await command("network create lan");
  await create("web", `--image debian --memory 512 --publish ${port}:22 --ssh-key ${key}.pub`);
  const inWeb = (line: string): Promise<string> => ssh(key, port, line);
  const isSetUp = (): Promise<boolean> =>
    inWeb("test -e /var/lib/cloud/instance/boot-finished").then(
      () => true,
      () => false,
    );
  await eventually(isSetUp, 900_000, "cloud-init has finished");

  // The name is unknown at first, and no cache may keep that.
  expect(await inWeb("getent hosts db || echo unknown")).toBe("unknown");
  await create("db", "");
  for (const name of ["db", "db.lan.internal"])
    expect(await inWeb(`getent ahostsv4 ${name} | head -1`)).toMatch(/^10\.100\.0\.3 /);
  expect((await inWeb("resolvectl dns")).match(/\d+(\.\d+){3}/g)).toEqual(["10.100.0.1"]);
  expect(await inWeb("ip -4 route show default")).toMatch(/^default via 10\.0\.2\.2 [^\n]*$/);
  expect(await inWeb("ip -4 address show to 10.100.0.2")).toMatch(/ mtu 1380 /);
  expect(await command("vm exec db -- ping -c 1 -W 60 web")).toContain("bytes from 10.100.0.2");
  expect((await cluster.vm("web")).addresses[0]).toBe("10.100.0.2");
});
