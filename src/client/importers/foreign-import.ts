/** `vm import` of a VM that another program describes: libvirt (`virsh dumpxml`), Proxmox VE, or an OVA or OVF file. */

import { existsSync, statSync } from "node:fs";
import { open, stat } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";

import { returnMemory, takeMemory } from "../../base/chunk-memory.ts";
import { PieceSends } from "../backup/piece-pipeline.ts";
import { UserError } from "../../base/errors.ts";
import { either, flag, withFlags } from "../../base/flagged-text.ts";
import { holesOfFile } from "../../base/os/holes.ts";
import type { VmResponse } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { shareDone } from "../session/progress.ts";
import { pieceBytes, sha256Of } from "../backup/archive-format.ts";
import { examineFile, machine, withRawData } from "./disk-image.ts";
import { type FoundDisk, matchSize, needsConversion } from "./disk-match.ts";
import { createVmWithVolume, withoutAddresses } from "../disks/volume-sending.ts";
import type { VmSpec } from "../../core/state-machine/model/records.ts";
import { nvramFrom } from "./foreign-nvram.ts";
import { type Mapped, type Mapping, specFrom } from "./foreign-spec.ts";
import { type ForeignDisk, type ForeignVm, namesOfFile, type Omitted } from "./foreign-vm.ts";
import { describedVmIn, readForeignVm } from "./foreign-description.ts";
import { Archive } from "./ova-archive.ts";
import { verifyLoose } from "./ovf-manifest.ts";
import { withScratch } from "./scratch-directory.ts";

export interface ForeignOptions extends Pick<DescribedVm, "unpacked"> {
  readonly name?: string | undefined;
  /** Files by the device or the source of the disk. */
  readonly files: ReadonlyMap<string, string>;
  /** Directory with disks that are not where the description says. */
  readonly directory?: string | undefined;
  readonly networks: ReadonlyMap<string, string>;
  readonly allow?: Mapping["allow"];
  /** Keep the MAC addresses. */
  readonly address: boolean;
  /** Asks what the cluster can do. Default: everything. */
  readonly askCluster?: (() => Promise<Pick<Mapping, "machineTypes">>) | undefined;
  /** Is called before any disk is converted, with the least sizes. Throws if the cluster would refuse the VM. */
  readonly admit?: ((spec: VmSpec) => Promise<void>) | undefined;
  /** Ends the conversion of the disks. */
  readonly signal?: AbortSignal | undefined;
}

export interface DescribedVm {
  readonly vm: ForeignVm;
  /** For an archive: the copies of the disks that it has, by their sources. Other paths in it mean nothing. */
  readonly unpacked?: ReadonlyMap<string, string>;
}

/**
 * Calls `use` with the VM that a file or an archive describes, or with null if it is something else. Of an archive,
 * the files that the description refers to are unpacked for this call.
 */
export async function withDescribedVm<T>(
  path: string,
  use: (described: DescribedVm | null) => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  if ((await examineFile(path)).kind?.containsDisk !== true) {
    const vm = await readForeignVm(path);
    return use(vm && { vm });
  }
  return withScratch(async (scratch) => {
    const archive = await Archive.open({ original: path, signal }, path, scratch);
    const described = await describedVmIn(archive);
    if (described === null)
      throw new UserError("INVALID_ARGUMENT", `${path} is an archive without the description of a VM (.ovf)`, {
        next: "Import its disk with `blixard image import`.",
      });
    const unpacked = new Map<string, string>();
    for (const disk of described.vm.disks) {
      const parts = archive.partsOf(disk, described.name);
      if (parts.length > 0 && !unpacked.has(disk.source))
        unpacked.set(disk.source, await archive.copy(parts, disk.source));
    }
    return use({ vm: described.vm, unpacked });
  });
}

/** Finds the files of all disks but the empty ones. Throws `NOT_FOUND` with all that are missing. */
export function findDisks(
  vm: ForeignVm,
  description: string,
  { files, directory, unpacked }: ForeignOptions,
): readonly FoundDisk[] {
  const all = [...vm.disks, ...Object.values(vm.nvram).filter((file) => file !== undefined)];
  const unknown = [...files.keys()].find((key) => !all.some(({ device, source }) => key === device || key === source));
  const known = all.map(({ device }) => device).join(", ") || "none";
  if (unknown !== undefined)
    throw new UserError("NOT_FOUND", `${description} has no disk ${unknown}; its disks are: ${known}`);
  if (vm.disks.length === 0)
    throw new UserError(
      "INVALID_ARGUMENT",
      `${description} describes a VM without a disk, so there is nothing to boot`,
    );
  const missing: ForeignDisk[] = [];
  const givenFor = ({ device, source }: ForeignDisk): string | undefined => files.get(device) ?? files.get(source);
  const found = vm.disks.flatMap((disk): readonly FoundDisk[] => {
    const given = givenFor(disk);
    if (given !== undefined) return [{ disk, path: given, how: "given" }];
    if (disk.isEmpty === true) return [];
    const copy = unpacked?.get(disk.source);
    if (copy !== undefined) return [{ disk, path: copy, how: "described" }];
    const path = locationsOf(disk, unpacked ? undefined : description, directory).find(existsSync);
    if (path === undefined) missing.push(disk);
    if (path === undefined) return [];
    const isNamed = (name: string): boolean =>
      resolve(path) === resolve(dirname(description), name) || basename(path) === name;
    return [{ disk, path, how: namesOfFile(disk.source).some(isNamed) ? "described" : "guessed" }];
  });
  refuseConfusion(found);
  if (missing.length === 0) return found;
  const names = missing.map(({ device, source }) => `${device} (${source || "no source"})`).join(", ");
  throw new UserError("NOT_FOUND", `the content of these disks was not found: ${names}`, {
    next: either(
      `Copy it to this machine, and give ${missing.map(({ device }) => `--disk ${device}=FILE`).join(" ")}`,
      withFlags`its directory with ${flag("disks")}`,
    ),
  });
}

/** Throws if two disks have one file, or if the name by which a file was found is that of another disk, too. */
function refuseConfusion(found: readonly FoundDisk[]): void {
  const identities = found.map(({ path }) => {
    const file = statSync(path, { bigint: true, throwIfNoEntry: false });
    return file === undefined ? path : `${file.dev} ${file.ino}`;
  });
  for (const [at, { disk, path, how }] of found.entries()) {
    const isNamesake = (other: FoundDisk): boolean =>
      how === "guessed" && other.how !== "given" && nameOf(other.disk) === nameOf(disk);
    const twin = found.find((other, to) => to !== at && (identities[to] === identities[at] || isNamesake(other)));
    if (twin === undefined) continue;
    const [one, other] = [disk, twin.disk].map(({ device, source }) => `${device} (${source || "no source"})`);
    throw new UserError("INVALID_ARGUMENT", `${path} can be the content of only one of the disks ${one} and ${other}`, {
      next: withFlags`Give each its own file: ${flag("disk")} ${disk.device}=FILE ${flag("disk")} ${twin.disk.device}=FILE.`,
    });
  }
}

/** Returns the name of a disk without its storage and its directory. */
function nameOf({ source }: Pick<ForeignDisk, "source">): string {
  return basename(source.slice(source.indexOf(":") + 1));
}

/** Throws `NOT_FOUND` if a bridge is given for a network that the description does not have. */
function requireNetworks({ nics }: ForeignVm, description: string, { networks }: ForeignOptions): void {
  const known = new Set(nics.flatMap(({ network, otherName = network }) => [network, otherName]));
  const unknown = [...networks.keys()].find((name) => !known.has(name));
  if (unknown === undefined) return;
  const names = [...known].join(", ") || "none";
  throw new UserError("NOT_FOUND", `${description} has no network ${unknown}; its networks are: ${names}`, {
    next: withFlags`Give ${flag("bridge")} NETWORK=BRIDGE: first the name in the file, then the bridge of the workers.`,
  });
}

const endings = ["", ".qcow2", ".raw", ".img", ".vmdk"] as const;

/**
 * Returns where the content of a disk may be: where the description says, or beside it, under the same name.
 * `description` is undefined if it comes from an archive. Then only the directory that the user has named counts.
 */
function locationsOf(disk: ForeignDisk, description: string | undefined, directory: string | undefined): string[] {
  const here = description === undefined ? undefined : dirname(description);
  return namesOfFile(disk.source).flatMap((source) => {
    const folders = [directory, here].filter((folder) => folder !== undefined);
    const beside = folders.flatMap((folder) => endings.map((ending) => join(folder, nameOf({ source }) + ending)));
    const isPath = source.startsWith("/") || !source.includes(":");
    return here !== undefined && directory === undefined && isPath ? [resolve(here, source), ...beside] : beside;
  });
}

/** A raw disk that is ready to be sent. */
interface ReadyDisk {
  /** Null for an empty disk, and for one that has `data`. The file may end before the disk does. */
  readonly path: string | null;
  readonly data?: Buffer;
  readonly bytes: number;
  /** Which file it comes from, and what is odd about that. */
  readonly notes: readonly string[];
}

/** Calls `act` with the converted specification and disks of the VM. The disks exist only during this call. */
export async function withForeign(
  vm: ForeignVm,
  description: string,
  options: ForeignOptions,
  act: (mapped: Mapped, disks: readonly ReadyDisk[]) => Promise<void>,
): Promise<void> {
  requireNetworks(vm, description, options);
  const found = findDisks(vm, description, options);
  const all = vm.disks.map((disk) => found.find((one) => one.disk === disk) ?? disk);
  const mapping = { ...options, ...(await options.askCluster?.()) };
  if (options.admit !== undefined) {
    const sizesMib = vm.disks.map(({ bytes = 0 }) => Math.max(1, Math.floor(bytes / pieceBytes)));
    const { spec } = specFrom(vm, { sizesMib, boot: { firmware: vm.firmware, machine } }, mapping);
    await options.admit(withoutAddresses(spec));
  }
  await verifyLoose(
    description,
    found.map(({ path }) => path),
    options.signal,
  );
  return withDisks(all, options.signal, async (disks, firmware) => {
    const sizesMib = disks.map(({ bytes }) => Math.ceil(bytes / pieceBytes));
    if (firmware === null)
      throw new UserError(
        "INVALID_ARGUMENT",
        `${found[0]?.path ?? "an empty disk"} has no boot loader, so the VM cannot boot from it`,
        {
          next: "Import the kernel, the initrd and the disk with `blixard image import`.",
        },
      );
    // A disk detected as UEFI has no BIOS boot loader. One detected as BIOS may have both, so the description decides.
    const boot = { firmware: firmware === "uefi" ? firmware : vm.firmware, machine };
    const { spec, omitted } = specFrom(vm, { sizesMib, boot }, mapping);
    const nvram = spec.nvram === undefined ? null : await readNvram(vm, spec, description, options);
    const mapped = {
      spec: options.address ? spec : withoutAddresses(spec),
      omitted: [...omitted, ...(nvram?.omitted ?? [])],
    };
    return act(mapped, nvram === null ? disks : [nvram.part, ...disks]);
  });
}

const withoutFile = {
  variables: "the VM gets new UEFI variables, without boot entries",
  tpm: "the VM gets a new TPM, which cannot unseal the keys of the former one",
} as const;

/** Reads the NVRAM, the first part of the volume. Missing files are listed as omitted: the VM may still boot. */
async function readNvram(vm: ForeignVm, spec: VmSpec, description: string, options: ForeignOptions) {
  const { files, directory, unpacked } = options;
  const found: { variables?: FoundDisk; tpm?: FoundDisk } = {};
  const omitted: Omitted[] = [];
  for (const part of ["variables", "tpm"] as const) {
    const disk = vm.nvram[part];
    if (disk === undefined) continue;
    const { device, source } = disk;
    const path =
      files.get(device) ??
      files.get(source) ??
      locationsOf(disk, unpacked ? undefined : description, directory).find(existsSync);
    if (path !== undefined) found[part] = { disk, path, how: "given" };
    else {
      const why = `its file was not found, so ${withoutFile[part]}; give --disk ${device}=FILE`;
      omitted.push({ line: 0, what: `${device} (${source})`, why });
    }
  }
  const data = await nvramFrom(spec, found);
  const notes = Object.values(found).map(({ disk, path }) => `${disk.device} is read from ${path}`);
  return { part: { path: null, data, bytes: data.length, notes }, omitted };
}

type Firmware = ForeignVm["firmware"] | null;

/** Converts the disks one after the other. A disk without a file is empty. `firmware` can start the first one. */
async function withDisks<T>(
  found: readonly (FoundDisk | ForeignDisk)[],
  signal: AbortSignal | undefined,
  use: (disks: readonly ReadyDisk[], firmware: Firmware) => Promise<T>,
  ready: readonly ReadyDisk[] = [],
  boot: Firmware = null,
): Promise<T> {
  const [next, ...others] = found;
  if (next === undefined) return use(ready, boot);
  if (!("path" in next)) {
    const empty = { path: null, bytes: next.bytes ?? 0, notes: [`disk ${next.device} is empty`] };
    return withDisks(others, signal, use, [...ready, empty], boot);
  }
  const { disk, path } = next;
  if (!(await stat(path)).isFile())
    throw new UserError("INVALID_ARGUMENT", `${path}, the disk ${disk.device}, is not a file`, {
      next: withFlags`Copy it with \`qemu-img convert -O qcow2 ${path} FILE\`, and give ${flag("disk")} ${disk.device}=FILE.`,
    });
  const file = await examineFile(path);
  const isConverted = needsConversion(next, file);
  const useRaw = async ({ path: raw, firmware }: { path: string; firmware: Firmware }): Promise<T> => {
    const { bytes, warnings } = matchSize(next, file, (await stat(raw)).size, isConverted);
    const notes = [`disk ${disk.device} is read from ${path}`, ...warnings.map((text) => `warning: ${text}`)];
    const all = [...ready, { path: raw, bytes, notes }];
    return withDisks(others, signal, use, all, ready.length === 0 ? firmware : boot);
  };
  return withRawData(path, !isConverted, useRaw, signal);
}

/** Creates the VM, and sends its disks, one behind the other. */
export async function sendForeign(
  daemon: DaemonSession,
  { spec }: Mapped,
  disks: readonly ReadyDisk[],
  { node, start }: { readonly node: string; readonly start: boolean },
  progress = daemon.newProgress(),
): Promise<VmResponse> {
  const allocated = await Promise.all(
    disks.map(async ({ path }) => (path === null ? 0 : (await stat(path)).blocks * 512)),
  );
  const dataBytes = allocated.reduce((sum, bytes) => sum + bytes, 0);
  const wanted = { spec, bytes: spec.diskMib * pieceBytes, dataBytes, node, start };
  const limit = daemon.timeLimit();
  return createVmWithVolume(daemon, wanted, async (send) => {
    let end = 0;
    for (const { path, data: whole = Buffer.alloc(0), bytes: diskBytes } of disks) {
      const first = end;
      end += Math.ceil(diskBytes / pieceBytes);
      for (let chunkIndex = 0; chunkIndex * pieceBytes < whole.length; chunkIndex += 1) {
        const data = whole.subarray(chunkIndex * pieceBytes, (chunkIndex + 1) * pieceBytes);
        if (!data.equals(zeros)) await send(first + chunkIndex, sha256Of(data), data);
      }
      if (path === null) continue;
      const { size: bytes } = await stat(path);
      const file = await open(path, "r");
      const holes = holesOfFile(() => file);
      const sends = new PieceSends();
      try {
        for (let chunkIndex = 0; chunkIndex * pieceBytes < bytes; chunkIndex += 1) {
          progress.show(`sending ${basename(path)}`, shareDone(chunkIndex * pieceBytes, bytes));
          limit.throwIfAborted();
          if (await holes.cover(chunkIndex * pieceBytes, pieceBytes)) continue;
          const data = takeMemory(pieceBytes);
          await readWhole(file, data, chunkIndex * pieceBytes);
          await sends.send(async () => {
            if (!data.equals(zeros)) await send(first + chunkIndex, sha256Of(data), data);
            returnMemory(data);
          });
        }
        await sends.drain();
      } finally {
        await sends.cancel();
        await file.close();
      }
    }
    progress.end();
  });
}

const zeros = Buffer.alloc(pieceBytes);

/** Behind the end of the file, `data` gets zeros. */
async function readWhole(file: Awaited<ReturnType<typeof open>>, data: Buffer, position: number): Promise<void> {
  for (let done = 0; done < data.length;) {
    const { bytesRead } = await file.read(data, done, data.length - done, position + done);
    if (bytesRead === 0) return void data.fill(0, done);
    done += bytesRead;
  }
}
