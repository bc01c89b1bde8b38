/**
 * The image that a VM boots. The built-in image `default` is created on the worker from a kernel, its modules,
 * and a static busybox. This module writes the initrd itself, so it needs neither a cpio program nor a shell, and the
 * result is always the same.
 */

import { createHash, randomUUID } from "node:crypto";
import { constants, existsSync } from "node:fs";
import { access, mkdir, open, readFile, readdir } from "node:fs/promises";
import { basename, join } from "node:path";

import { UserError } from "../../../base/errors.ts";
import { fallBack } from "../../../base/os/expected-errors.ts";
import type { DiskBoot } from "../../../core/state-machine/model/vms/image-record.ts";
import { writeWhole } from "../../../base/os/whole-file.ts";
import { type CpioEntry, cpioArchive } from "./cpio-archive.ts";
import { guestCommands, guestInit } from "./guest-init.ts";
import { installAdvice, kernelAdvice, unpackedKernels } from "../install-advice.ts";
import { findModule, moduleName, readModule, withDependencies } from "./kernel-modules.ts";

/** An image of this worker, with absolute paths. */
export type GuestImage = KernelImage | DiskImage;

interface ImageBase {
  /** The smallest memory with which it boots. */
  readonly leastMemoryMib: number;
  /** A raw disk image. Each VM gets its own copy. */
  readonly disk?: { readonly path: string; readonly sha256: string };
  /** Beginning of the line that the guest prints when it is ready. Default: that of the built-in guest. */
  readonly ready?: string;
}

/** QEMU starts the kernel itself. */
export interface KernelImage extends ImageBase {
  readonly boot?: undefined;
  readonly kernel: string;
  readonly initrd: string;
  /** Additional kernel arguments. */
  readonly words?: readonly string[];
}

/** The firmware of the VM starts the boot loader of the disk. */
export interface DiskImage extends ImageBase {
  readonly boot: DiskBoot;
  /** An ISO image for the CD-ROM drive. */
  readonly iso?: string;
}

/** Where to find the parts of the built-in image. Default: the paths of Debian. */
export interface GuestParts {
  readonly bootDirectory?: string;
  readonly modulesDirectory?: string;
  /** Where a kernel package was unpacked. Its kernel is used if none of the machine is suitable. */
  readonly unpackedDirectory?: string;
  readonly busybox?: string;
}

/** In loading order: each module comes after those that it depends on. */
const modules = [
  "drivers/virtio/virtio_ring",
  "drivers/virtio/virtio",
  "drivers/virtio/virtio_mmio",
  "net/core/failover",
  "drivers/net/net_failover",
  "drivers/net/virtio_net",
  "drivers/block/virtio_blk",
  "drivers/char/virtio_console",
  "drivers/char/hw_random/virtio-rng",
  "net/vmw_vsock/vsock",
  "net/vmw_vsock/vmw_vsock_virtio_transport_common",
  "net/vmw_vsock/vmw_vsock_virtio_transport",
  "drivers/virtio/virtio_balloon",
  "drivers/input/evdev",
  "drivers/acpi/button",
] as const;

const directories = ["bin", "dev", "etc", "lib", "lib/modules", "mnt", "proc", "sys", "tmp"] as const;

/**
 * Smallest memory of the built-in guest. Measured with the Debian 12 cloud kernel, which needs 66 MiB for itself: of 56
 * guests with 80 MiB, twelve ran out of memory just after boot; of 30 with 84 MiB, none did. The rest is for the
 * programs in the guest.
 */
export const leastMemoryMib = 96;

/**
 * Returns the built-in image, and creates it if it is not in `cacheDirectory`. Throws DRIVER_UNAVAILABLE if a part is
 * missing. The initrd is not compressed: that would take a third of a second of processor time, and guests would not
 * boot faster.
 */
export async function defaultGuestImage(cacheDirectory: string, parts: GuestParts = {}): Promise<KernelImage> {
  const found = await findGuestParts(parts);
  const archive = cpioArchive(await initrdEntries(found));
  const hash = createHash("sha256").update(archive).digest("hex");
  const initrd = join(cacheDirectory, `default-${hash.slice(0, 32)}.cpio`);
  if (!(await isReadable(initrd))) await writeOnce(initrd, archive);
  return { kernel: found.kernel, initrd, leastMemoryMib };
}

interface FoundKernel {
  readonly kernel: string;
  readonly modulesRoot: string;
  /** Without the modules that are built into the kernel. */
  readonly modules: readonly string[];
  /** What to do if a module is damaged. */
  readonly repairAdvice: string;
}

/** The parts of the built-in image on this worker. */
interface FoundParts extends FoundKernel {
  readonly busybox: string;
}

/**
 * Finds the parts of the built-in image. Throws DRIVER_UNAVAILABLE if one is missing. Reads little data, because every
 * daemon calls this at its start, and most start no VM soon.
 */
export async function findGuestParts(parts: GuestParts = {}): Promise<FoundParts> {
  return { ...(await findGuestKernel(parts)), busybox: await findBusybox(parts) };
}

export async function findBusybox({ busybox = "/bin/busybox" }: GuestParts = {}): Promise<string> {
  if (await isDynamic(busybox)) throw missing(`${busybox} is not static`, busyboxAdvice());
  return busybox;
}

const busyboxAdvice = (): string => installAdvice("busybox-static", "a static busybox as /bin/busybox");

/** Returns the first kernel that has all modules. If there is none, throws the problem of the preferred one. */
export async function findGuestKernel(parts: GuestParts = {}): Promise<FoundKernel> {
  const { bootDirectory = "/boot", modulesDirectory = "/lib/modules", unpackedDirectory = unpackedKernels } = parts;
  const installed = (await kernelsIn(bootDirectory)).map((kernel) => ({
    kernel,
    modulesRoot: join(modulesDirectory, versionOf(kernel)),
    repairAdvice: `Install the modules of this kernel again (Debian: apt-get install --reinstall linux-image-${versionOf(kernel)}).`,
  }));
  const unpacked = (await kernelsIn(join(unpackedDirectory, "boot"))).map((kernel) => {
    const below = join("lib/modules", versionOf(kernel));
    // Newer packages have their modules below /usr.
    const inUsr = join(unpackedDirectory, "usr", below);
    return {
      kernel,
      modulesRoot: existsSync(inUsr) ? inUsr : join(unpackedDirectory, below),
      repairAdvice: kernelAdvice(),
    };
  });
  const problems: unknown[] = [];
  for (const candidate of [...installed, ...unpacked]) {
    try {
      return { ...candidate, modules: await modulesOf(candidate) };
    } catch (error) {
      problems.push(error);
    }
  }
  throw problems[0] ?? missing(`there is no kernel in ${bootDirectory}`, kernelAdvice());
}

const versionOf = (kernel: string): string => basename(kernel).slice("vmlinuz-".length);
const isCloudKernel = (kernel: string): boolean => kernel.endsWith("-cloud-amd64");

async function modulesOf({
  kernel,
  modulesRoot,
  repairAdvice,
}: Omit<FoundKernel, "modules">): Promise<readonly string[]> {
  // Ubuntu installs kernels that only root can read.
  if (!(await isReadable(kernel))) throw unreadable(kernel);
  const builtIn = await readFile(join(modulesRoot, "modules.builtin"), "utf8").catch(fallBack("", "absent"));
  // The cloud kernel has all modules, so its installation is damaged. Another kernel may be built without one.
  const advice = isCloudKernel(kernel) ? repairAdvice : kernelAdvice();
  const paths = [];
  for (const name of modules.filter((it) => !builtIn.includes(`kernel/${it}.ko`))) {
    const path = findModule(modulesRoot, name);
    if (path === undefined) throw missing(`the kernel module ${name} is not in ${modulesRoot}`, advice);
    if (!(await isReadable(path))) throw unreadable(path);
    paths.push(path);
  }
  return paths;
}

/** True when a program is dynamically linked: then the name of its loader (PT_INTERP) follows its headers. */
async function isDynamic(busybox: string): Promise<boolean> {
  const file = await open(busybox).catch(() => {
    throw missing(`busybox cannot be read at ${busybox}`, busyboxAdvice());
  });
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(4096), 0, 4096, 0);
    return buffer.subarray(0, bytesRead).includes("/ld-linux");
  } finally {
    await file.close();
  }
}

/** Returns the newest kernel first. Cloud kernels precede the others, because they boot faster. */
async function kernelsIn(bootDirectory: string): Promise<readonly string[]> {
  const files = await readdir(bootDirectory).catch(fallBack([], "absent"));
  const kernels = files
    .filter((it) => it.startsWith("vmlinuz-"))
    .sort(byVersion)
    .reverse()
    .map((name) => join(bootDirectory, name))
    .filter(existsSync);
  return [...kernels.filter(isCloudKernel), ...kernels.filter((it) => !isCloudKernel(it))];
}

/** Returns the newest readable cloud kernel; if there is none, the newest readable kernel. */
export async function findKernel(bootDirectory: string): Promise<string> {
  const kernels = await kernelsIn(bootDirectory);
  for (const path of kernels) if (await isReadable(path)) return path;
  const [newest] = kernels;
  throw newest === undefined ? missing(`there is no kernel in ${bootDirectory}`, kernelAdvice()) : unreadable(newest);
}

/** Returns the files of the built-in image. `init` must load the modules in `/lib/modules/order`. */
export async function initrdEntries(
  { modulesRoot, modules: wanted, repairAdvice, busybox }: FoundParts,
  init = guestInit,
): Promise<readonly CpioEntry[]> {
  const paths = await withDependencies(modulesRoot, wanted);
  const moduleFiles = await Promise.all(
    paths.map(async (path): Promise<CpioEntry> => ({
      kind: "file",
      path: `lib/modules/${moduleName(path)}.ko`,
      executable: false,
      content: await readModule(path).catch((error: Error) => {
        throw missing(`the kernel module ${path} cannot be read (${error.message})`, repairAdvice);
      }),
    })),
  );
  const order = Buffer.from(`${paths.map(moduleName).join("\n")}\n`);
  return [
    ...directories.map((path): CpioEntry => ({ kind: "directory", path })),
    { kind: "file", path: "init", executable: true, content: Buffer.from(init) },
    { kind: "file", path: "bin/busybox", executable: true, content: await readFile(busybox) },
    ...guestCommands.map((it): CpioEntry => ({ kind: "link", path: `bin/${it}`, target: "busybox" })),
    ...moduleFiles,
    { kind: "file", path: "lib/modules/order", executable: false, content: order },
  ];
}

/** The file is never verified again, so a power failure must leave it complete or absent. */
async function writeOnce(path: string, content: Buffer): Promise<void> {
  await mkdir(join(path, ".."), { recursive: true, mode: 0o700 });
  await writeWhole(path, content, "intact", `${path}.${randomUUID()}.new`);
}

async function isReadable(path: string): Promise<boolean> {
  return access(path, constants.R_OK).then(() => true, fallBack(false, "absent", "denied"));
}

/** Sorts 6.1.0-9 before 6.1.0-10. */
function byVersion(a: string, b: string): number {
  return a.localeCompare(b, "en", { numeric: true });
}

function missing(what: string, next: string): UserError {
  return new UserError("DRIVER_UNAVAILABLE", `The built-in guest image cannot be made: ${what}.`, { next });
}

function unreadable(path: string): UserError {
  return missing(`the user of the daemon may not read ${path}`, `Run as root: chmod a+r ${path}`);
}
