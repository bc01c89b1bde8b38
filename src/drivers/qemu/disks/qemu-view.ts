/**
 * Opens a point-in-time view of a running VM's volume, by a filter between the device and the volume: before the
 * guest overwrites something, the filter copies it to a temporary file. The guest continues, and `disk.raw` always has
 * all that it writes. If the worker gets too little space for the temporary file, the view is given up: the log
 * of the daemon needs space, too.
 *
 *     device ── filter (copy-before-write) ── top (disk.raw)
 *                  │                            │
 *               held.raw ◄── volume view (snapshot-access) ── NBD
 */

import { type FileHandle, open, stat } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

import { UserError } from "../../../base/errors.ts";
import { ignore } from "../../../base/os/expected-errors.ts";
import { commonHoles, findHoles, type FoundHoles, Holes } from "../../../base/os/holes.ts";
import { chunkBytes, lengthOf, nextDataBy } from "../../disks/volumes/chunk-reader.ts";
import { freeAt, sparedBytes } from "../../disks/volumes/volume-transfer.ts";
import type { RunDir } from "../../driver.ts";
import type { PointInTimeView } from "../../disks/snapshots/point-in-time-view.ts";
import { connectIn, volumeDirectory, volumeName, volumePath } from "../../run-directory.ts";
import { blockNodes, rangesIn } from "./block-nodes.ts";
import { NbdClient } from "../../disks/volumes/nbd-client.ts";
import { volumeNode, frontOf } from "../qemu-arguments.ts";
import { isQmpError, type Qmp } from "../qmp-commands.ts";
import { grant, ownPath } from "../../confinement/confined-directory.ts";
import { removeTemporary, forTemporary, openToChange } from "../../disks/permits/destructive-calls.ts";

/** Names of the block nodes. The volume and the device are on the command line. */
const nodes = { volume: volumeNode, copies: "held-copies", filter: "held-filter", held: "held" } as const;
const device = "/machine/peripheral/disk";
/** Socket of the NBD server in the run directory. */
export const viewSocket = "held.sock";
const files = { copies: "held.raw", socket: viewSocket } as const;
const spaceCheckMs = 100;
/** QEMU refuses to remove a node until the last request of its export has ended. */
const removal = { attempts: 50, pauseMs: 100 } as const;
/**
 * The filter copies clusters of this size, and no request may read more than one. If a request begins with a cluster
 * that was copied and goes on with one that was not, QEMU 7.2 answers with what the guest has written since.
 */
const clusterBytes = 64 * 1024;

/** `atPoint` runs `capture` while the file systems in the guest are frozen, if possible. */
export async function openQemuView(
  dir: RunDir,
  qmp: Qmp,
  atPoint: (capture: () => Promise<void>) => Promise<void>,
): Promise<PointInTimeView> {
  const view = new QemuView(dir, qmp);
  await view.release(); // an attempt that failed may have left something
  try {
    await view.prepare();
    await atPoint(() => view.start());
    return await view.open();
  } catch (error) {
    await view.release();
    throw error;
  }
}

/** Releases a view that a former daemon left open. Otherwise its temporary file would grow while the VM runs. */
export async function releaseFormerView(dir: RunDir, qmp: Qmp): Promise<void> {
  if ((await blockNodes(qmp)).has(nodes.filter)) await new QemuView(dir, qmp).release();
}

class QemuView {
  readonly #dir: RunDir;
  readonly #qmp: Qmp;
  /** The volume and the temporary file, in this order. They are open only for the search for holes. */
  #files: FileHandle[] = [];

  constructor(dir: RunDir, qmp: Qmp) {
    this.#dir = dir;
    this.#qmp = qmp;
  }

  /** Adds the filter beside the volume. */
  async prepare(): Promise<void> {
    if (!(await this.#hasSpace())) throw noSpace();
    const { size } = await stat(volumePath(this.#dir));
    const path = join(volumeDirectory(this.#dir), files.copies);
    this.#files.push(await open(volumePath(this.#dir), "r"));
    const file = await openToChange(forTemporary, path, "w+");
    this.#files.push(file);
    try {
      await file.truncate(size);
      await grant(this.#dir, path, "write");
      const filename = volumeName(this.#dir, files.copies);
      await this.#qmp.must("blockdev-add", { driver: "file", "node-name": nodes.copies, filename });
    } finally {
      // Unlink the open file, so that its space is freed when the view is released, or QEMU and this daemon exit.
      await removeTemporary(path);
    }
    await this.#qmp.must("blockdev-add", {
      driver: "copy-before-write",
      "node-name": nodes.filter,
      file: nodes.volume,
      target: nodes.copies,
      "on-cbw-error": "break-snapshot",
    });
  }

  /** Fixes the point in time: later writes of the guest do not change the view. */
  async start(): Promise<void> {
    await attach(this.#qmp, nodes.filter);
  }

  async open(): Promise<PointInTimeView> {
    await this.#qmp.must("blockdev-add", { driver: "snapshot-access", "node-name": nodes.held, file: nodes.filter });
    const path = ownPath(this.#dir, files.socket);
    await this.#qmp.must("nbd-server-start", { addr: { type: "unix", data: { path } } });
    await this.#qmp.must("block-export-add", {
      type: "nbd",
      id: nodes.held,
      "node-name": nodes.held,
      name: nodes.held,
    });
    const reader = await NbdClient.open(connectIn(this.#dir, files.socket), nodes.held);
    let isGivenUp = false;
    let released: Promise<void> | undefined;
    const release = (): Promise<void> => {
      clearInterval(timer);
      reader.close();
      released ??= this.release();
      return released;
    };
    let isChecking = false;
    const checkSpace = async (): Promise<void> => {
      if (isChecking) return; // a pool may hang
      isChecking = true;
      if (await this.#hasSpace().finally(() => (isChecking = false))) return;
      isGivenUp = true;
      await release();
    };
    // If this fails, the reader learns it when it releases the volume.
    const timer = setInterval(() => void checkSpace().catch(ignore("POOL_UNAVAILABLE")), spaceCheckMs);
    const explain = (error: unknown): never => {
      throw isGivenUp ? noSpace() : error;
    };
    const nextData = nextDataBy(new Holes((from) => this.#findHoles(reader, from)));
    const chunk = Buffer.allocUnsafeSlow(chunkBytes);
    return {
      bytes: reader.size,
      read: (chunkIndex, total) =>
        reader
          .read(chunk.subarray(0, lengthOf(chunkIndex, total)), chunkIndex * chunkBytes, clusterBytes)
          .catch(explain),
      nextData: (chunkIndex) => nextData(chunkIndex).catch(explain),
      check: () => Promise.resolve(), // QEMU refuses to read blocks that it could not copy
      release,
    };
  }

  /**
   * Returns the holes of the view. A hole in the volume may be newer than the view, but then the filter has copied the
   * old data to the temporary file first. So check in this order: the range is a hole in the volume, it is a hole in
   * the temporary file, and the filter has not failed.
   */
  async #findHoles(reader: NbdClient, from: number): Promise<FoundHoles> {
    const found: FoundHoles[] = [];
    for (const file of this.#files) found.push(await findHoles(file, from));
    await reader.read(Buffer.alloc(512), 0, clusterBytes);
    return found.reduce(commonHoles);
  }

  /** Removes everything, as far as it exists. Resolves when QEMU has confirmed that, or has ended. */
  async release(): Promise<void> {
    const opened = this.#files;
    this.#files = [];
    await Promise.all(opened.map((file) => file.close()));
    await this.#qmp.cleanUp(removeNodes);
    await removeTemporary(join(this.#dir.path, files.socket));
  }

  async #hasSpace(): Promise<boolean> {
    return (await freeAt(volumeDirectory(this.#dir))) >= sparedBytes;
  }
}

/** Throws QEMU's refusal if the filter stays. */
async function removeNodes(qmp: Qmp): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    await qmp.attempt("block-export-del", { id: nodes.held, mode: "hard" });
    await qmp.attempt("nbd-server-stop");
    await qmp.attempt("blockdev-del", { "node-name": nodes.held });
    const stillAttached = await attach(qmp, nodes.volume).catch((error: unknown) => {
      if (isQmpError(error, "refused")) return error;
      throw error;
    });
    const refusal = await qmp.attempt("blockdev-del", { "node-name": nodes.filter });
    await qmp.attempt("blockdev-del", { "node-name": nodes.copies });
    if (refusal === null || !(await blockNodes(qmp)).has(nodes.filter)) return;
    if (attempt === removal.attempts) throw stillAttached ?? refusal;
    await delay(removal.pauseMs);
  }
}

/**
 * Lets the devices of the guest use `node`. Disks that are ranges have a common node above it. QEMU 7.2 aborts if a
 * device uses `node` already.
 */
async function attach(qmp: Qmp, node: string): Promise<void> {
  if (rangesIn(await blockNodes(qmp)) !== null) await qmp.must("blockdev-reopen", { options: [frontOf(node)] });
  else if ((await qmp.must("qom-get", { path: device, property: "drive" })) !== node)
    await qmp.must("qom-set", { path: device, property: "drive", value: node });
}

function noSpace(): UserError {
  return new UserError(
    "DRIVER_FAILED",
    "the worker has no free space for what the VM overwrites while its disk is read",
    {
      next: "Free up space there, or stop the VM. Then give the command again.",
    },
  );
}
