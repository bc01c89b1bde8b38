/** Which VMs get a long stop timeout, and what the user learns if a guest has to be killed. */

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { DaemonSession } from "../../../src/client/session/daemon-session.ts";
import { startDaemon } from "../../../src/daemon/daemon.ts";
import { createVmWithVolume, type NewVm } from "../../../src/client/disks/volume-sending.ts";
import { Operation } from "../../../src/cli/provider/operation.ts";
import { vmResource } from "../../../src/cli/provider/vm-resource.ts";
import { skipWithout } from "../../optional-programs.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { bootDisk, bootIso } from "../support/boot-disk.ts";

/** One worker with the runner `deaf`, whose guest never shuts down. */
async function oneWorker() {
  const root = mkdtempSync(join(tmpdir(), "blixard-stop-"));
  vi.stubEnv("XDG_CACHE_HOME", join(root, "cache"));
  const dataDir = join(root, "n1");
  mkdirSync(join(dataDir, "runners/deaf/bin"), { recursive: true, mode: 0o700 });
  writeFileSync(join(dataDir, "runners/deaf/bin/microvm-run"), "#!/bin/sh\ntrap '' TERM\nexec sleep 300\n", {
    mode: 0o755,
  });
  const daemon = await startDaemon({ name: "n1", listen: "127.0.0.1:0", dataDir, logLevel: "error" });
  const session = new DaemonSession({ address: daemon.address, timeoutMs: null, notify: () => {} });
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    session.close();
    await daemon.stop();
    await blixard("node", "end-vms", "--data-dir", dataDir, "--force");
    rmSync(root, { recursive: true });
  });
  const cli = async (line: string) => {
    const result = await blixard(...line.split(" "), "--addr", daemon.address);
    expect(result.exit, `${line}: ${result.stderr}`).toBe(0);
    return result;
  };
  await cli("cluster init");
  await cli("worker register --memory 8192 --cpus 32 --disk 4096");
  return { root, dataDir, daemon, session, cli };
}

test("new VMs that boot from a disk or a CD get 3 minutes, and others keep what they have", async (context) => {
  skipWithout(context, "qemu-system-x86_64", "qemu-img");
  const { root, session, cli } = await oneWorker();
  const timeoutOf = async (vm: string) => JSON.parse((await cli(`vm status ${vm} --json`)).stdout).stopTimeoutMs;
  const apply = (vms: object) => {
    writeFileSync(join(root, "vms.yaml"), JSON.stringify({ vms }));
    return cli(`apply ${root}/vms.yaml --yes`);
  };
  writeFileSync(join(root, "base.raw"), bootDisk("login: "));
  writeFileSync(join(root, "setup.iso"), bootIso("setup"));
  await cli(`image import ${root}/base.raw --name base`);
  await cli(`image import ${root}/setup.iso --name setup`);

  await cli("vm create disk --image base --no-start");
  await cli("vm create cd --image setup --no-start");
  await apply({ applied: { image: "base", start: false } });
  const provider = new Operation(() => session, new Promise(() => {}));
  await vmResource.create(provider, { name: "provided", image: "base", start: false });
  writeFileSync(join(root, "100.conf"), `name: imported\nmemory: 128\nscsi0: local:100/base.raw\n`);
  await cli(`vm import ${root}/100.conf --disk scsi0=${root}/base.raw`);
  for (const vm of ["disk", "cd", "applied", "provided", "imported"]) expect(await timeoutOf(vm), vm).toBe(180_000);
  expect((await cli("cluster upgrade")).stderr).not.toContain("--stop-timeout");

  await cli("vm create micro --no-start");
  await cli("vm create chosen --image base --no-start --stop-timeout 20s");
  await session.write((client, request) =>
    client.vm.create({ request, name: "former", driver: "qemu", image: "base" }),
  );
  const byApi = JSON.parse((await cli("vm status former --json")).stdout);
  expect(byApi).toMatchObject({ stopTimeoutMs: 180_000, failover: "never" });
  await cli("vm set former --unset stop-timeout");
  await cli("vm set imported --unset stop-timeout");
  await cli("vm clone imported copy");
  const stopped = { image: "base", start: false };
  await apply({ former: stopped, chosen: stopped });
  const kept = [
    await timeoutOf("micro"),
    await timeoutOf("former"),
    await timeoutOf("copy"),
    await timeoutOf("chosen"),
  ];
  expect(kept).toEqual([undefined, undefined, undefined, 20_000]);
  expect((await cli("cluster upgrade")).stderr).toMatch(/: copy, former, imported\. .*vm set copy --stop-timeout 3m/);
});

test("the command, the status and the events tell of a killed guest, and name the setting", async () => {
  const { dataDir, daemon, cli } = await oneWorker();
  const killed = /did not shut down within 0.5 s, and was killed; `blixard vm set db --stop-timeout/;
  await cli("vm create db --driver runner --image deaf --failover never --stop-timeout 500ms --wait");
  expect((await cli("vm stop db --wait")).stderr).toMatch(killed);
  expect((await cli("vm status db")).stdout).toMatch(killed);
  expect((await cli("events --kind vm")).stdout).toMatch(killed);
  expect((await cli("vm restart db --wait")).stderr).not.toContain("killed");
  expect((await cli("vm restart db --wait")).stderr).toMatch(killed);

  // Without the cluster, the guest has the same time, and not 30 s.
  await daemon.stop();
  const startMs = performance.now();
  expect((await blixard("node", "end-vms", "--data-dir", dataDir)).stderr).toMatch(/killed.*--stop-timeout/);
  expect(performance.now() - startMs).toBeLessThan(25_000);
});

test("a clone and an import over the quota are refused before anything is copied", async (context) => {
  skipWithout(context, "qemu-system-x86_64", "qemu-img");
  const { root, daemon, session, cli } = await oneWorker();
  await cli("project create shop --disk 10");
  await cli("vm create db --disk 8 --project shop --no-start");
  const spec = { name: "copy", driver: "qemu", image: "default", cpus: 1, memoryMib: 128, diskMib: 8, project: "shop" };
  const wanted = { spec, bytes: 8 * 2 ** 20, dataBytes: 0, node: "", start: false } as NewVm;
  let isSent = false;
  const copied = createVmWithVolume(session, wanted, async () => void (isSent = true));
  await expect(copied).rejects.toMatchObject({ code: "NO_CAPACITY", message: expect.stringContaining("shop") });
  expect(isSent).toBe(false);
  // Its conversion would fail, because the file has no boot loader.
  writeFileSync(join(root, "empty.raw"), Buffer.alloc(8 * 2 ** 20));
  writeFileSync(join(root, "100.conf"), "name: imported\nmemory: 128\nscsi0: local:100/empty.raw,size=8M\n");
  const line = `vm import ${root}/100.conf --disk scsi0=${root}/empty.raw --project shop --addr ${daemon.address}`;
  expect((await blixard(...line.split(" "))).stderr).toMatch(/shop[^]*NO_CAPACITY/);
});
