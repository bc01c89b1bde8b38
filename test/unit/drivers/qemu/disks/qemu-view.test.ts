/** The disk of a running VM is held by QEMU, here by a server that speaks as much of its protocols as is needed. */

import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { hangMs } from "../../../../../src/base/time-limits.ts";
import type * as copyOfDisk from "../../../../../src/drivers/disks/volumes/volume-transfer.ts";
import { sparedBytes } from "../../../../../src/drivers/disks/volumes/volume-transfer.ts";
import { openQemuView } from "../../../../../src/drivers/qemu/disks/qemu-view.ts";
import { Qmp } from "../../../../../src/drivers/qemu/qmp-commands.ts";

const bytes = 4 * 1024 * 1024;
const space = vi.hoisted(() => ({ bytes: Infinity }));

vi.mock("../../../../../src/drivers/disks/volumes/volume-transfer.ts", async (original) => ({
  ...(await original<typeof copyOfDisk>()),
  freeAt: async () => space.bytes,
}));

/** A run directory, and a QEMU that sends zeros. `nodes` are its block nodes, `commands` those that it got. */
function runningVm(disk = "top", nodes: readonly string[] = ["top"]) {
  const path = mkdtempSync(join(tmpdir(), "blixard-hold-"));
  writeFileSync(join(path, "disk.raw"), Buffer.alloc(bytes));
  let onIgnored: (() => void) | undefined;
  const server = createServer((socket) => serveZeros(socket, () => (onIgnored?.(), onIgnored !== undefined)));
  /** Resolves when the first request is left without an answer. */
  const hang = (): Promise<void> => new Promise((resolve) => (onIgnored = resolve));
  onTestFinished(() => {
    space.bytes = Infinity;
    server.close();
    rmSync(path, { recursive: true, force: true });
  });
  const commands: string[] = [];
  const files: string[] = [];
  let drive = disk;
  const ask = async (command: string, args: Readonly<Record<string, unknown>>): Promise<unknown> => {
    commands.push(command);
    if (command === "blockdev-reopen") files.push((args["options"] as { file: string }[])[0]!.file);
    if (command === "query-named-block-nodes")
      return nodes.map((name) => ({ "node-name": name, image: { "virtual-size": bytes } }));
    if (command === "qom-get") return drive;
    if (command === "qom-set") drive = String(args["value"]);
    if (command === "nbd-server-start")
      await new Promise<void>((resolve) => server.listen(join(path, "held.sock"), resolve));
    return {};
  };
  const qmp = new Qmp(async (command, args) => ({ kind: "ok", value: await ask(command, args) }));
  return { path, commands, files, qmp, drive: () => drive, hang };
}

function serveZeros(socket: Socket, hangs: () => boolean): void {
  socket.on("error", () => undefined);
  socket.write(Buffer.concat([Buffer.from("NBDMAGICIHAVEOPT"), Buffer.alloc(2)]));
  let greeted = false;
  socket.on("data", (data: Buffer) => {
    if (hangs()) return;
    if (!greeted) {
      greeted = true;
      const answer = Buffer.alloc(10);
      answer.writeBigUInt64BE(BigInt(bytes));
      socket.write(answer);
      return;
    }
    // Replies may come in any order.
    for (let at = data.length - 28; at >= 0; at -= 28) {
      const answer = Buffer.alloc(16 + data.readUInt32BE(at + 24));
      answer.writeUInt32BE(0x67446698);
      data.copy(answer, 8, at + 8, at + 16);
      socket.write(answer);
    }
  });
}

test("a held disk is released before the log of the daemon runs out of space", async () => {
  const vm = runningVm();
  const disk = await openQemuView(vm, vm.qmp, (take) => take());
  expect(await disk.read(0, bytes)).toHaveLength(1024 * 1024);
  expect(vm.drive()).toBe("held-filter");
  space.bytes = sparedBytes - 1;
  await vi.waitFor(() => expect(vm.drive()).toBe("top"));
  await expect(disk.read(1, bytes)).rejects.toThrow("no free space for what the VM overwrites");
  const deleted = (): number => vm.commands.filter((command) => command === "blockdev-del").length;
  await disk.release();
  const before = deleted();
  await disk.release();
  expect(deleted()).toBe(before);
});

test("several disks are held at once, by the node between them and their volume", async () => {
  const vm = runningVm("range-0", ["top", "front", "range-0"]);
  const disk = await openQemuView(vm, vm.qmp, (take) => take());
  expect(vm.files).toEqual(["top", "held-filter"]);
  await disk.release();
  expect(vm.files.at(-1)).toBe("top");
  expect(vm.drive(), "a device never gets more than its range").toBe("range-0");
});

test("the disk of a running VM is not held if there is too little space", async () => {
  const vm = runningVm();
  space.bytes = sparedBytes - 1;
  const capture = vi.fn<(take: () => Promise<void>) => Promise<void>>();
  await expect(openQemuView(vm, vm.qmp, capture)).rejects.toThrow("no free space for what the VM overwrites");
  expect(capture).not.toHaveBeenCalled();
  expect(existsSync(join(vm.path, "held.raw"))).toBe(false);
  expect(readdirSync(vm.path)).toEqual(["disk.raw"]);
});

test("a QEMU that hangs does not block the release of a disk", async () => {
  const vm = runningVm();
  const disk = await openQemuView(vm, vm.qmp, (take) => take());
  onTestFinished(() => void vi.useRealTimers());
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const ignored = vm.hang();
  const read = expect(disk.read(0, bytes)).rejects.toThrow("QEMU does not send the disk: it does not answer");
  await ignored;
  vi.advanceTimersByTime(hangMs);
  await read;
  await disk.release();
  expect(vm.drive()).toBe("top");
});
