/**
 * The driver of QEMU with confinement: its users, its fallbacks, and what a QEMU that is hostile could try (row Y8).
 */

import { once } from "node:events";
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";

import type { VmSpec } from "../../../src/core/state-machine/model/records.ts";
import { withNvramBehind } from "../../../src/core/state-machine/model/disks/volume-layout.ts";
import { sinceBootMs } from "../../../src/drivers/boot-clock.ts";
import { launched } from "../../../src/drivers/confinement/confined-command.ts";
import { fileGroup, newUser } from "../../../src/drivers/confinement/confined-user.ts";
import type { Agent } from "../../../src/drivers/guests/guest-agent.ts";
import type { VmControl } from "../../../src/drivers/mechanism.ts";
import { nicDescriptors } from "../../../src/drivers/qemu/qemu-arguments.ts";
import { VmCounters } from "../../../src/drivers/guests/vm-counters.ts";
import { confineDirectory, readOwn, shareFile } from "../../../src/drivers/confinement/confined-directory.ts";
import { machineObstacle } from "../../../src/drivers/confinement/confinement-support.ts";
import type { VmDriver, VmHandle } from "../../../src/drivers/driver.ts";
import { endReason } from "../../../src/drivers/end-reason.ts";
import { NbdProcess } from "../../../src/drivers/qemu/links/nbd-process.ts";
import { imagePath } from "../../../src/drivers/qemu/qemu-confinement.ts";
import { qemuDriver, type QemuDriverOptions } from "../../../src/drivers/qemu/qemu-driver.ts";
import { connectIn, readUnconfined } from "../../../src/drivers/run-directory.ts";
import { commandLine, parentOf, processState } from "../../../src/drivers/vm-process.ts";
import { readWatchdog } from "../../../src/drivers/supervision/watchdog.ts";
import { adopt, bootMs, Fixture, forced, killAll, start, type TestVm, until } from "../../conformance/vm/fixture.ts";
import { missingProgram } from "../../optional-programs.ts";
import { asQemu, expectConfined, lowPorts, userOf } from "../support/confined-process.ts";
import { isAlive, processesIn, removeWithProcesses } from "../support/own-processes.ts";
import { hasAcl, setDefaultAcl } from "../support/posix-acl.ts";
import { programDirectory } from "../support/program-directory.ts";

const reason = missingProgram("qemu-system-x86_64", "qemu-nbd", "swtpm") ?? (await machineObstacle());
if (reason !== null) process.stdout.write(`no QEMU is confined: ${reason}\n`);

describe.skipIf(reason !== null)("a confined QEMU", () => {
  let root: string;
  let fixture: Fixture;
  let scripts = 0;

  const driver = (options: Partial<QemuDriverOptions> = {}): VmDriver =>
    qemuDriver({ cacheDirectory: join(root, "images"), confines: true, ...options });
  /** Its disk is empty, so the guest costs little. */
  const newVm = (change: Partial<VmSpec> = {}): TestVm =>
    fixture.vm({ memoryMib: 32, diskMib: 1, boot: { firmware: "bios", machine: "pc-q35-7.2" }, ...change });

  async function running(vm: TestVm, leaseUntilMs?: number): Promise<VmHandle> {
    const handle = await driver().start({ spec: vm.spec, uuid: vm.uuid, generation: 1, dir: vm.dir, leaseUntilMs });
    await handle.pause(bootMs);
    return handle;
  }

  /** Returns the path of a script that stands in for QEMU. */
  function standIn(script: string, mode = 0o755): string {
    const path = join(programDirectory(root), `qemu-${++scripts}`);
    writeFileSync(path, `#!/bin/sh\n${script}\n`, { mode });
    return path;
  }

  beforeAll(() => {
    root = mkdtempSync(join(tmpdir(), "blixard-confined-"));
    fixture = new Fixture("qemu");
  });

  afterAll(async () => {
    await fixture.end();
    await removeWithProcesses(root);
  });

  test("shares its user only with its TPM, whose state reaches the disk, and gets another user at each start", async () => {
    const plain = newVm({ tpm: true });
    const vm = { ...plain, spec: withNvramBehind(plain.spec) };
    const first = await running(vm);
    const user = expectConfined(first.identity.pid);
    const tpms = processesIn(vm.dir.path).filter((it) => it.commandLine[0]?.endsWith("swtpm"));
    expect(tpms.map(({ pid }) => expectConfined(pid))).toEqual([user]);
    const state = join(vm.dir.path, "tpm/own/tpm2-00.permall");
    const isStored = () =>
      existsSync(state) && readFileSync(join(vm.dir.path, "disk.raw")).includes(readFileSync(state));
    await first.resume(bootMs);
    await until(isStored, bootMs, "the state of the TPM is in the volume");
    await first.stop(forced);
    expect([statSync(vm.dir.path).mode & 0o777, existsSync(join(vm.dir.path, "own"))]).toEqual([0o700, false]);
    const second = await running(vm);
    expect(expectConfined(second.identity.pid)).not.toBe(user);
    await second.stop(forced);
  });

  test.for([5, 0])(
    "starts below a default ACL that gives the group the rights %i, and so does qemu-nbd",
    async (rights) => {
      const above = mkdtempSync(join(root, "acl-"));
      setDefaultAcl(above, rights);
      const plain = newVm({ tpm: true });
      const vm = { ...plain, spec: withNvramBehind(plain.spec), dir: { path: join(above, plain.uuid) } };
      const handle = await running(vm);
      expectConfined(handle.identity.pid);
      expect(asQemu(handle.identity.pid, "test -w disk.raw && test -w console.log").status).toBe(0);
      expect([hasAcl(join(vm.dir.path, "disk.raw"), "access"), hasAcl(above, "default")]).toEqual([false, true]);
      await handle.stop(forced);

      // The files of a pool, the images, and a disk to which a former release has given only the mode.
      const pool = join(above, "pool");
      mkdirSync(pool);
      const iso = join(pool, "cd.iso");
      const copy = join(pool, "disk.raw");
      for (const path of [iso, copy]) writeFileSync(path, Buffer.alloc(4096), { mode: 0o600 });
      chownSync(copy, -1, fileGroup);
      chmodSync(copy, 0o660);
      await confineDirectory(vm.dir, newUser());
      await imagePath(vm.dir, pool, iso);
      expect([pool, iso].filter((path) => hasAcl(path, "access"))).toEqual([]);
      const server = new NbdProcess(join(above, "copy-server"));
      const order = { link: "link", bytes: 4096, host: "127.0.0.1", ports: { first: 7200, last: 7299 } };
      await server.start({ ...order, confines: true }, copy);
      expectConfined((await server.pid())!);
      await server.end();
      // The marks of a resting disk depend on its ctime.
      const { ctimeNs } = statSync(copy, { bigint: true });
      await shareFile(copy, "write");
      expect(statSync(copy, { bigint: true }).ctimeNs).toBe(ctimeNs);
    },
  );

  test("may listen on a low port only if it publishes one", async () => {
    const handle = await running(
      newVm({ publish: [{ protocol: "tcp", address: "127.0.0.78", port: 978, guestPort: 80 }] }),
    );
    expectConfined(handle.identity.pid, lowPorts);
    await handle.stop(forced);
  });

  test("inherits the tap of a private network, whose traffic is counted", async () => {
    // The tap is made in a network namespace of its own, and ends with QEMU.
    const vm = newVm();
    mkdirSync(vm.dir.path, { recursive: true });
    const { tap } = nicDescriptors(0);
    const netdev = `tap,id=n0,fd=${tap}`;
    const qemu = ["qemu-system-x86_64", "-M", "none", "-nodefaults", "-display", "none", "-netdev", netdev];
    const command = launched({ user: newUser() }, [{ kind: "tap", descriptor: tap, name: "blntest" }], qemu);
    const { pid = 0 } = fixture.child("env", ["-C", vm.dir.path, "unshare", "--net", ...command]);
    await until(() => commandLine(pid)[0] === qemu[0], bootMs, "QEMU runs");
    const identity = { name: "web", uuid: vm.uuid, pid, startTime: processState(pid)!.startTime, generation: 1 };
    const counters = new VmCounters(identity, { diskCounts: async () => [] } as unknown as VmControl, {} as Agent);
    expect((await counters.read([]))?.taps).toEqual(["blntest"]);
  });

  test("uses its disk in a pool, and reaches no other one there", async () => {
    const pool = programDirectory(root, "pool");
    const bounded = <T>(_pool: string, work: () => Promise<T>): Promise<T> => work();
    const pools = { wanted: () => pool, require: () => undefined, confirm: async () => undefined, bounded };
    const inPool = (vm: TestVm): TestVm => ({ ...vm, dir: { ...vm.dir, pools } });
    const one = inPool(newVm());
    const other = inPool(newVm());
    const handles = [await running(one), await running(other)] as const;
    const { pid } = handles[0].identity;
    expectConfined(pid);
    expect(asQemu(pid, `head -c 1 ${pool}/${one.uuid}/disk.raw`).status).toBe(0);
    for (const script of [`head -c 1 ${pool}/${other.uuid}/disk.raw`, "touch pool/new"])
      expect(asQemu(pid, script).stderr).toContain("Permission denied");
    for (const handle of handles) await handle.stop(forced);
  });

  test.for(["its lease ends", "its guard is killed"])("ends without daemon and watchdog when %s", async (event) => {
    const vm = newVm();
    const handle = await running(vm, sinceBootMs() + (event === "its lease ends" ? 5_000 : 600_000));
    const { pid } = handle.identity;
    expectConfined(pid);
    handle.close();
    const guards = processesIn(vm.dir.path).filter((it) => it.commandLine[1]?.endsWith("guard.pl"));
    killAll([(await readWatchdog(vm.dir))!.pid]);
    if (event === "its guard is killed") {
      // No part of the guard gets the time to end the VM, so the kernel must do it.
      for (const guard of guards) process.kill(guard.pid, "SIGSTOP");
      killAll([parentOf(pid), ...guards.map((guard) => guard.pid)]);
    }
    await until(() => !isAlive(pid), bootMs, "the VM has ended");
  });

  test("cannot lead the daemon to the socket or the file of another VM", async () => {
    const one = newVm();
    const other = newVm();
    const handles = [await running(one), await running(other)] as const;
    const links = `ln -sf ../../${other.uuid}/own/vnc.sock own/vnc.sock; ln -s ../../${other.uuid}/disk.raw own/link`;
    expect(asQemu(handles[0].identity.pid, `${links}; mkfifo own/pipe; truncate -s 1T own/huge`).status).toBe(0);
    await expect(once(connectIn(one.dir, "vnc.sock"), "connect")).rejects.toThrow("is not a socket of this VM");
    for (const name of ["link", "pipe", "huge"]) await expect(readOwn(one.dir, name, 2 ** 21)).rejects.toThrow();
    for (const handle of handles) await handle.stop(forced);
    expect(existsSync(join(other.dir.path, "disk.raw"))).toBe(true);
  });

  test("is adopted with another command line, and leaves no process and no file", async () => {
    const qemu = standIn(`[ "$1" = -name ] || exit 1
      mkdir -p own/deep/er; setsid env -i sleep 600 & echo $! >own/child
      exec env -i -C / sleep 600`);
    const vm = newVm();
    const first = await start(driver({ qemu }), vm);
    const { pid } = first.identity;
    await until(() => commandLine(pid)[0] === "sleep", bootMs, "the process has changed its command line");
    const child = Number(readFileSync(join(vm.dir.path, "own/child"), "utf8"));
    first.close();
    const adopted = await adopt(driver({ qemu }), vm);
    expect(adopted.identity.pid).toBe(pid);
    await adopted.stop(forced);
    await until(() => !isAlive(child), bootMs, "its child has ended");
    expect(existsSync(join(vm.dir.path, "own"))).toBe(false);
  });

  test("never runs as root after a launch that has failed, nor does the trial of io_uring", async () => {
    const users = join(programDirectory(root), "users");
    writeFileSync(users, "");
    chmodSync(users, 0o666);
    const qemu = standIn(
      `id -u >>${users}; [ "$(id -u)" = 0 ] && exec qemu-system-x86_64 "$@"; echo refused >&2; exit 1`,
    );
    const vm = newVm();
    const same = driver({ qemu });
    for (let attempt = 0; attempt < 2; attempt++) {
      const handle = await start(same, vm);
      await until(() => !isAlive(handle.identity.pid), bootMs, "the launch has failed");
      expect(await endReason(vm.dir, await handle.ended)).toBe("refused");
    }
    expect(readFileSync(users, "utf8")).toMatch(/^(21\d{8}\n){2,}$/);
  });

  test("keeps root, and says why, if only root can run QEMU, or if it has a shared folder", async () => {
    const qemu = standIn('exec qemu-system-x86_64 "$@"', 0o700);
    const vm = newVm();
    const handle = await start(driver({ qemu }), vm);
    await handle.pause(bootMs);
    expect([userOf(handle.identity.pid), readUnconfined(vm.dir)]).toEqual([
      0,
      `only root can open ${qemu} on its worker`,
    ]);
    await handle.stop(forced);
    const sharing = newVm({ folders: [{ name: "data", path: "/nonexistent" }] });
    await expect(start(driver(), sharing)).rejects.toThrow("has no folder");
    expect(readUnconfined(sharing.dir)).toBe("it has shared folders, which need root");
  });

  test("has a server for its replica that is known by its user", async () => {
    const path = join(root, "copy/disk.raw");
    mkdirSync(dirname(path), { mode: 0o700 });
    writeFileSync(path, Buffer.alloc(4096), { mode: 0o600 });
    const directory = join(root, "copy/server");
    const server = new NbdProcess(directory);
    const order = { link: "link", bytes: 4096, host: "127.0.0.1", ports: { first: 7200, last: 7299 } };
    await server.start({ ...order, confines: true }, path);
    const pid = (await server.pid())!;
    expectConfined(pid);
    // Its command line does not have this name.
    writeFileSync(join(directory, "link"), "other");
    await server.end();
    expect(isAlive(pid)).toBe(false);
  });
});
