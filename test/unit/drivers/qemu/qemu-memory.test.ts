import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { setImmediate as nextTurn, setTimeout as delay } from "node:timers/promises";

import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";

import { InvariantViolation } from "../../../../src/base/assert.ts";
import { PauseReasons } from "../../../../src/core/state-machine/model/vms/pause-reasons.ts";
import type { PointInTimeView } from "../../../../src/drivers/disks/snapshots/point-in-time-view.ts";
import { QemuMemory } from "../../../../src/drivers/qemu/qemu-memory.ts";
import { memorySocket } from "../../../../src/drivers/qemu/qemu-arguments.ts";
import { Qmp } from "../../../../src/drivers/qemu/qmp-commands.ts";

let dir: { path: string };
beforeEach(() => {
  dir = { path: mkdtempSync(join(tmpdir(), "blixard-memory-")) };
});
afterEach(() => rmSync(dir.path, { recursive: true }));

const { signal } = new AbortController();

/** A simulated QEMU that is idle, gives these answers, and refuses all other commands. */
function simulated(answers: Readonly<Record<string, unknown>>) {
  const pause = new PauseReasons();
  const asked = new Map<string, unknown>();
  const idle = {
    "query-jobs": [],
    "query-named-block-nodes": [],
    "query-migrate": {},
    "query-status": { status: "running" },
  };
  const known: Readonly<Record<string, unknown>> = { ...idle, ...answers };
  const qmp = new Qmp(async (command, args) => {
    asked.set(command, args);
    return command in known ? { kind: "ok", value: known[command] } : { kind: "refused", text: "not simulated" };
  });
  return { memory: new QemuMemory(dir, qmp, { beginMove: async (_since, begin) => begin() }, pause), asked, pause };
}

test.each([
  { enabled: false, major: 7, limit: 0 },
  { enabled: false, major: 9, limit: 100 },
  { enabled: true, major: 7, limit: 100 },
])(
  "QEMU $major repeats pages that the guest changes only if it notices all changes (KVM: $enabled)",
  async ({ enabled, major, limit }) => {
    const { memory, asked } = simulated({
      "query-kvm": { enabled },
      "query-version": { qemu: { major } },
      "query-block": [],
      "query-jobs": [],
      "migrate-set-parameters": {},
      "migrate-set-capabilities": {},
    });
    await expect(memory.send({ signal }).next()).rejects.toThrowError("QEMU refused migrate: not simulated");
    expect(asked.get("migrate-set-parameters")).toMatchObject({ "downtime-limit": limit });
    const { capabilities } = asked.get("migrate-set-capabilities") as { capabilities: unknown };
    expect(capabilities).toContainEqual({ capability: "auto-converge", state: limit > 0 });
  },
);

test("a VM does not move while a backup or a snapshot reads its disk", async () => {
  const { memory, asked } = simulated({});
  const disk = { release: () => Promise.resolve() } as PointInTimeView;
  const view = await memory.openView(() => Promise.resolve(disk));
  const move = (): Promise<void> => memory.mirrorDisk(new PassThrough(), signal, () => undefined);
  await expect(move()).rejects.toThrow(InvariantViolation);
  await expect(memory.changeDisks(() => expect.unreachable())).rejects.toThrow(InvariantViolation);
  expect(asked.size).toBe(0);
  await view.release();
  await expect(move()).rejects.toMatchObject({ code: "DRIVER_FAILED" });
});

test("no backup and no snapshot begins while a VM moves", async () => {
  const { memory, pause } = simulated({});
  pause.add("leaving");
  await expect(memory.openView(() => expect.unreachable())).rejects.toMatchObject({ code: "CONFLICT" });
});

test("a backup right after a failed live migration waits until QEMU has removed the mirror", async () => {
  const { memory } = simulated({});
  const disk = { release: () => Promise.resolve() } as PointInTimeView;
  const order: string[] = [];
  const mirror = memory.mirrorDisk(new PassThrough(), signal, () => undefined).catch(() => order.push("mirror ended"));
  await nextTurn();
  await memory.openView(async () => (order.push("held"), disk));
  await mirror;
  expect(order).toEqual(["mirror ended", "held"]);
});

test("the source of a live migration never accepts a volume", async () => {
  const { memory } = simulated({});
  await expect(memory.send({ signal }).next()).rejects.toThrow("not simulated");
  expect(() => memory.acceptVolume()).toThrow(InvariantViolation);
});

test("a QEMU that names its accelerator is not asked with the deprecated command", async () => {
  const { memory, asked } = simulated({
    "query-accelerators": { enabled: "kvm" },
    "query-version": { qemu: { major: 7 } },
    "query-block": [],
  });
  await expect(memory.send({ signal }).next()).rejects.toThrow("refused migrate-set-parameters");
  expect(asked.get("migrate-set-parameters")).toMatchObject({ "downtime-limit": 100 });
  expect(asked.has("query-kvm")).toBe(false);
});

test("the target connects to its QEMU only when memory has arrived, because QEMU takes no disk meanwhile", async () => {
  const { memory } = simulated({ "query-status": { status: "paused" } });
  const received: Promise<string>[] = [];
  const qemu = createServer((socket) => received.push(text(socket))).listen(join(dir.path, memorySocket));
  onTestFinished(() => void qemu.close());
  await once(qemu, "listening");
  const pieces = new PassThrough();
  const receiving = memory.receive(pieces);
  await delay(200);
  expect(received).toEqual([]);
  const connected = once(qemu, "connection");
  pieces.end("QEVM");
  await Promise.all([receiving, connected]);
  expect(await Promise.all(received)).toEqual(["QEVM"]);
});

test("a source that sends no memory fails the target", async () => {
  const { memory } = simulated({ "query-status": { status: "paused" } });
  await expect(memory.receive(new PassThrough().end())).rejects.toThrow("the source has sent no memory");
});
