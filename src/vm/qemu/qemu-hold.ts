/**
 * Holds the volume of a running VM at one point in time, by a filter between the device and the volume: before the
 * guest overwrites something, the filter copies it to a temporary file. The guest continues, and `disk.raw` always has
 * all that it writes. If the worker gets too little room for the temporary file, the held volume is given up: the log
 * of the daemon needs room, too.
 *
 *     device ── filter (copy-before-write) ── top (disk.raw)
 *                  │                            │
 *               held.raw ◄── held volume (snapshot-access) ── NBD
 */

import { type FileHandle, open, rm, stat } from "node:fs/promises";
import { join } from "node:path";

import { UserError } from "../../base/errors.ts";
import { commonHoles, findHoles, type FoundHoles, Holes } from "../../system/holes.ts";
import { chunkBytes, lengthOf, zeros } from "../chunk-reader.ts";
import { freeAt, sparedBytes } from "../volume-transfer.ts";
import { volumePath } from "../volume-file.ts";
import type { RunDir } from "../driver.ts";
import type { HeldVolume } from "../held-volume.ts";
import { connectIn } from "../run-directory.ts";
import { blockNodes, rangesIn } from "./block-nodes.ts";
import { NbdReader } from "./nbd-reader.ts";
import { volumeNode, frontOf } from "./qemu-arguments.ts";
import type { AskQemu } from "./qmp-client.ts";

/** Names of the block nodes. The volume and the device are on the command line. */
const nodes = { volume: volumeNode, copies: "held-copies", filter: "held-filter", held: "held" } as const;
const device = "/machine/peripheral/disk";
/** Socket of the NBD server in the run directory. */
export const heldSocket = "held.sock";
const files = { copies: "held.raw", socket: heldSocket } as const;
const answerMs = 5_000;
const roomCheckMs = 100;
/**
 * The filter copies clusters of this size, and no request may read more than one. If a request begins with a cluster
 * that was copied and goes on with one that was not, QEMU 7.2 answers with what the guest has written since.
 */
const clusterBytes = 64 * 1024;

/** `atPoint` runs `hold` while the file systems in the guest are frozen, if possible. */
export async function holdRunningVolume(
  dir: RunDir,
  ask: AskQemu,
  atPoint: (hold: () => Promise<void>) => Promise<void>,
): Promise<HeldVolume> {
  const hold = new QemuHold(dir, ask);
  await hold.release(); // an attempt that failed may have left something
  try {
    await hold.prepare();
    await atPoint(() => hold.start());
    return await hold.open();
  } catch (error) {
    await hold.release();
    throw error;
  }
}

/** Releases a volume that a former daemon held. Otherwise the temporary file would grow for as long as the VM runs. */
export async function releaseFormerHold(dir: RunDir, ask: AskQemu): Promise<void> {
  if ((await blockNodes(ask)).has(nodes.filter)) await new QemuHold(dir, ask).release();
}

class QemuHold {
  readonly #dir: RunDir;
  readonly #ask: AskQemu;
  /** The volume and the temporary file, in this order. They are open only for the search for holes. */
  #files: FileHandle[] = [];

  constructor(dir: RunDir, ask: AskQemu) {
    this.#dir = dir;
    this.#ask = ask;
  }

  /** Adds the filter beside the volume. */
  async prepare(): Promise<void> {
    if (!(await this.#hasRoom())) throw noRoom();
    const { size } = await stat(volumePath(this.#dir));
    const path = join(this.#dir.path, files.copies);
    this.#files.push(await open(volumePath(this.#dir), "r"));
    const file = await open(path, "w+", 0o600);
    this.#files.push(file);
    try {
      await file.truncate(size);
      await this.#must("blockdev-add", { driver: "file", "node-name": nodes.copies, filename: files.copies });
    } finally {
      // QEMU has it open. So the kernel frees its room when the hold ends, or QEMU and this daemon do.
      await rm(path, { force: true });
    }
    await this.#must("blockdev-add", {
      driver: "copy-before-write",
      "node-name": nodes.filter,
      file: nodes.volume,
      target: nodes.copies,
      "on-cbw-error": "break-snapshot",
    });
  }

  /** From here on, the content is held. */
  async start(): Promise<void> {
    await this.#attach(nodes.filter);
  }

  async open(): Promise<HeldVolume> {
    await this.#must("blockdev-add", { driver: "snapshot-access", "node-name": nodes.held, file: nodes.filter });
    await this.#must("nbd-server-start", { addr: { type: "unix", data: { path: files.socket } } });
    await this.#must("block-export-add", { type: "nbd", id: nodes.held, "node-name": nodes.held, name: nodes.held });
    const reader = await NbdReader.open(connectIn(this.#dir, files.socket), nodes.held);
    let isGivenUp = false;
    let released: Promise<void> | undefined;
    const release = (): Promise<void> => {
      clearInterval(timer);
      reader.close();
      released ??= this.release();
      return released;
    };
    const checkRoom = async (): Promise<void> => {
      if (await this.#hasRoom()) return;
      isGivenUp = true;
      await release();
    };
    // If this fails, the reader learns it when it releases the volume.
    const timer = setInterval(() => void checkRoom().catch(() => undefined), roomCheckMs);
    const holes = new Holes((from) => this.#findHoles(reader, from));
    return {
      bytes: reader.size,
      async read(place, total) {
        const [position, length] = [place * chunkBytes, lengthOf(place, total)];
        try {
          if (await holes.cover(position, length)) return zeros.subarray(0, length);
          return await reader.read(position, length, clusterBytes);
        } catch (error) {
          throw isGivenUp ? noRoom() : error;
        }
      },
      check: () => Promise.resolve(), // QEMU refuses to read blocks that it could not copy
      release,
    };
  }

  /**
   * Returns holes of the held content. A hole of the volume may be younger than the point in time, but then the filter
   * has copied the former data before. So a range counts if it is a hole of the volume, and after that one of the
   * temporary file, and the filter has not failed until then.
   */
  async #findHoles(reader: NbdReader, from: number): Promise<FoundHoles> {
    const found: FoundHoles[] = [];
    for (const file of this.#files) found.push(await findHoles(file, from));
    await reader.read(0, 512, clusterBytes);
    return found.reduce(commonHoles);
  }

  /** Removes everything, as far as it exists. */
  async release(): Promise<void> {
    const opened = this.#files;
    this.#files = [];
    await Promise.all(opened.map((file) => file.close()));
    await this.#ask("block-export-del", { id: nodes.held, mode: "hard" }, answerMs);
    await this.#ask("nbd-server-stop", {}, answerMs);
    await this.#ask("blockdev-del", { "node-name": nodes.held }, answerMs);
    await this.#attach(nodes.volume).catch(() => undefined); // the VM may have ended
    await this.#ask("blockdev-del", { "node-name": nodes.filter }, answerMs);
    await this.#ask("blockdev-del", { "node-name": nodes.copies }, answerMs);
    await rm(join(this.#dir.path, files.socket), { force: true });
  }

  async #hasRoom(): Promise<boolean> {
    return (await freeAt(this.#dir.path)) >= sparedBytes;
  }

  /**
   * Lets the devices of the guest use `node`. Disks that are ranges have a common node above it. QEMU 7.2 aborts if a
   * device uses `node` already.
   */
  async #attach(node: string): Promise<void> {
    if (rangesIn(await blockNodes(this.#ask)) !== null)
      return this.#must("blockdev-reopen", { options: [frontOf(node)] });
    const attached = await this.#ask("qom-get", { path: device, property: "drive" }, answerMs);
    if (attached === node) return;
    if (typeof attached !== "string") throw refused("qom-get");
    await this.#must("qom-set", { path: device, property: "drive", value: node });
  }

  async #must(command: string, args: Readonly<Record<string, unknown>>): Promise<void> {
    if ((await this.#ask(command, args, answerMs)) === null) throw refused(command);
  }
}

function refused(command: string): UserError {
  return new UserError("DRIVER_FAILED", `QEMU cannot hold the disk of the VM: it has ended, or refused ${command}`, {
    next: "If the VM has just stopped or restarted, give the command again. If that fails, too, stop the VM first.",
  });
}

function noRoom(): UserError {
  return new UserError("DRIVER_FAILED", "the worker has no room for what the VM overwrites while its disk is read", {
    next: "Make room there, or stop the VM. Then give the command again.",
  });
}
