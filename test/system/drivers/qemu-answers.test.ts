/** What the answers of a real QEMU prove, where data depends on them: with the thing there, gone, or changed. */

import { execSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { assert, describe, expect, onTestFinished, test } from "vitest";

import type { VmSpec } from "../../../src/core/state-machine/model/records.ts";
import { fileOptions } from "../../../src/drivers/qemu/links/link-nodes.ts";
import { OpenedFile } from "../../../src/drivers/qemu/disks/opened-file.ts";
import { hasMarker } from "../../../src/drivers/qemu/guest-pause.ts";
import { QemuControl } from "../../../src/drivers/qemu/qemu-control.ts";
import { qemuDriver } from "../../../src/drivers/qemu/qemu-driver.ts";
import { QmpClient } from "../../../src/drivers/qemu/qmp-client.ts";
import { type AskQemu, Qmp } from "../../../src/drivers/qemu/qmp-commands.ts";
import { journalDisk, journalOn } from "../support/boot-disk.ts";
import { eventually } from "../support/eventually.ts";
import { endProcessesIn, isAlive } from "../support/own-processes.ts";
import { missingForQemu } from "../support/qemu-here.ts";

const waitMs = 60_000;
const boot = { firmware: "bios", machine: "pc-q35-7.2" };
const spec = { name: "db", driver: "qemu", cpus: 1, memoryMib: 32, diskMib: 1, image: "default", boot } as VmSpec;

async function startVm() {
  const parent = mkdtempSync(join(tmpdir(), "blixard-answers-"));
  const uuid = randomUUID();
  const dir = { path: join(parent, uuid) };
  const volume = join(dir.path, "disk.raw");
  mkdirSync(dir.path);
  writeFileSync(volume, journalDisk());
  const handle = await qemuDriver({ cacheDirectory: join(parent, "images") }).start({ spec, uuid, generation: 1, dir });
  onTestFinished(async () => {
    handle.close();
    await endProcessesIn(dir.path);
    rmSync(parent, { recursive: true });
  });
  await eventually(() => journalOn(readFileSync(volume)).length === 1, waitMs, "the guest writes");
  /** QEMU serves one client, so this ends the handle. */
  const connect = async (): Promise<AskQemu> => {
    handle.close();
    const client = await QmpClient.connect(dir, "qmp.sock", waitMs, () => undefined);
    onTestFinished(() => client.close());
    return (...call) => client.ask(...call);
  };
  return { dir, volume, handle, connect };
}

describe.skipIf(missingForQemu() !== null)("the answers of QEMU", () => {
  test("a guest that a user pauses during the pause for its lease stays paused after the renewal", async () => {
    const { dir, handle } = await startVm();
    const control = async (work: (control: QemuControl) => Promise<void>): Promise<void> => {
      const opened = new QemuControl(dir, () => undefined, handle.identity);
      await work(opened).finally(() => opened.close());
    };
    handle.close();
    await control(async (qemu) => {
      qemu.pauseForLease();
      await eventually(() => qemu.isPaused(), waitMs, "the guest stands still");
    });
    const adoption = await qemuDriver({ cacheDirectory: join(dir.path, "../disks/images") }).adopt(dir);
    assert(adoption.kind === "running");
    await adoption.handle.pause(waitMs).finally(() => adoption.handle.close());
    await control(async (qemu) => {
      qemu.endLeasePause(0);
      await eventually(() => !hasMarker(dir, "lease-end"), waitMs, "the pause for the lease has ended");
      expect(await qemu.status(waitMs)).toBe("paused");
    });
  });

  test("a pause is reported, and a kill waits for no report that a hung QEMU owes", async () => {
    const { handle } = await startVm();
    const reports: string[] = [];
    const observe = () => handle.observe!((one) => reports.push("status" in one ? `${one.cause} ${one.status}` : ""));
    observe();
    await eventually(() => reports.length === 1, waitMs, "the run state is reported");
    await handle.pause(waitMs);
    await eventually(() => reports.length === 2, waitMs, "the pause is reported");
    expect(reports).toEqual(["connection running", "STOP paused"]);

    process.kill(handle.identity.pid, "SIGSTOP");
    observe();
    await handle.stop({ graceMs: 0, force: true });
    expect(isAlive(handle.identity.pid)).toBe(false);
    expect(reports.slice(2).filter((report) => report !== "connection unknown")).toEqual([]);
  });

  test("a pause waits for no report that QEMU owes", async () => {
    const { dir, handle } = await startVm();
    const { pid } = handle.identity;
    handle.close();
    const qemu = new QemuControl(dir, () => undefined, handle.identity);
    onTestFinished(() => qemu.close());
    expect(await qemu.status(waitMs)).toBe("running");
    process.kill(pid, "SIGSTOP");
    qemu.observer.listen(() => undefined);
    const paused = qemu.pause(waitMs);
    await eventually(() => hasMarker(dir, "user"), waitMs, "the pause has begun");
    await delay(500);
    // This process reads no answer until the guest stands still.
    const untilStop = `until grep -q '"STOP"' events.out; do sleep 0.05; done`;
    execSync(`kill -CONT ${pid}; ${untilStop}`, { cwd: dir.path, timeout: waitMs });
    await paused;
    expect(await qemu.status(waitMs)).toBe("paused");
  });

  test("a file that an admin has put in the place of a running disk is not opened, read or enlarged", async () => {
    const { dir, volume, handle, connect } = await startVm();
    const replace = (): void => {
      renameSync(volume, `${volume}.own`);
      copyFileSync(`${volume}.own`, volume);
    };
    replace();
    const other = readFileSync(volume);
    const replaced = { code: "DISK_FAILED", message: expect.stringMatching(/was replaced while its guest runs/) };
    await expect(handle.fitDisks?.({ ...spec, diskMib: 2 })).rejects.toMatchObject(replaced);
    await expect(handle.openView?.()).rejects.toMatchObject(replaced);
    expect(readFileSync(volume).equals(other)).toBe(true);
    renameSync(`${volume}.own`, volume);
    expect(await handle.fitDisks?.({ ...spec, diskMib: 2 })).toBeNull();

    // So the link to a replica opens it.
    const node = { ...fileOptions(dir), "node-name": "mine", locking: "off" };
    const ask = await connect();
    replace();
    const guarded = new OpenedFile(dir, handle.identity.pid).guard(ask);
    expect(await guarded("blockdev-add", node, waitMs)).toMatchObject({ kind: "refused" });
    expect(await ask("blockdev-add", node, waitMs)).toMatchObject({ kind: "ok" });
  });

  test("it refuses to add what exists and to remove what is gone, but some commands succeed in vain", async () => {
    const { connect, volume } = await startVm();
    const qmp = new Qmp(await connect());
    const twice = async (command: string, args: Readonly<Record<string, unknown>> = {}): Promise<string> =>
      [(await qmp.ask(command, args)).kind, (await qmp.ask(command, args)).kind].join();
    const bitmap = { node: "top", name: "marks" };
    const once = {
      "blockdev-add": { driver: "null-co", "node-name": "extra" },
      "block-dirty-bitmap-add": bitmap,
      "nbd-server-start": { addr: { type: "unix", data: { path: "nbd.sock" } } },
      "block-export-add": { type: "nbd", id: "extra", "node-name": "extra" },
      "block-export-del": { id: "extra", mode: "hard" },
      "nbd-server-stop": {},
      "block-dirty-bitmap-remove": bitmap,
      "blockdev-del": { "node-name": "extra" },
    };
    for (const [command, args] of Object.entries(once)) expect(await twice(command, args), command).toBe("ok,refused");
    const impossible = {
      "blockdev-del": { "node-name": "top" },
      "blockdev-reopen": { options: [{ driver: "raw", "node-name": "front", file: "extra" }] },
      "block-dirty-bitmap-merge": { node: "top", target: "marks", bitmaps: ["marks"] },
      "block-job-cancel": { device: "fill" },
      "job-dismiss": { id: "fill" },
      "migrate-continue": { state: "pre-switchover" },
      device_del: { id: "disk-gone" },
    };
    for (const [command, args] of Object.entries(impossible))
      expect((await qmp.ask(command, args)).kind, command).toBe("refused");

    // The driver reads the state, the migration, the volume or the patch after these.
    for (const command of ["cont", "stop", "migrate_cancel"]) expect(await twice(command), command).toBe("ok,ok");
    for (const node of ["top", "gone"])
      expect(await twice("human-monitor-command", { "command-line": `qemu-io ${node} "write 9M 512"` })).toBe("ok,ok");
    expect(readFileSync(volume)).toHaveLength(2 ** 20);
  });

  test("a job that was cancelled before its end has an error, and `block_resize` also shrinks", async () => {
    const { connect, volume } = await startVm();
    const qmp = new Qmp(await connect());
    writeFileSync(`${volume}.other`, Buffer.alloc(1_024));
    await qmp.must("blockdev-add", { driver: "file", "node-name": "other", filename: `${volume}.other` });
    await qmp.must("block_resize", { "node-name": "other", size: 512 });
    expect(readFileSync(`${volume}.other`)).toHaveLength(512);

    for (const node of ["from", "to"]) await qmp.must("blockdev-add", { driver: "null-co", "node-name": node });
    const job = { "job-id": "fill", device: "from", target: "to", sync: "full", speed: 1, "auto-dismiss": false };
    await qmp.must("blockdev-backup", job);
    await qmp.must("block-job-cancel", { device: "fill" });
    const ended = async () =>
      (await qmp.must<readonly { status: string }[]>("query-jobs")).find(({ status }) => status === "concluded");
    expect(await eventually(ended, waitMs, "the job ends")).toHaveProperty("error");
  });
});
