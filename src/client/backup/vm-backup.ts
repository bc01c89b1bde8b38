/** `vm backup` and `vm export`: read a VM from a daemon, and write its archive. */

import { existsSync } from "node:fs";
import { stat } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { assert } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import { bytesOf, isAllZero } from "../../base/zero-runs.ts";
import type { ImageManifest, ImagePart } from "../../core/state-machine/model/vms/image-record.ts";
import type { VmSpec } from "../../core/state-machine/model/records.ts";
import type { BackupKey } from "../../base/os/backup-key.ts";
import {
  pieceOf,
  type Section,
  SectionClient,
  type SectionRequest,
  type VolumePiece,
} from "../../base/os/disk-section.ts";
import { fallBack, recover } from "../../base/os/expected-errors.ts";
import type { HeldDisk } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { shareDone, type ProgressReport } from "../session/progress.ts";
import { type ArchivedFile, type ArchiveHead, hashBytes, pieceBytes, piecesOf, sha256Of } from "./archive-format.ts";
import { ArchiveWriter } from "./archive-writer.ts";
import { sectionsOf } from "./disk-sections.ts";
import { withKey } from "./encrypted-store.ts";
import { directoryStore, type FileStore, isMissing } from "./file-store.ts";
import type { Meter } from "./metered-store.ts";
import { refuseExisting } from "./new-file.ts";
import { stampOf } from "./schedule-folder.ts";
import { archiveEnding, latestArchive, refuseNeeded, type VmArchive } from "./vm-archive.ts";

export interface BackupOptions {
  readonly vm: string;
  /** A file, or a directory in which the file gets a name with the time. */
  readonly path: string;
  /** Write only what has changed since the latest archive of this VM in the same directory. */
  readonly incremental?: boolean;
  /** Include the image of the VM. */
  readonly withImage?: boolean;
  readonly replace?: boolean;
  /** Encrypt the file. */
  readonly key?: BackupKey | undefined;
}

export interface VmBackup {
  readonly vm: string;
  readonly uuid: string;
  readonly file: string;
  readonly takenMs: number;
  readonly diskBytes: number;
  /** Size of the file. */
  readonly bytes: number;
  /** Whether the file systems in the guest were frozen. */
  readonly frozen: boolean;
  /** The archive on which this one builds. */
  readonly base: string | null;
  /** What the user should know about the consistency of the archive, or "". */
  readonly warning: string;
  /** Only of a file that a command has encrypted. */
  readonly keyId?: string;
}

type ArchivedImage = NonNullable<ArchiveHead["image"]>;

/** Where and how an archive is written. */
interface Destination extends Pick<BackupOptions, "path" | "withImage" | "replace">, Pick<ArchiveHead, "schedule"> {
  readonly store: FileStore;
  /** Also verify what the archive needs of its base. */
  readonly readsBases?: boolean;
}

/** What is read. */
interface Source {
  readonly vm: string;
  /** `writeArchive` closes it. */
  readonly base: VmArchive | null;
  /** Names the backups that build on one another; see `HoldDiskRequest`. */
  readonly series: string;
  readonly meter?: Meter;
}

/** No schedule can have this name. */
const manualSeries = "_manual";
/** A section of this length is worth a connection of its own. */
const longSectionPieces = 16;

export async function backUpVm(
  daemon: DaemonSession,
  options: BackupOptions,
  progress = daemon.newProgress(),
): Promise<VmBackup> {
  const { vm, path, replace = false, key } = options;
  const isDirectory = await stat(path).then((it) => it.isDirectory(), fallBack(false, "absent"));
  if (!isDirectory) await (replace ? refuseNeeded(resolve(path)) : refuseExisting(path));
  const fileAt = (timeMs: number): string =>
    isDirectory ? join(path, `${vm}-${stampOf(timeMs)}${archiveEnding}`) : path;
  // File names have whole seconds. Wait, because a file of this second would collide and could not be the base.
  if (isDirectory) while (existsSync(fileAt(Date.now()))) await delay(50);
  const base =
    options.incremental === true
      ? await latestArchive(resolve(fileAt(Date.now())), await uuidOf(daemon, vm), key)
      : null;
  const source = { vm, base, series: options.withImage === true ? "" : manualSeries };
  const backup = await writeArchive(daemon, source, progress, (_, takenMs) => {
    return { ...options, store: withKey(directoryStore(), key), path: fileAt(takenMs) };
  });
  return { ...backup, ...(key !== undefined && { keyId: key.id }) };
}

async function uuidOf(daemon: DaemonSession, name: string): Promise<string> {
  const { vm } = await daemon.read((client, options) => client.vm.get({ name, read: { consistent: true } }, options));
  return vm?.uuid ?? "";
}

/** The worker keeps its point-in-time view of the disk while the `HoldDisk` stream is open. */
export async function writeArchive(
  daemon: DaemonSession,
  source: Source,
  progress: ProgressReport,
  destinationOf: (view: HeldDisk, takenMs: number) => Destination,
): Promise<VmBackup> {
  const { vm, base, series } = source;
  const request = { name: vm, series, since: base?.head.id ?? "" };
  try {
    for await (const view of daemon.stream((client, options) => client.vm.holdDisk(request, options))) {
      const takenMs = Date.now();
      const destination = destinationOf(view, takenMs);
      // Another VM may have got the name since the base was chosen, or the clock may have gone back.
      const fits = base?.head.uuid === view.uuid && base.path !== resolve(destination.path);
      const reader = new VmReader(daemon, view, { ...source, base: fits ? base : null }, progress);
      return await reader.write(vm, destination, takenMs);
    }
  } finally {
    progress.end();
    await base?.close();
  }
  throw new UserError("UNREACHABLE", `the daemon ended the stream before it described VM ${vm}`, {
    next: "Try again.",
  });
}

class VmReader {
  readonly #daemon: DaemonSession;
  readonly #view: HeldDisk;
  readonly #base: VmArchive | null;
  readonly #meter: Meter | undefined;
  readonly #progress: ProgressReport;

  constructor(daemon: DaemonSession, view: HeldDisk, { base, meter }: Source, progress: ProgressReport) {
    this.#daemon = daemon;
    this.#view = view;
    this.#base = base;
    this.#meter = meter;
    this.#progress = progress;
  }

  async write(vm: string, destination: Destination, takenMs: number): Promise<VmBackup> {
    const { store, path, withImage, schedule, readsBases, replace = false } = destination;
    const { uuid, bytes: diskBytes, frozen } = this.#view;
    let { warning } = this.#view;
    const spec = JSON.parse(this.#view.spec) as VmSpec;
    const withoutImage = (error: unknown): null => {
      // For a schedule, a disk without its image is better than no backup.
      if (schedule === undefined || !isMissing(error)) throw error;
      warning = [warning, `it lacks the image ${spec.image}, which was removed`].filter(Boolean).join("; ");
      return null;
    };
    const image = withImage === true ? await this.#imageOf(spec).catch(withoutImage) : null;
    let parts = imageFiles(image);
    // A VM that has its own disk starts without that of its image.
    if (diskBytes > 0 && (await this.#isLost(image, "image-disk"))) {
      parts = parts.filter(({ part }) => part !== "image-disk");
      const lack = `it lacks the disk of the image ${spec.image}, which no node can send and a restore does not need`;
      warning = [warning, lack].filter(Boolean).join("; ");
    }
    const base = this.#base;
    const head: ArchiveHead = {
      blixard: "vm",
      format: formatOf(this.#view),
      id: this.#view.id,
      takenMs,
      uuid,
      spec,
      frozen,
      files: [...parts, ...(diskBytes === 0 ? [] : [{ part: "disk", bytes: diskBytes } as const])],
      ...(image === null ? {} : { image }),
      ...(base === null ? {} : { base: { file: basename(base.path), id: base.head.id } }),
      ...(schedule === undefined ? {} : { schedule }),
      ...(this.#view.projectId && { owner: { clusterId: this.#view.clusterId, projectId: this.#view.projectId } }),
    };
    const writer = await ArchiveWriter.create(store, path, head, replace);
    try {
      for (const file of head.files)
        if (file.part === "disk") await this.#copyDisk(writer);
        else await this.#copyImageFile(writer, file, image);
      await writer.finish(this.#progress, readsBases);
    } finally {
      await writer.close();
    }
    return { vm, uuid, file: path, takenMs, diskBytes, bytes: writer.bytes, frozen, warning, base: base?.path ?? null };
  }

  async #copyDisk(writer: ArchiveWriter): Promise<void> {
    const base = this.#base;
    const failure = (): UserError => brokenOff(this.#nameOf());
    const client = new SectionClient((section) => this.#ask(section), { damaged: failure, brokenOff: failure });
    for (const { first, count, isRead } of sectionsOf(this.#view, base?.head ?? null)) {
      this.#showDisk(first);
      if (base !== null) writer.keepAll("disk", first, count, base);
      if (!isRead) continue;
      for (let next = first; next < first + count;)
        next = await this.#copySection(writer, client, writer.sectionAt("disk", next, first + count));
    }
  }

  async *#ask(section: SectionRequest): AsyncGenerator<VolumePiece> {
    const { id, nodeId } = this.#view;
    const isLong = (section.sparse?.until ?? 0) - section.first >= longSectionPieces;
    const pieces = this.#daemon.stream((client, options) =>
      (isLong ? client.readSection : client.vm.readHeldDisk)({ id, nodeId, ...section }, options),
    );
    for await (const piece of pieces) yield pieceOf(piece);
  }

  #showDisk(chunkIndex: number): void {
    this.#progress.show(`reading the disk of ${this.#nameOf()}`, shareDone(chunkIndex * pieceBytes, this.#view.bytes));
  }

  /** Returns the index of the first piece after the section. The worker decides where the section ends. */
  async #copySection(writer: ArchiveWriter, client: SectionClient, known: Section): Promise<number> {
    const { first } = known;
    const { until, hashes } = await client.fetch(known, async (piece) => {
      if (piece.kind !== "chunk") return;
      const { place, data } = piece;
      const sha256 = Buffer.from(piece.sha256);
      // A daemon takes progress as a sign of life, and a slow target may need long for a section.
      this.#showDisk(place);
      if (data.length === 0) writer.keep("disk", place, sha256);
      else await writer.add("disk", place, sha256, Buffer.from(data.buffer, data.byteOffset, data.length));
    });
    await writer.flush();
    assert(writer.dataPieces("disk", first, until - first) === hashes.size, "the table has the pieces of the worker");
    if (this.#meter !== undefined) this.#meter.diskReadBytes += hashes.size * pieceBytes;
    this.#showDisk(until);
    return until;
  }

  #isInBase(part: ArchivedFile["part"], sha256: string): boolean {
    const { files = [], image = null } = this.#base?.head ?? {};
    return files.some((file) => file.part === part) && blobOf(image, part)?.sha256 === sha256;
  }

  /** Returns whether the image has this file, and neither the base nor a node can provide it. */
  async #isLost(image: ArchivedImage | null, part: ArchivedFile["part"]): Promise<boolean> {
    const blob = blobOf(image, part);
    if (blob === undefined || this.#isInBase(part, blob.sha256)) return false;
    const lastByte = { sha256: blob.sha256, offset: Math.max(0, blob.bytes - 1), anywhere: true };
    const pieces = this.#daemon.stream((client, options) => client.image.fetch(lastByte, options));
    return Array.fromAsync(pieces).then(() => false, recover(true, "UNREACHABLE", "NOT_FOUND", "TIMEOUT"));
  }

  async #copyImageFile(writer: ArchiveWriter, file: ArchivedFile, image: ArchivedImage | null): Promise<void> {
    const sha256 = blobOf(image, file.part)?.sha256 ?? "";
    if (this.#base !== null && this.#isInBase(file.part, sha256))
      return writer.keepAll(file.part, 0, piecesOf(file), this.#base);
    let chunkIndex = 0;
    const piece = Buffer.allocUnsafe(pieceBytes);
    let filled = 0;
    const add = async (): Promise<void> => {
      const content = piece.subarray(0, filled);
      if (isAllZero(content)) writer.keep(file.part, chunkIndex, Buffer.alloc(hashBytes));
      else await writer.add(file.part, chunkIndex, sha256Of(content), Buffer.from(content));
      chunkIndex += 1;
      filled = 0;
    };
    const fetched = this.#daemon.stream((client, options) =>
      client.image.fetch({ sha256, offset: 0, anywhere: true, takesZeros: true }, options),
    );
    for await (const data of bytesOf(fetched)) {
      for (let start = 0; start < data.length;) {
        const part = data.subarray(start, start + pieceBytes - filled);
        piece.set(part, filled);
        filled += part.length;
        start += part.length;
        if (filled === pieceBytes) await add();
      }
      this.#progress.show(`reading image ${image?.name}`, shareDone(chunkIndex * pieceBytes, file.bytes));
    }
    if (filled > 0) await add();
    if (chunkIndex !== piecesOf(file)) throw brokenOff(this.#nameOf());
  }

  /** The built-in image is not archived, because every worker creates it itself. */
  async #imageOf({ image: name, imageDigest, driver }: VmSpec): Promise<ArchivedImage | null> {
    if (driver !== "qemu" || name === "default") return null;
    const { images } = await this.#daemon.read((client, options) =>
      client.image.list({ read: { consistent: true } }, options),
    );
    // The image has another name if there is a newer version.
    const found = images.find((image) =>
      imageDigest === undefined ? image.name === name : image.digest === imageDigest && isVersionOf(name, image),
    );
    if (found !== undefined)
      return { name, digest: found.digest, manifest: JSON.parse(found.manifest) as ImageManifest };
    throw new UserError("NOT_FOUND", `the image ${name} of VM ${this.#nameOf()} was removed from the catalogue`, {
      next: "Import it again under the same name, or use `blixard vm backup`, which contains no image.",
    });
  }

  #nameOf(): string {
    return (JSON.parse(this.#view.spec) as VmSpec).name;
  }
}

/** Returns the newest format that each node of the cluster can restore. */
function formatOf({ takesZstd, isSparse }: HeldDisk): ArchiveHead["format"] {
  if (takesZstd) return 3;
  return isSparse ? 2 : 1;
}

function blobOf(image: ArchivedImage | null, part: ArchivedFile["part"]) {
  return image?.manifest[part.replace("image-", "") as ImagePart];
}

function imageFiles(image: ArchivedImage | null): readonly ArchivedFile[] {
  return (["image-kernel", "image-initrd", "image-disk", "image-iso"] as const).flatMap((part) => {
    const blob = blobOf(image, part);
    return blob === undefined ? [] : [{ part, bytes: blob.bytes }];
  });
}

function brokenOff(vm: string): UserError {
  return new UserError("UNREACHABLE", `the daemon sent only a part of VM ${vm}`, { next: "Try again." });
}

/** Release 0.2.0 gave different ISO images one digest, so the name counts, too. */
function isVersionOf(name: string, image: { readonly name: string; readonly digest: string }): boolean {
  return image.name === name || image.name.endsWith(`-${image.digest.slice(0, 12)}`);
}
