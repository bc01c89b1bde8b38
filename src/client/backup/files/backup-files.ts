/** `backup files`: lists the volumes and the directories of a backup, and packs files into a tar archive. */

import { posix } from "node:path";
import { UserError } from "../../../base/errors.ts";
import { flag, withFlags } from "../../../base/flagged-text.ts";
import type { ProgressReport } from "../../session/progress.ts";
import { commandText, shortened } from "../../values/printable.ts";
import { formatBytes } from "../../values/size.ts";
import type { Draft } from "../file-store.ts";
import type { VmArchive } from "../vm-archive.ts";
import { disksIn } from "./archive-disks.ts";
import { entriesIn, type FileEntry } from "./file-entries.ts";
import type { GuestOutcome, Output } from "./guest-port.ts";
import { type GuestVolume, volumesIn } from "./guest-volumes.ts";
import { type Holes, holesIn, type LeftOut, leftOutIn } from "./left-out.ts";
import { type MountPoint, mountPointsIn, mountPointText } from "./mount-points.ts";
import { type GuestSetting, type RunInGuest, withReaderGuest } from "./reader-guest.ts";
import { readerImage } from "./reader-image.ts";
import { guestStatus } from "./reader-init.ts";
import type { VolumePath } from "./volume-path.ts";

export interface ListedVolume extends Omit<GuestVolume, "access" | "uuid"> {
  /** Why it cannot be opened. */
  readonly problem: string | null;
}

/** What a list or an archive lacks. */
export interface Lacks {
  /** The entries of this volume that could not be read, or not whole. */
  readonly leftOut: readonly LeftOut[];
  readonly mountPoints: readonly MountPoint[];
}

export interface Packed extends Lacks {
  /** The number of entries in the archive. */
  readonly packed: number;
  /** Of the guest, or "". */
  readonly warning: string;
}

export interface ReaderOptions extends Pick<GuestSetting, "directory" | "signal"> {
  readonly progress: ProgressReport;
}

/** The guest is not trusted to end a list. */
const mostListMib = 8;
const mostHoleBytes = 2 ** 30;
const restoreAdvice = "`blixard vm restore` restores the whole VM, whose own system can open it.";

/** The guest ends when `use` has resolved. */
export async function withBackupFiles<T>(
  archive: VmArchive,
  { progress, ...setting }: ReaderOptions,
  use: (files: BackupFiles) => Promise<T>,
): Promise<T> {
  const disks = disksIn(archive);
  if (disks.length === 0)
    return use(new BackupFiles([], () => Promise.reject(new Error("there is no guest")), progress));
  const image = await readerImage();
  return withReaderGuest({ ...setting, image, disks }, async (run) => {
    const { output } = await collect(run, "describe");
    const names = disks.map(({ name }) => name);
    return use(new BackupFiles(volumesIn(output.toString(), names, image.lacks), run, progress));
  }).finally(() => progress.end());
}

export class BackupFiles {
  readonly #volumes: readonly GuestVolume[];
  readonly #run: RunInGuest;
  readonly #progress: ProgressReport;

  constructor(volumes: readonly GuestVolume[], run: RunInGuest, progress: ProgressReport) {
    this.#volumes = volumes;
    this.#run = run;
    this.#progress = progress;
  }

  /** Tries each volume, because the kernel of the guest may be too old for its file system. */
  async volumes(): Promise<readonly ListedVolume[]> {
    const listed: ListedVolume[] = [];
    for (const volume of this.#volumes) {
      const { access: _, uuid: __, ...facts } = volume;
      listed.push({ ...facts, problem: await this.#mount(volume) });
    }
    return listed;
  }

  /** Returns the entries of a directory, or the one of any other file. */
  async list(wanted: VolumePath): Promise<Lacks & { readonly entries: readonly FileEntry[] }> {
    const mountPoints = await this.#open(wanted);
    const { output, ...outcome } = await collect(this.#run, commandOn("list", wanted));
    requireSuccess(outcome, wanted, mountPoints);
    const entries = entriesIn(output);
    if (entries === null) throw unreadable(wanted, "the guest has sent a malformed list");
    return { entries, mountPoints, leftOut: leftOutIn(await this.#textOf("cat /tmp/problems", wanted)) };
  }

  /** The caller may publish `archive` only if this resolves. Only GNU tar and bsdtar unpack one that `isSparse`. */
  async pack(wanted: VolumePath, archive: Draft, isSparse = false): Promise<Packed> {
    const mountPoints = await this.#open(wanted);
    if (!isSparse) {
      const holes = holesIn(await this.#textOf(commandOn("holes", wanted), wanted, mountPoints));
      if (holes === null) throw unreadable(wanted, "the guest has sent a malformed count of holes");
      requireFewHoles(holes);
    }
    const outcome = await this.#run(commandOn("pack", wanted, ...(isSparse ? ["--sparse"] : [])), async (data) => {
      await archive.append(data);
      this.#progress.show("reading the files", formatBytes(archive.bytes));
    });
    requireSuccess(outcome, wanted, mountPoints);
    const packed = Number(/\d{1,15}/.exec(await this.#textOf("cat /tmp/count", wanted))?.[0] ?? 0);
    const leftOut = leftOutIn(await this.#textOf("cat /tmp/problems", wanted));
    return { packed, leftOut, mountPoints, warning: outcome.message };
  }

  async #textOf(command: string, wanted: VolumePath, mountPoints: readonly MountPoint[] = []): Promise<string> {
    const { output, ...outcome } = await collect(this.#run, command);
    requireSuccess(outcome, wanted, mountPoints);
    return output.toString();
  }

  /** Mounts the volume, and returns the mount points that concern the path. */
  async #open(wanted: VolumePath): Promise<readonly MountPoint[]> {
    const { volume: name, path } = wanted;
    const volume = this.#volumes.find((one) => one.name === name);
    if (volume === undefined) {
      const names = shortened(this.#volumes.map((one) => one.name).join(", "), 600) || "none";
      throw new UserError("NOT_FOUND", `the backup has no volume ${shortened(name, 80)}`, {
        next: `It has these: ${names}.`,
      });
    }
    const problem = await this.#mount(volume);
    if (problem !== null)
      throw new UserError("FAILED", `volume ${name} of the backup cannot be opened: ${problem}`, {
        next: restoreAdvice,
      });
    return mountPointsIn(await this.#textOf("fstab", wanted), path, this.#volumes);
  }

  /** Returns why that is impossible, or null. */
  async #mount({ access }: GuestVolume): Promise<string | null> {
    if ("problem" in access) return access.problem;
    const { status, message } = await this.#run(commandText(["open", ...access.mount]));
    return status === 0 ? null : `it is damaged, or newer than the kernel that reads it (${message})`;
  }
}

function commandOn(verb: string, { path }: VolumePath, ...more: readonly string[]): string {
  return commandText([verb, posix.dirname(path), posix.basename(path) || ".", ...more]);
}

function requireFewHoles({ bytes, path }: Holes): void {
  if (bytes <= mostHoleBytes) return;
  throw new UserError(
    "INVALID_ARGUMENT",
    `holes would add ${formatBytes(bytes)} to the archive, most of all in ${path}`,
    {
      next: withFlags`Nothing was written. Give ${flag("sparse")}, and unpack the archive with GNU tar or bsdtar, not with BusyBox.`,
    },
  );
}

async function collect(run: RunInGuest, command: string): Promise<GuestOutcome & { readonly output: Buffer }> {
  const parts: Buffer[] = [];
  let bytes = 0;
  const take: Output = (data) => {
    parts.push(data);
    if ((bytes += data.length) <= mostListMib * 2 ** 20) return;
    throw new UserError("FAILED", `the list from the backup has more than ${mostListMib} MiB`, {
      next: withFlags`Name a path further down, or write the directory into an archive with ${flag("to")}.`,
    });
  };
  return { ...(await run(command, take)), output: Buffer.concat(parts) };
}

function requireSuccess({ status, message }: GuestOutcome, wanted: VolumePath, points: readonly MountPoint[]): void {
  if (status === 0) return;
  if (status !== guestStatus.missing && status !== guestStatus.outside) throw unreadable(wanted, message);
  const why =
    status === guestStatus.outside
      ? ": a link leads out of the volume"
      : points.map((one) => `; ${mountPointText(one)}`).join("");
  throw new UserError("NOT_FOUND", `the backup has no ${textOf(wanted)}${why}`, {
    next: "List the directory above it. Paths begin at the root of their volume, and absolute links are not followed.",
  });
}

function unreadable(wanted: VolumePath, why: string): UserError {
  return new UserError("FAILED", `${textOf(wanted)} cannot be read from the backup: ${why}`, {
    next: "Nothing was written. Its file system may have been damaged in the VM; name fewer files, or an older backup.",
  });
}

function textOf({ volume, path }: VolumePath): string {
  return shortened(`${volume}:${path}`, 300);
}
