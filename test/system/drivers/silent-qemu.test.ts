/**
 * A real QEMU that is slow, or silent under SIGSTOP. A missing answer is never taken for a fact, and a cleanup ends
 * only when QEMU has confirmed it or has ended.
 */

import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Duplex, PassThrough, Transform } from "node:stream";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { InvariantViolation } from "../../../src/base/assert.ts";
import { hangMs } from "../../../src/base/time-limits.ts";
import { PauseReasons } from "../../../src/core/state-machine/model/vms/pause-reasons.ts";
import type { VmSpec } from "../../../src/core/state-machine/model/records.ts";
import { blockNodes } from "../../../src/drivers/qemu/disks/block-nodes.ts";
import { DiskMirror } from "../../../src/drivers/qemu/disks/disk-mirror.ts";
import { qemuArguments } from "../../../src/drivers/qemu/qemu-arguments.ts";
import { QemuDisks } from "../../../src/drivers/qemu/disks/qemu-disks.ts";
import { openQemuView } from "../../../src/drivers/qemu/disks/qemu-view.ts";
import { QemuMemory } from "../../../src/drivers/qemu/qemu-memory.ts";
import { type AskQemu, Qmp } from "../../../src/drivers/qemu/qmp-commands.ts";
import { QmpConnection } from "../../../src/drivers/qemu/qmp-connection.ts";
import { recordedState } from "../../../src/drivers/qemu/recorded-state.ts";
import { processState } from "../../../src/drivers/vm-process.ts";
import { ensureVolume } from "../../../src/drivers/disks/volumes/volume-file.ts";
import { missingProgram, skipWithout } from "../../optional-programs.ts";
import { eventually } from "../support/eventually.ts";

const waitMs = 60_000;
const reason = missingProgram("qemu-system-x86_64");
const { signal } = new AbortController();
const unlinked = {
  beginMove: async (_since: unknown, begin: () => void) => begin(),
  enlarge: (_bytes: number, work: () => Promise<void>) => work(),
};

/** Starts a machine like a PC, which finds nothing to boot. While it is suspended, each time limit passes at once. */
async function startMachine(diskMib = 4) {
  const parent = mkdtempSync(join(tmpdir(), "blixard-silent-"));
  const uuid = randomUUID();
  const dir = { path: join(parent, uuid) };
  const spec = { driver: "qemu", diskMib } as VmSpec;
  mkdirSync(dir.path);
  writeFileSync(join(dir.path, "events.in"), '{"execute":"qmp_capabilities"}\n');
  writeFileSync(join(dir.path, "events.out"), "");
  await ensureVolume(dir, spec);
  const boot = { firmware: "bios", machine: "pc-q35-7.2" } as const;
  const volume = diskMib > 0 ? spec : undefined;
  const machine = { name: "db", uuid, accel: "tcg", cpus: 1, memoryMib: 16, volume, boot, seed: false } as const;
  const child = spawn("qemu-system-x86_64", [...qemuArguments(machine), "-S"], { cwd: dir.path, stdio: "ignore" });
  const exited = once(child, "exit");
  const pid = child.pid!;
  const listener = { onConnect() {}, onEvent() {}, onLoss() {} };
  const connection = new QmpConnection(dir, { pid, startTime: processState(pid)!.startTime }, listener);
  onTestFinished(async () => {
    connection.close();
    child.kill("SIGKILL");
    await exited;
    rmSync(parent, { recursive: true });
  });
  let isSuspended = false;
  const ask: AskQemu = (command, args, silenceMs, isOutOfBand) =>
    connection.ask(command, args, isSuspended && silenceMs !== Infinity ? 1 : silenceMs, isOutOfBand);
  const qmp = new Qmp(ask);
  await qmp.runState();
  return {
    dir,
    spec,
    qmp,
    nodes: async () => [...(await blockNodes(qmp)).keys()],
    async suspend() {
      child.kill("SIGSTOP");
      await eventually(() => processState(pid)?.state === "T", waitMs, "QEMU is stopped");
      isSuspended = true;
    },
    wake(by: "SIGCONT" | "SIGKILL" = "SIGCONT") {
      isSuspended = false;
      child.kill(by);
    },
    /** Resolves when work that gives up at its time limits would have ended. */
    async outwait() {
      for (let count = 0; count < 50; count++) expect((await qmp.ask("query-status")).kind).toBe("late");
    },
  };
}

describe.skipIf(reason !== null)(`a silent QEMU${reason === null ? "" : `: skipped, ${reason}`}`, () => {
  test("differs from one that refuses, and from one that has ended", async () => {
    const vm = await startMachine();
    const absent = { "node-name": "absent" };
    await expect(vm.qmp.must("blockdev-del", absent)).rejects.toThrow(/^QEMU refused blockdev-del: .*'absent'/);
    expect(await vm.qmp.attempt("blockdev-del", absent)).toMatchObject({ kind: "refused" });
    await vm.suspend();
    await expect(vm.qmp.attempt("blockdev-del", absent)).rejects.toMatchObject({ kind: "late" });
    await expect(vm.nodes()).rejects.toMatchObject({ kind: "late", code: "DRIVER_FAILED" });
    const waiting = vm.qmp.withLimit(Infinity).ask("query-status");
    vm.wake("SIGKILL");
    expect((await waiting).kind).toBe("ended");
    await expect(vm.nodes()).rejects.toMatchObject({ kind: "ended" });
  });

  test("is not taken for a microVM, which gets its disks only at the next start", async () => {
    const vm = await startMachine();
    const disks = new QemuDisks(vm.dir, vm.qmp, unlinked);
    await vm.suspend();
    await expect(disks.fit(vm.spec)).rejects.toMatchObject({ kind: "late" });
    vm.wake();
    expect(await disks.fit(vm.spec)).toBeNull();
  });

  test.for(["SIGCONT", "SIGKILL"] as const)("holds the disk of a backup until %s", async (by) => {
    const vm = await startMachine();
    const memory = new QemuMemory(vm.dir, vm.qmp, unlinked, new PauseReasons());
    const view = await memory.openView(() => openQemuView(vm.dir, vm.qmp, (capture) => capture()));
    expect(await vm.nodes()).toContain("held-filter");
    await vm.suspend();
    const released = view.release();
    await vm.outwait();
    await expect(memory.mirrorDisk(new PassThrough(), signal, () => {})).rejects.toThrow(InvariantViolation);
    vm.wake(by);
    await released;
    expect(await memory.changeDisks(async () => "admitted")).toBe("admitted");
    if (by === "SIGCONT") expect((await vm.nodes()).filter((node) => node.startsWith("held"))).toEqual([]);
  });

  test("still mirrors its disk, until it has confirmed the end of the job", async () => {
    const [source, target] = await Promise.all([startMachine(), startMachine()]);
    const mirror = new DiskMirror(source.dir, source.qmp);
    await mirror.begin(await new DiskMirror(target.dir, target.qmp).accept(), signal, () => {});
    await source.suspend();
    await expect(mirror.finish()).rejects.toThrow("QEMU has not answered query-jobs");
    const abandoned = mirror.abandon();
    await source.outwait();
    expect(mirror.isActive).toBe(true);
    source.wake();
    await abandoned;
    expect([mirror.isActive, await source.qmp.must("query-jobs")]).toEqual([false, []]);
    expect((await source.nodes()).filter((node) => node.startsWith("blixard-"))).toEqual([]);
  });

  test("has recorded that its memory was sent, so the next daemon need not wait for it", async () => {
    const [sender, other] = await Promise.all([startMachine(0), startMachine(0)]);
    for await (const piece of new QemuMemory(sender.dir, sender.qmp, unlinked, new PauseReasons()).send({ signal }))
      expect(piece.length).toBeGreaterThan(0);
    await eventually(async () => (await sender.qmp.runState()) === "postmigrate", waitMs, "the move is complete");
    await Promise.all([sender.suspend(), other.suspend()]);
    const answers = [sender, other].map(({ dir, qmp }) =>
      new QemuMemory(dir, qmp, unlinked, new PauseReasons()).sent(),
    );
    expect(await Promise.all(answers)).toEqual([{ pausedMs: 0 }, null]);
    sender.wake();
    await sender.qmp.must("cont");
    await eventually(async () => (await recordedState(sender.dir)) === "running", waitMs, "the guest has continued");
  });
});

/** Passes the answers of a target on. Once `isSlow` is set, it does so only on demand. */
class SlowAnswers extends Transform {
  isSlow = false;
  readonly #waiting: Buffer[] = [];

  override _transform(data: Buffer, _encoding: BufferEncoding, done: () => void): void {
    if (this.isSlow) this.#waiting.push(data);
    else this.push(data);
    done();
  }

  /** Returns whether an answer was waiting. */
  passOne(): boolean {
    const data = this.#waiting.shift();
    if (data !== undefined) this.push(data);
    return data !== undefined;
  }
}

test("the move of a large empty disk goes on while requests flow, and ends when they stop", async (context) => {
  skipWithout(context, "qemu-system-x86_64");
  const [source, target] = await Promise.all([startMachine(2 ** 20), startMachine(2 ** 20)]);
  const accepted = await new DiskMirror(target.dir, target.qmp).accept();
  const answers = new SlowAnswers();
  const link = Duplex.from({ writable: accepted, readable: accepted.pipe(answers) } as never);
  const qmp = new Qmp((command, args) => {
    answers.isSlow ||= command === "blockdev-mirror";
    return source.qmp.ask(command, args);
  });
  let skippedMs = 0;
  const now = performance.now.bind(performance);
  const clock = vi.spyOn(performance, "now").mockImplementation(() => now() + skippedMs);
  onTestFinished(() => clock.mockRestore());
  const counted = new Set<number>();
  let passed = 0;
  const moved = new DiskMirror(source.dir, qmp).begin(link, signal, ({ bytes }) => {
    counted.add(bytes);
    if (passed < 9 && !answers.passOne()) return;
    passed += 1;
    skippedMs += hangMs / 3;
  });
  await expect(moved).rejects.toThrow("the target has taken nothing");
  expect(counted, "QEMU counts no progress while it zeroes the target").toEqual(new Set([0]));
  expect(passed).toBeGreaterThan(9);
});
