/**
 * Receives the replica of a volume: a `qemu-nbd` that the QEMU of the VM's owner writes to (`qemu-link.ts`). Each
 * server has a new key, and exits with its first connection. Otherwise QEMU would reconnect a broken link by itself,
 * although the replica may have lost writes in a power cut.
 *
 * The old replica stays intact until the new one is complete. So a resync sends rounds of changes, each to a patch that
 * is applied atomically (`volume-patch.ts`). The owner tracks what the replica lacks (`changed-blocks.ts`). If its QEMU
 * was killed, that is lost, and the first patch also gets the chunks whose hashes differ.
 *
 * A resync writes a new file instead if the replica is missing, damaged or also a snapshot. That
 * file begins as a duplicate of the old replica, as the result of a comparison, or empty.
 *
 * A guest begins to write the replica directly only when it is equal to the volume: after the last round, or when the
 * VM starts, migrates or grows. In the last two cases, the server of the next link runs beside the current one.
 */

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { open, stat, writeFile, mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";

import { UserError } from "../../../base/errors.ts";
import { fallBack, ignore } from "../../../base/os/expected-errors.ts";
import { kill } from "../../confinement/confined-user.ts";
import type { CopyTarget, DiskPermit, RunDir } from "../../driver.ts";
import { makeRunDirectory, volumePath } from "../../run-directory.ts";
import { startWitness } from "../../disks/copies/file-users.ts";
import { PatchDraft } from "../../disks/copies/patch-draft.ts";
import { patchProgress, removeDraft, requirePatchSpace } from "../../disks/copies/volume-patch.ts";
import { otherNamesOfVolume } from "../../disks/volumes/volume-names.ts";
import { inspectVolume, noteSize, installVolume } from "../../disks/volumes/volume-integrity.ts";
import {
  freeAt,
  isDiskFull,
  isFileError,
  type ReceiveOptions,
  receiveVolume,
  sparedBytes,
  hashesAt,
} from "../../disks/volumes/volume-transfer.ts";
import { NbdProcess, program, type ServerOrder, textOf } from "./nbd-process.ts";
import { poolOf, volumeDirectory } from "../../disks/volumes/volume-directory.ts";
import {
  enlargeFile,
  forTemporary,
  openToChange,
  removeTemporary,
  removeTree,
} from "../../disks/permits/destructive-calls.ts";
import { allowSizeOfOwner } from "../../disks/volumes/layout-file.ts";

const other = "drain this worker, so that another one gets the copy";
/** Each failed migration adds an unused base. If the base in use is dropped, the next resync sends everything. */
const mostBases = 32;
/** Stands for the link in the patch of a stopped VM. */
const stoppedLink = "stopped";

export interface CopyOrder extends ServerOrder {
  /** Identifies the replica content against which the owner tracks changes. */
  readonly base: string;
  /** Asks the owner for chunks. Present if the base is new: the owner knows only the changes from now on. */
  readonly compare?: ReceiveOptions["ask"] | undefined;
  /** Like `compare`, with any base. Present if the owner skips its holes. */
  readonly fetchData?: ReceiveOptions["ask"] | undefined;
  /** The disk space that the volume uses on its owner. */
  readonly usedBytes: number;
}

/** What a resync must know to choose between a patch and a new file. */
export interface PatchOrder extends Pick<CopyOrder, "bytes" | "usedBytes" | "compare"> {
  /** The number of dirty bytes in the owner's bitmaps. */
  readonly changedBytes: number;
}

/** A complete patch. Its files are closed when it is disposed. */
export interface ReceivedPatch extends AsyncDisposable {
  /** QEMU has sent `sentBytes` to the patch. Afterwards the copy is durable, with this base. */
  apply(permit: DiskPermit, base: string, sentBytes: number): Promise<void>;
}

/** The patches that this daemon receives, by the path of the run directory. */
const drafts = new Map<string, { readonly link: string; readonly draft: PatchDraft }>();

type Served = Pick<CopyTarget, "port" | "key" | "base">;

export class CopyServer {
  readonly #dir: RunDir;
  /** The directory with the files of the servers. */
  readonly #own: string;
  readonly #servers: readonly [NbdProcess, NbdProcess];
  /** The file with the replica's bases, one per line. It is deleted with `#own` before any other use of the replica. */
  readonly #base: string;

  constructor(dir: RunDir) {
    this.#dir = dir;
    this.#own = join(dir.path, "copy-server");
    this.#base = join(this.#own, "base");
    this.#servers = [
      new NbdProcess(this.#own, () => startWitness(dir, "server-1")),
      new NbdProcess(join(this.#own, "second"), () => startWitness(dir, "server-2")),
    ];
  }

  /** Path of the new replica while it is incomplete. */
  get #part(): string {
    return join(poolOf(this.#dir) === null ? this.#own : volumeDirectory(this.#dir), "filling.raw");
  }

  /** Ends the former server, and starts one for a new file. `base` in the result is "" if that file starts empty. */
  async start(order: CopyOrder, signal?: AbortSignal): Promise<Served> {
    await this.#endProcess();
    await this.#removeParts();
    await makeRunDirectory(this.#dir);
    if ((await freeAt(volumeDirectory(this.#dir))) < order.usedBytes + sparedBytes)
      throw new UserError(
        "DISK_FULL",
        `${poolOf(this.#dir) ?? this.#dir.path} has no free space for ${Math.ceil(order.usedBytes / 2 ** 20)} MiB`,
        {
          next: "Free up space on this worker.",
        },
      );
    await mkdir(this.#own, { recursive: true, mode: 0o700 });
    const base = await this.#beginFile(order, signal);
    return { ...(await this.#servers[0].start(order, this.#part)), base };
  }

  /**
   * Ends the former server, and starts one for a patch. Returns "compare" if the changes that the owner knows are those
   * of another copy, and null if the resync needs a new file.
   */
  async startPatch(order: CopyOrder & PatchOrder): Promise<Served | "compare" | null> {
    await this.#endProcess();
    await this.#removeParts();
    if ((await inspectVolume(this.#dir)) !== null) return null;
    if (order.compare === undefined && !(await this.#fits(order))) return "compare";
    const draft = await this.#beginPatch(order, order.link);
    if (draft === null) return null;
    return { ...(await this.#servers[0].start(order, draft.imagePath)), base: order.base };
  }

  /** Ends the server that has received the patch of this link. */
  async endRound(link: string): Promise<ReceivedPatch> {
    const received = drafts.get(this.#dir.path);
    if (received?.link !== link) throw new UserError("NOT_FOUND", "its resync was interrupted");
    await using stack = new AsyncDisposableStack();
    stack.defer(() => this.#closeDraft());
    await this.#endServers();
    const draft = stack.move();
    return {
      apply: async (permit, base, sentBytes) => {
        await allowSizeOfOwner(this.#dir, received.draft.bytes);
        await received.draft.commit(permit, sentBytes);
        await draft.disposeAsync();
        await noteSize(this.#dir);
        await writeFile(this.#base, base, { mode: 0o600 });
      },
      [Symbol.asyncDispose]: () => draft.disposeAsync(),
    };
  }

  /** Serves the replica after its last patch. Keeps the old bases, because the owner may never use the new one. */
  async openPatched(order: ServerOrder): Promise<Served> {
    return this.#serveCopy(order, this.#servers[0], await this.#bases());
  }

  /** Returns null if a new file is necessary or needs less space. The replica must be intact. */
  async #beginPatch(order: PatchOrder, link: string): Promise<PatchDraft | null> {
    const { bytes, usedBytes, changedBytes, compare } = order;
    const volume = volumePath(this.#dir);
    const { size, blocks, nlink } = await stat(volume);
    // New data is stored twice for a moment, in the patch and in the copy.
    const isMostlyNew = usedBytes > 2 * blocks * 512 + sparedBytes;
    const hasOtherName = nlink !== 1 || (await otherNamesOfVolume(this.#dir)).length > 0;
    if (hasOtherName || size > bytes || isMostlyNew) return null;
    await mkdir(this.#own, { recursive: true, mode: 0o700 });
    try {
      await requirePatchSpace(volume, 2 * Math.min(changedBytes, usedBytes));
      const draft = await PatchDraft.begin(volume, bytes);
      drafts.set(this.#dir.path, { link, draft });
      if (compare !== undefined) await removeTemporary(this.#base).then(() => draft.compare(compare));
      return draft;
    } catch (error) {
      await this.#closeDraft();
      const isFull = isDiskFull(error) || (error instanceof UserError && error.code === "DISK_FULL");
      // A new file also replaces a copy of which a part cannot be read.
      const mayHelp = isFull ? (await freeAt(dirname(volume))) >= usedBytes + sparedBytes : isFileError(error);
      if (mayHelp) return null;
      throw error;
    }
  }

  async #closeDraft(): Promise<void> {
    const received = drafts.get(this.#dir.path);
    drafts.delete(this.#dir.path);
    await received?.draft.close();
  }

  /** Deletes what an interrupted resync has received. */
  async #removeParts(): Promise<void> {
    for (const path of [this.#part, `${this.#part}.part`]) await removeTemporary(path);
    await removeDraft(volumePath(this.#dir));
  }

  /** Ends the former server, and starts one for the copy as it is. The link becomes its base. */
  async reopen(order: ServerOrder): Promise<Served> {
    await this.#endProcess();
    await this.#removeParts();
    return this.prepareNext(order, null);
  }

  /**
   * Starts a server for the next link, which begins when the file is equal to a volume and durable. The current link,
   * whose name begins with `present`, continues until then. If `present` is null, the file is the volume of a VM that
   * runs here. With `grows`, the file is enlarged.
   */
  async prepareNext(order: ServerOrder, present: string | null, grows = false): Promise<Served> {
    const [first, second] = this.#servers;
    const kept = present === null ? undefined : await this.#serverOf(present);
    // The current server must still run, which proves that no power cut has lost writes between the two links.
    if (present !== null && kept === undefined) throw new UserError("NOT_FOUND", `its ${program} has ended`);
    for (const server of this.#servers) if (server !== kept) await server.end();
    const path = volumePath(this.#dir);
    if (grows) await this.#requireOwnFile();
    if (grows && ((await sizeOf(path)) ?? Infinity) < order.bytes) await this.#enlarge(order.bytes);
    return this.#serveCopy(order, kept === first ? second : first, present === null ? [] : await this.#bases());
  }

  async #enlarge(bytes: number): Promise<void> {
    await allowSizeOfOwner(this.#dir, bytes);
    await enlargeFile(volumePath(this.#dir), bytes);
  }

  /** Starts a server through which a guest writes the replica in place. */
  async #serveCopy(order: ServerOrder, server: NbdProcess, formerBases: readonly string[]): Promise<Served> {
    await this.#requireSize(order.bytes);
    await this.#requireOwnFile();
    await noteSize(this.#dir);
    await mkdir(this.#own, { recursive: true, mode: 0o700 });
    await writeFile(this.#base, [...formerBases, order.link].slice(-mostBases).join("\n"), { mode: 0o600 });
    return { ...(await server.start(order, volumePath(this.#dir))), base: order.link };
  }

  async #requireOwnFile(): Promise<void> {
    const [snapshot] = await otherNamesOfVolume(this.#dir);
    if (snapshot !== undefined) throw new UserError("CONFLICT", `its file is kept as snapshot ${snapshot}`);
  }

  async #requireSize(bytes: number): Promise<void> {
    if ((await sizeOf(volumePath(this.#dir))) !== bytes)
      throw new UserError("NOT_FOUND", "its file is missing, or has another size");
  }

  async #bases(): Promise<readonly string[]> {
    return (await textOf(this.#base)).split("\n").filter(Boolean);
  }

  /** Forgets the bases, so that the next resync compares hashes. */
  async forgetBase(): Promise<void> {
    await removeTemporary(this.#base);
  }

  /** Returns whether a server has the replica itself open. That of a resync has only a patch or a new file. */
  async isServing(): Promise<boolean> {
    if (!existsSync(this.#own) || (await this.#serverOf("")) === undefined) return false;
    return !drafts.has(this.#dir.path) && (await sizeOf(this.#part)) === undefined;
  }

  /** Returns whether the copy lacks only the changes that the owner knows. */
  async #fits({ base, bytes }: CopyOrder): Promise<boolean> {
    const isKnown = base !== "" && (await this.#bases()).includes(base);
    return isKnown && (await inspectVolume(this.#dir)) === null && (await sizeOf(volumePath(this.#dir))) === bytes;
  }

  /** Returns the base, or "" for an empty file. A duplicate that fails or takes too long is not tried again. */
  async #beginFile(order: CopyOrder, signal?: AbortSignal): Promise<string> {
    const { base, bytes, compare } = order;
    const former = volumePath(this.#dir);
    const formerBytes = await sizeOf(former);
    const fits = await this.#fits(order);
    await removeTemporary(this.#base);
    if (compare !== undefined && formerBytes !== undefined) {
      await receiveVolume({ path: this.#part, older: former, ask: compare, other });
      return base;
    }
    if (fits && (await duplicate(former, this.#part, signal))) {
      await writeFile(this.#base, base, { mode: 0o600 });
      return base;
    }
    await removeTemporary(this.#part);
    if (order.fetchData !== undefined && isMostlyHoles(order)) {
      await receiveVolume({ path: this.#part, ask: order.fetchData, other });
      return base;
    }
    const file = await openToChange(forTemporary, this.#part, "w");
    await file.truncate(bytes).finally(() => file.close());
    return "";
  }

  /** Returns a number that changes while the former copy is duplicated or patched. */
  async progress(): Promise<number> {
    return ((await sizeOf(this.#part)) ?? 0) + patchProgress(volumePath(this.#dir));
  }

  /**
   * Fetches the changes of a stopped VM's volume. Returns null, and leaves the copy as it is, if it needs a new file.
   */
  async receivePatch(order: PatchOrder): Promise<ReceivedPatch | null> {
    await this.#endProcess();
    // An interrupted `receiveFile` is resumed.
    if ((await sizeOf(`${this.#part}.part`)) !== undefined) return null;
    await this.#removeParts();
    if ((await inspectVolume(this.#dir)) !== null || (await this.#beginPatch(order, stoppedLink)) === null) return null;
    return this.endRound(stoppedLink);
  }

  /**
   * Fetches the volume of a stopped VM, and returns the path of the new file. After a failure, another call resumes.
   */
  async receiveFile(ask: ReceiveOptions["ask"]): Promise<string> {
    await this.#endProcess();
    for (const path of [this.#part, this.#base]) await removeTemporary(path);
    await makeRunDirectory(this.#dir);
    await mkdir(this.#own, { recursive: true, mode: 0o700 });
    await receiveVolume({ path: this.#part, older: volumePath(this.#dir), ask, other });
    return this.#part;
  }

  /** Returns the hashes of chunks of the copy that this link writes. */
  async hashes(link: string, chunkIndexes: readonly number[]): Promise<Uint8Array> {
    if ((await this.#pid(link)) === null) throw new UserError("NOT_FOUND", `its ${program} has ended`);
    return hashesAt(volumePath(this.#dir), chunkIndexes).catch((error: Error) => {
      throw new UserError("DISK_FAILED", error.message);
    });
  }

  /** Throws unless the server of this link runs, and its file system can still make writes durable. */
  async check(link: string): Promise<void> {
    // Sync during the fill, or the guest's first flush would have to wait for the whole file.
    await this.#syncFile(link, this.#part);
    const received = drafts.get(this.#dir.path);
    if (received?.link === link) await received.draft.check();
  }

  /** Makes all durable that the server of this link has written to the complete copy. */
  sync(link: string): Promise<void> {
    return this.#syncFile(link, volumePath(this.#dir));
  }

  async #syncFile(link: string, path: string): Promise<void> {
    const pid = await this.#pid(link);
    if (pid === null) throw new UserError("NOT_FOUND", `its ${program} has ended`);
    const beside = dirname(this.#part);
    try {
      await writeFile(join(beside, "probe"), link, { mode: 0o600, flush: true });
      const file = await open(path, "r");
      await file.sync().finally(() => file.close());
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOENT" && path === this.#part) return; // the copy is complete
      // The kernel reports a lost write only once, so no later call may succeed.
      kill(pid);
      throw new UserError("DISK_FAILED", `${beside} cannot be written: ${(error as Error).message}`);
    }
  }

  /**
   * Makes the new replica durable, and replaces the old one with it. The server keeps the file open. `base` is the
   * result of `start`. The caller runs `check` before it asks for the permit: that first sync may take long, and a
   * concurrent one may get the kernel's only error report.
   */
  async complete(permit: DiskPermit, link: string, base: string): Promise<void> {
    await this.check(link);
    await installVolume(permit, this.#part);
    await writeFile(this.#base, base || link, { mode: 0o600 });
  }

  /** Kills the server of this link, by default all of them, which breaks the connection. */
  async breakLink(link?: string): Promise<void> {
    if (link === "") return;
    for (const server of this.#servers) {
      const pid = await server.pid(link);
      if (pid !== null) kill(pid);
    }
  }

  /** Resolves when no server writes here any more. Deletes a copy that is not complete. */
  async end(): Promise<void> {
    if (!existsSync(this.#own)) return;
    await this.#endProcess();
    for (const path of [this.#part, `${this.#part}.part`]) await removeTree(forTemporary, path);
    await removeDraft(volumePath(this.#dir));
    await removeTree(forTemporary, this.#own);
  }

  async #endProcess(): Promise<void> {
    await this.#endServers();
    await this.#closeDraft();
  }

  async #endServers(): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.end()));
  }

  /** Returns the server that runs for a link whose name begins with `prefix`. */
  async #serverOf(prefix: string): Promise<NbdProcess | undefined> {
    for (const server of this.#servers) if ((await server.pid(prefix)) !== null) return server;
    return undefined;
  }

  /** Returns the pid of the server of this link, if it runs. */
  async #pid(link: string): Promise<number | null> {
    const [first, second] = this.#servers;
    return link === "" ? null : ((await first.pid(link)) ?? (await second.pid(link)));
  }
}

/** QEMU fills an empty file faster than the daemons do, but it sends a request for every few MiB of a hole. */
function isMostlyHoles({ bytes, usedBytes }: CopyOrder): boolean {
  return bytes > 16 * (usedBytes + 2 ** 29);
}

/** `cp` makes a reflink where the file system can, and otherwise skips holes without reading them. */
function duplicate(from: string, to: string, signal?: AbortSignal): Promise<boolean> {
  return promisify(execFile)("cp", ["--reflink=auto", "--", from, to], { signal, killSignal: "SIGKILL" }).then(
    () => true,
    fallBack(false, "AbortError"),
  );
}

async function sizeOf(path: string): Promise<number | undefined> {
  return (await stat(path).catch(ignore("absent")))?.size;
}
