/**
 * The TPM of a guest. `swtpm` emulates it, and keeps its state in a directory of this run. The daemon copies each
 * change into the NVRAM through QEMU, so that a replica, a migration and a backup get it like a write of the guest.
 *
 *     QEMU ── swtpm ── tpm/own/tpm2-00.permall ── daemon ── QEMU: range ── front
 */

import { existsSync, type FSWatcher, watch } from "node:fs";
import { chown, mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";

import { UserError } from "../../base/errors.ts";
import { fallBack, logUnexpected } from "../../base/os/expected-errors.ts";
import { hangMs } from "../../base/time-limits.ts";
import {
  confineDirectory,
  confinedUser,
  grant,
  ownName,
  ownPath,
  readOwn,
  releaseDirectory,
} from "../confinement/confined-directory.ts";
import type { RunDir } from "../driver.ts";
import { FileVolume } from "../disks/volumes/file-volume.ts";
import { parentLink, vmEnvironment } from "../supervision/guard.ts";
import type { VmCommand } from "../mechanism.ts";
import { encodeTpmRecord, latestTpmRecord, nvramOffsets, tpmBytes } from "../../base/nvram-format.ts";
import { SerialQueue } from "../../base/serial-queue.ts";
import { noteOwnWrite } from "../disks/copies/stamp-file.ts";
import { readJson, writeJson } from "../run-directory.ts";
import { volumeOf } from "../disks/volumes/volume-choice.ts";
import { blockNodes } from "./disks/block-nodes.ts";
import { appArmorObstacle } from "./pc-obstacles.ts";
import { mirroredPrefix, rangeNode } from "./qemu-arguments.ts";
import { type Qmp, QmpError } from "./qmp-commands.ts";
import { forTemporary, removeTemporary, removeTree } from "../disks/permits/destructive-calls.ts";

/** Name of its directory in the run directory. */
const tpmName = "tpm";
const stateFile = "tpm2-00.permall";
const files = { record: `${tpmName}/record`, place: `${tpmName}/place.json` };
const retryMs = 500;
const unsharedFile = "tpm-unshared.json";

/** The directory is confined together with the run directory. */
const tpmDirectory = (dir: RunDir): RunDir => ({ path: join(dir.path, tpmName) });
const statePath = (dir: RunDir): string => join(dir.path, tpmName, ownPath(tpmDirectory(dir), stateFile));

/** Returns the socket of `swtpm`, relative to the run directory. Its state is beside it. */
export function tpmSocket(isConfined: boolean): string {
  return join(tpmName, isConfined ? ownName : "", "control.sock");
}

export function findSwtpm(): string | undefined {
  const paths = vmEnvironment.PATH.split(":").map((directory) => join(directory, "swtpm"));
  return paths.find((path) => existsSync(path));
}

/** Starts `swtpm`, waits until it listens, and becomes the VM. `$0` lets `swtpm` end with the VM. */
const script = (socket: string): string => `
$0 "$1" socket --tpm2 --tpmstate dir=${dirname(socket)},mode=0600 --ctrl type=unixio,path=${socket} --terminate &
tries=0
while [ ! -S ${socket} ] && [ $tries -lt ${hangMs / 20} ] && kill -0 $!; do sleep 0.02; tries=$((tries + 1)); done
shift
exec "$@"`;

/** Returns the command of a VM with a TPM. A guest that `arrives` by live migration brings the state along. */
export async function withTpm(command: VmCommand, dir: RunDir, nvramMib: number, arrives: boolean): Promise<VmCommand> {
  const program = findSwtpm();
  if (program === undefined)
    throw new UserError("DRIVER_UNAVAILABLE", "a TPM needs the program swtpm", {
      next: "Run on this worker: apt-get install -y swtpm",
    });
  const position = nvramMib * 1024 * 1024 + nvramOffsets.tpm;
  const stored = arrives ? null : await storedRecord(dir, position);
  await mkdir(join(dir.path, tpmName), { mode: 0o700 });
  const obstacle = await appArmorObstacle(program, dirname(dirname(dir.path)), join(dir.path, tpmName));
  if (obstacle !== null) {
    await removeTree(forTemporary, join(dir.path, tpmName));
    throw new UserError("DRIVER_UNAVAILABLE", obstacle.reason, { next: obstacle.next });
  }
  const user = confinedUser(dir);
  if (user !== null) await confineDirectory(tpmDirectory(dir), user);
  if (stored !== null) await writeFile(statePath(dir), stored.state, { mode: 0o600 });
  if (stored !== null && user !== null) await chown(statePath(dir), user, user);
  await writeJson(dir, files.place, { position });
  const link = await parentLink();
  return {
    ...command,
    file: "/bin/sh",
    argv: ["-c", script(tpmSocket(user !== null)), link, program, command.file, ...command.argv],
  };
}

async function storedRecord(dir: RunDir, position: number): Promise<ReturnType<typeof latestTpmRecord>> {
  try {
    return latestTpmRecord(await volumeOf(dir).read(position, tpmBytes));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    return null; // the file is made later
  }
}

/** Returns the record that the volume lacks, or null. `position` is that of the TPM's part in the volume. */
async function missingRecord(dir: RunDir) {
  const { position } = (await readJson(dir, files.place)) ?? {};
  if (typeof position !== "number" || !existsSync(statePath(dir))) return null;
  // swtpm replaces the file by a rename.
  const state = await readOwn(tpmDirectory(dir), stateFile, tpmBytes);
  const stored = await storedRecord(dir, position);
  if (stored?.state.equals(state) === true) return null;
  return { position, ...encodeTpmRecord({ sequence: (stored?.sequence ?? -1) + 1, state }) };
}

/** Runs `write` at a moment in which the guest could write, too. Returns false if there is none now. */
type AsGuest = (write: (qmp: Qmp) => Promise<void>) => Promise<boolean>;

/** Copies the changes of the TPM of a running VM into its volume. */
export class TpmWriter {
  readonly #dir: RunDir;
  readonly #asGuest: AsGuest;
  readonly #watcher: FSWatcher | undefined;
  readonly #timer: NodeJS.Timeout | undefined;
  readonly #writes = new SerialQueue();
  #isDue = false;
  #isQueued = false;

  constructor(dir: RunDir, asGuest: AsGuest) {
    this.#dir = dir;
    this.#asGuest = asGuest;
    if (!existsSync(join(dir.path, files.place))) return;
    this.#isDue = true;
    this.#timer = setInterval(() => void ((this.#isDue || !this.#watcher) && this.flush()), retryMs).unref();
    try {
      this.#watcher = watch(dirname(statePath(dir)), { persistent: false }, (_, name) => {
        if (name === stateFile) void this.flush();
      }).on("error", () => undefined);
    } catch {
      // The inotify limit is reached, so rely on the timer.
    }
  }

  get exists(): boolean {
    return this.#timer !== undefined;
  }

  /** Resolves when the present state is in the volume, or cannot be written now. Then it is tried again. */
  flush(): Promise<void> {
    if (!this.exists || this.#isQueued) return this.#writes.settled();
    this.#isQueued = true;
    return this.#writes.run(async () => {
      this.#isQueued = false;
      this.#isDue = !(await this.#write().catch(fallBack(false, QmpError, "disk-full", "POOL_UNAVAILABLE")));
    });
  }

  /** QEMU does not say whether the write has succeeded, so the result is read back. */
  async #write(): Promise<boolean> {
    const hasTried = await this.#asGuest(async (qmp) => {
      const missing = await missingRecord(this.#dir);
      if (missing === null) return;
      await writeFile(join(this.#dir.path, files.record), missing.data, { mode: 0o600 });
      await grant(this.#dir, join(this.#dir.path, files.record), "read");
      const range = rangeNode({ offsetMib: missing.position / 2 ** 20 });
      const isMirrored = (await blockNodes(qmp)).has(mirroredPrefix + range);
      const write = `write -q -f -s ${files.record} ${missing.offset} ${missing.data.length}`;
      await qmp.must("human-monitor-command", {
        "command-line": `qemu-io ${isMirrored ? mirroredPrefix : ""}${range} "${write}"`,
      });
    });
    return hasTried && (await missingRecord(this.#dir)) === null;
  }

  close(): void {
    clearInterval(this.#timer);
    this.#watcher?.close();
  }
}

/** Runs `exclude` once if the volume has a last state of the TPM that its replica lacks. */
export async function ifTpmIsUnshared(dir: RunDir, exclude: () => Promise<void>): Promise<void> {
  if (!existsSync(join(dir.path, unsharedFile))) return;
  await exclude();
  await removeTemporary(join(dir.path, unsharedFile));
}

/**
 * Ends the TPM after its QEMU has exited. If `isOwn` (the guest ended cleanly here, so it still owns the volume),
 * writes the last TPM state to the volume. Returns whether the volume may have changed. Only the first call writes.
 */
export async function endTpm(dir: RunDir, isOwn: () => Promise<boolean>): Promise<boolean> {
  if (!existsSync(join(dir.path, tpmName))) return false;
  let isLeft = false;
  try {
    const missing = (await isOwn()) ? await missingRecord(dir) : null;
    if (missing === null) return false;
    // Only a daemon gets a permit of the gate. The next one finds the state here.
    isLeft = dir.records === undefined;
    if (isLeft) return true;
    await writeJson(dir, unsharedFile, {}, "durable");
    await new FileVolume(dir).write(missing.position + missing.offset, missing.data);
    await noteOwnWrite(dir);
    return true;
  } catch (error) {
    logUnexpected(error);
    return true; // the volume has the former state, or a part of the new record
  } finally {
    if (!isLeft) {
      await releaseDirectory(tpmDirectory(dir));
      await removeTree(forTemporary, join(dir.path, tpmName));
    }
  }
}
