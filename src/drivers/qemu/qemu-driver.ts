/** The qemu driver: microVMs of QEMU (`-M microvm`), with KVM if it works, otherwise emulated (TCG). */

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { open, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";

import { UserError } from "../../base/errors.ts";
import { isFiltered, opensPort } from "../../core/state-machine/model/networks/firewall.ts";
import { fallBack, ignore, isError, logUnexpected } from "../../base/os/expected-errors.ts";
import { hangMs } from "../../base/time-limits.ts";
import type { DiskBoot } from "../../core/state-machine/model/vms/image-record.ts";
import type { MachineExtra, WorkerQemu } from "../../core/state-machine/model/vms/qemu-record.ts";
import type { Incoming, VmSpec } from "../../core/state-machine/model/records.ts";
import { ipv4Text, rangeOf } from "../../base/ip-address.ts";
import {
  domainOf,
  isOnUserNetwork,
  isOverlay,
  macOf,
  nicsOf,
  overlayMtu,
  portNic,
  tapOf,
  userAddress,
  userNetworkPorts,
} from "../../core/state-machine/model/networks/nic.ts";
import { detectAccelerator, emulationArguments, findKvmObstacle } from "./accelerator.ts";
import { type AnchoredBitmaps, takeRestingBitmaps } from "../disks/snapshots/dirty-bitmaps.ts";
import { panicLine, readyLine } from "../guests/console-log.ts";
import type { Probe, RunDir, VmDriver } from "../driver.ts";
import { GuestAgent } from "../guests/guest-agent.ts";
import { defaultGuestImage, findGuestParts, type GuestImage, type GuestParts } from "./guests/guest-image.ts";
import { installAdvice } from "./install-advice.ts";
import { describeGuest, guestWatch } from "./guests/guest-watch.ts";
import { localDriver } from "../local-driver.ts";
import type { VmCommand } from "../mechanism.ts";
import { mirrorSocket } from "./disks/disk-mirror.ts";
import { awaitAdmission } from "./disks/qemu-admission.ts";
import { connectionsIn, memorySocket, type QemuNic, qemuArguments, uefiFirmware } from "./qemu-arguments.ts";
import { prepareDirectIo } from "./disks/direct-io.ts";
import { endLink } from "./links/link-end.ts";
import { awaitingLink } from "./links/qemu-link.ts";
import { type CdPaths, QemuControl } from "./qemu-control.ts";
import { describeQemu, lackingPackages } from "./qemu-description.ts";
import { QemuGuestAgent } from "./guests/qemu-guest-agent.ts";
import { guestNics, needsSeed } from "../../core/state-machine/model/vms/guest-identity.ts";
import { seedFile, seedImage } from "./guests/seed.ts";
import { readText, volumeName, wantedIsolation, writeIsolation } from "../run-directory.ts";
import { makeTaps, removeTaps } from "./network/tap.ts";
import type { WallPlan } from "../../core/state-machine/model/networks/guest-access.ts";
import { releaseEgress } from "./network/guest-egress.ts";
import { type Access as NetworkAccess, UserNetwork } from "./network/user-network.ts";
import { setMarksCeph } from "./network/ceph-connections.ts";
import { requireResources, resourceArguments, sharingFolders } from "./worker-resources.ts";
import { titleOf } from "../../base/workload-name.ts";
import type { ExitRecord } from "../vm-exit.ts";
import { firmwareFiles } from "../disks/volumes/uefi-variables.ts";
import { pcArguments } from "./pc-arguments.ts";
import { certificateObstacle } from "./pc-obstacles.ts";
import { withTpm } from "./tpm.ts";
import { type Access, endConfined, grant, releaseDirectory } from "../confinement/confined-directory.ts";
import { noteGuest } from "../disks/copies/file-users.ts";
import { readTail } from "../log-tail.ts";
import { inScope } from "../vm-scope.ts";
import { confinedQemu, confineRun, imagePath, vhostDevice } from "./qemu-confinement.ts";
import { volumeOf } from "../disks/volumes/volume-choice.ts";
import type { ImageDisk } from "../disks/volumes/volume-store.ts";
import { inheritedVolume } from "../disks/volumes/volume-directory.ts";
import { removeTemporary } from "../disks/permits/destructive-calls.ts";

export interface QemuDriverOptions {
  /** Directory for the built-in guest image. */
  readonly cacheDirectory: string;
  /**
   * Returns the image that a VM boots; null means the built-in one. Throws `UserError` if the image is not on this
   * machine.
   */
  readonly images?: (spec: VmSpec) => GuestImage | null;
  /** Returns the processor model of a guest, or of one that `incoming` for its memory. Default: `host`. */
  readonly models?: (spec: VmSpec, isIncoming: boolean) => Promise<string>;
  /** Returns the extras that a guest may get, or must get if it `incoming` for its memory. Default: none. */
  readonly extras?: (spec: VmSpec, isIncoming: boolean) => readonly MachineExtra[];
  readonly cds?: CdPaths;
  /** Gets what may keep a guest from booting, although its VM starts. */
  readonly warn?: (vm: string, problem: string) => void;
  /** Where to find the parts of the image `default`. */
  readonly parts?: GuestParts;
  readonly qemu?: string;
  /** Guests on the user network may reach other machines. Default: they are isolated. */
  readonly guestAccess?: boolean;
  /** What they reach of the other nodes. Default: everything. */
  readonly wallPlan?: () => WallPlan | null;
  /** Whether a Ceph server of this VM's volume has an address of this machine. Default: no. */
  readonly isServedHere?: (uuid: string) => Promise<boolean>;
  /** Whether VMs are confined and get a scope, as far as that is possible. Default: no. */
  readonly confines?: boolean;
  /** Overrides the detected accelerator. */
  readonly accel?: "kvm" | "tcg";
  /**
   * Additional kernel arguments, such as `blixard.test=ignore-stop`. For tests: a VM specification cannot contain them.
   */
  readonly guestArguments?: readonly string[];
}

export function qemuDriver(options: QemuDriverOptions): VmDriver {
  const userNetwork = new UserNetwork({ owner: options.cacheDirectory, plan: () => options.wallPlan?.() ?? null });
  /** The dirty bitmaps for backups that starting VMs inherit, by run directory. */
  const bitmaps = new Map<string, AnchoredBitmaps>();
  return localDriver({
    name: "qemu",
    consoleSocket: "serial.sock",
    opensCephVolumes: true,
    probe: () => probe(options),
    async prepare(spec, uuid, dir, incoming = "none", bootsCd = false) {
      const taken = await takeRestingBitmaps(dir);
      const { isInCeph } = volumeOf(dir);
      if (taken !== null && incoming === "none" && !isInCeph) bitmaps.set(dir.path, taken);
      const isConfining = options.confines === true;
      const command = await prepare({ ...options, userNetwork, isConfining }, spec, uuid, dir, incoming, bootsCd);
      if (isInCeph) await awaitAdmission(dir, connectionsIn(command.argv));
      return isConfining ? inScope(command, spec, uuid) : command;
    },
    copyImageDisk: async (spec, dir) => {
      const { disk } = await resolveImage(options, spec);
      if (disk !== undefined) await ownDisk(spec, disk, dir);
    },
    control(identity, dir, hint) {
      userNetwork.guard(dir.path, identity.pid, volumeOf(dir).isInCeph);
      const taken = bitmaps.get(dir.path);
      bitmaps.delete(dir.path);
      return new QemuControl(
        dir,
        hint,
        identity,
        (name) => cdPath(options, dir, name),
        taken,
        () => userNetwork.reachedNodes(dir.path),
      );
    },
    exitRecord: (dir) => readExitRecord(dir),
    awaitingLink,
    async release(dir) {
      bitmaps.delete(dir.path);
      await endConfined(dir);
      await endLink(dir).catch(ignore("POOL_UNAVAILABLE")); // the next start compares the copy
      await releaseDirectory(dir);
      await userNetwork.leave(dir.path, options.guestAccess === true);
      await releaseEgress(dir);
      await removeTaps(dir);
      // A QEMU that has waited in vain for a live migration leaves these.
      for (const socket of [memorySocket, mirrorSocket]) await removeTemporary(join(dir.path, socket));
    },
    isUp: (dir) => (bootsFromDisk(dir) && !existsSync(join(dir.path, "ready.line")) ? guestWatch(dir) : null),
    bootsFromDisk,
    agent: (name, dir) => (bootsFromDisk(dir) ? new QemuGuestAgent(name, dir) : new GuestAgent(name, dir)),
    readyLine: async (dir) => (await readText(dir, "ready.line")) || readyLine,
  });
}

async function probe(options: QemuDriverOptions): Promise<Probe> {
  const obstacle = options.accel === undefined ? await findKvmObstacle() : null;
  const accel = options.accel ?? (obstacle === null ? "kvm" : "tcg");
  let version: string;
  try {
    const { stdout } = await promisify(execFile)(program(options), ["--version"], { timeout: hangMs });
    version = /version ([\d.]+)/.exec(stdout)?.[1] ?? "unknown";
  } catch (error) {
    if (!isError(error, "absent")) logUnexpected(error);
    const advice = installAdvice("qemu-system-x86", "QEMU for x86");
    return { available: false, reason: `${program(options)} cannot be run. ${advice}`, accel: "none" };
  }
  try {
    await findGuestParts(options.parts);
    return { available: true, version, accel, ...(obstacle === null ? {} : { withoutKvm: obstacle }) };
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return { available: false, reason: `${error.message} ${error.place.next ?? ""}`.trim(), version, accel };
  }
}

/**
 * Returns a function that says what the QEMU of this machine can run. It asks QEMU again only after an error, or when
 * the program or its firmware has changed.
 */
export function qemuDescriber(options: Pick<QemuDriverOptions, "qemu"> = {}): () => Promise<WorkerQemu> {
  let last: { readonly files: string; readonly description: Promise<WorkerQemu> } | null = null;
  return async () => {
    const file = program(options);
    const found = await Promise.all([file, uefiFirmware].map((path) => stat(path).catch(fallBack(null, "absent"))));
    const files = [...found.map((one) => `${one?.ino} ${one?.ctimeMs}`), ...lackingPackages()].join();
    if (last?.files !== files) {
      last = { files, description: detectAccelerator().then((accel) => describeQemu(file, accel)) };
      last.description.catch(() => (last = null));
    }
    return last.description;
  };
}

async function prepare(
  options: QemuDriverOptions & { readonly userNetwork: UserNetwork; readonly isConfining: boolean },
  spec: VmSpec,
  uuid: string,
  dir: RunDir,
  incoming: Incoming,
  bootsCd: boolean,
): Promise<VmCommand> {
  const image = await resolveImage(options, spec);
  requireMemory(spec, image);
  if (image.ready !== undefined && !bootsCd)
    await writeFile(join(dir.path, "ready.line"), image.ready, { mode: 0o600 });
  const store = volumeOf(dir);
  if (image.disk !== undefined && incoming === "none" && !store.isInCeph) await ownDisk(spec, image.disk, dir);
  const accel = options.accel ?? (await detectAccelerator());
  const images = options.cacheDirectory;
  const rights = options.isConfining
    ? await confineRun(dir, { spec, program: program(options), accel, image, images })
    : null;
  const isConfined = rights !== null;
  // QEMU opens both files for writing.
  await writeForQemu(dir, "events.in", '{"execute":"qmp_capabilities"}\n', "write");
  await writeForQemu(dir, "events.out", "", "write");
  const { name, cpus, memoryMib } = spec;
  const volume = spec.diskMib > 0 ? spec : undefined;
  const { group, nics } = await prepareNetwork(options, spec, uuid, dir);
  const model = await options.models?.(spec, incoming !== "none");
  const extras = options.extras?.(spec, incoming !== "none") ?? [];
  const hasVhost = accel === "kvm" && extras.includes("vhost") && (await canOpen(vhostDevice));
  const isDirect = !store.isInCeph && (await prepareDirectIo(program(options), spec, dir, incoming));
  // A guest that arrives with its volume opens another file.
  if (spec.diskMib > 0 && !store.isInCeph && incoming !== "memory-and-disk") await noteGuest(dir, incoming === "none");
  const volumeFile = volumeName(dir);
  const machine = {
    name,
    uuid,
    accel,
    cpus,
    model,
    memoryMib,
    volume,
    volumeFile,
    cephNode: store.isInCeph ? store.blockNode() : undefined,
    isDirect,
    incoming,
    nics,
    hasVhost,
    isConfined,
  };
  const command = { file: program(options), ...(group === undefined ? {} : { group }) };
  const confined = (plain: VmCommand): VmCommand =>
    rights === null ? plain : confinedQemu(plain, rights, { images, nics, hasVhost, volume: inheritedVolume(dir) });
  if (image.boot !== undefined) {
    await prepareDiskBoot(spec, uuid, image.boot, dir);
    const obstacle = spec.firmware === "secure" ? await certificateObstacle() : null;
    if (obstacle !== null) options.warn?.(name, `${obstacle.reason}. ${obstacle.next}`);
    const { boot } = image;
    const iso = image.iso === undefined ? undefined : await imagePath(dir, images, image.iso);
    await describeGuest(spec, bootsCd || spec.boot !== undefined || iso !== undefined, dir);
    const { folders = [], devices = [] } = spec;
    requireResources(spec);
    const cd = await cdPath(options, dir, spec.cdrom);
    const bootsIso = bootsCd && spec.cdrom === undefined;
    if (bootsCd && incoming === "none" && (bootsIso ? iso === undefined : cd === null))
      throw new UserError("NOT_FOUND", `this worker does not have the CD from which VM ${name} should boot`, {
        next: "See `blixard image list`, and start the VM again.",
      });
    const argv = [
      ...qemuArguments({ ...machine, boot, iso, bootsIso, seed: needsSeed(spec, image), pc: spec }),
      // The memory of a guest with a PCI device is pinned.
      ...pcArguments(
        spec,
        devices.length === 0 ? extras : extras.filter((extra) => extra !== "balloon"),
        cd,
        isConfined,
        bootsCd && !bootsIso,
      ),
      ...resourceArguments(folders, devices, memoryMib),
    ];
    const shared = sharingFolders({ ...command, argv }, folders);
    if (spec.tpm !== true || spec.nvram === undefined) return confined(shared);
    return confined(await withTpm(shared, dir, spec.nvram.offsetMib, incoming !== "none"));
  }
  const kernel = await imagePath(dir, images, image.kernel);
  const initrd = await imagePath(dir, images, image.initrd);
  const kernelArguments = [
    "console=ttyS0",
    "reboot=t",
    "panic=-1",
    "quiet",
    "loglevel=3",
    ...(accel === "tcg" ? await emulationArguments() : []),
    `blixard.name=${name}`,
    ...addressWords(spec, uuid),
    ...nameWords(spec),
    ...(image.words ?? []),
    ...(options.guestArguments ?? []),
  ];
  return confined({ ...command, argv: qemuArguments({ ...machine, kernel, initrd, kernelArguments }) });
}

async function writeForQemu(dir: RunDir, name: string, content: string | Buffer, access: Access): Promise<void> {
  await writeFile(join(dir.path, name), content, { mode: 0o600 });
  await grant(dir, join(dir.path, name), access);
}

/** Returns the path by which the QEMU of `dir` reads this CD, or null if this machine does not have it. */
async function cdPath(options: QemuDriverOptions, dir: RunDir, name: string | undefined): Promise<string | null> {
  const path = (await options.cds?.(name)) ?? null;
  return path === null ? null : imagePath(dir, options.cacheDirectory, path);
}

function requireMemory({ name, image, memoryMib }: VmSpec, { leastMemoryMib }: GuestImage): void {
  if (memoryMib >= leastMemoryMib) return;
  throw new UserError("INVALID_ARGUMENT", `VM ${name}: ${memoryMib} MiB is too little for the image ${image}`, {
    next: `Give it ${leastMemoryMib} MiB or more.`,
  });
}

function canOpen(path: string): Promise<boolean> {
  return open(path, "r+").then(
    (file) => file.close().then(() => true),
    fallBack(false, "absent", "denied", "ENODEV", "ENXIO"),
  );
}

/**
 * Connects the VM to its bridges, and decides whether it may reach other machines through the user network. Returns the
 * interfaces, and the group that QEMU needs for this.
 */
async function prepareNetwork(
  options: QemuDriverOptions & { readonly userNetwork: UserNetwork },
  spec: VmSpec,
  uuid: string,
  dir: RunDir,
): Promise<{ readonly nics: readonly QemuNic[]; readonly group?: number }> {
  const nics = guestNics(spec, uuid);
  const { allow } = spec;
  const published = userNetworkPorts(spec);
  const taps = await makeTaps(dir, nics, titleOf(spec.name), isFiltered(allow) ? { allow, published } : null);
  const connected = nics.map((nic, index): QemuNic => ({
    mac: nic.mac,
    slot: nic.slot,
    // QEMU makes the tap for a private network, so that it ends with QEMU. The daemon moves it into the network.
    ...(isOverlay(nic) ? { tap: tapOf(nic, uuid), mtu: overlayMtu } : taps[index]),
  }));
  await setMarksCeph(dir, false);
  if (!nics.some(isOnUserNetwork)) return { nics: connected };
  const access = await openUserNetwork(options, uuid, dir);
  if ("isolated" in access) await writeIsolation(dir, access.isolated);
  const hasAccess = "group" in access;
  const publish = published.filter((port) => opensPort(allow, port));
  const hasLowPorts = published.some(({ port }) => port < 1_024);
  return {
    nics: connected.map((nic) => (nic.tap === undefined ? { ...nic, publish, hasLowPorts, hasAccess } : nic)),
    ...(hasAccess ? { group: access.group } : {}),
  };
}

/** A guest is isolated if the filter would keep its QEMU from a server of its Ceph. */
async function openUserNetwork(
  options: QemuDriverOptions & { readonly userNetwork: UserNetwork },
  uuid: string,
  dir: RunDir,
): Promise<NetworkAccess> {
  const { userNetwork, guestAccess, isServedHere } = options;
  if (guestAccess !== true) return { isolated: wantedIsolation };
  const { isInCeph } = volumeOf(dir);
  const needsServerHere = async (): Promise<boolean> => isInCeph && (await isServedHere?.(uuid)) === true;
  await setMarksCeph(dir, isInCeph);
  const access = await userNetwork.open(dir.path);
  if ("isolated" in access || access.cephObstacle === null || !(await needsServerHere())) return access;
  await userNetwork.leave(dir.path, false);
  await setMarksCeph(dir, false);
  return isolatedForCeph(access.cephObstacle);
}

function isolatedForCeph(obstacle: string): NetworkAccess {
  return { isolated: `its worker is also a server of its Ceph, which the guest must not reach, and ${obstacle}` };
}

/** Writes the settings for the first boot. They stay attached, because cloud-init reads them at every boot. */
async function prepareDiskBoot(spec: VmSpec, uuid: string, { firmware }: DiskBoot, dir: RunDir): Promise<void> {
  const own = spec.firmware === "uefi" || spec.firmware === "secure" ? firmwareFiles[spec.firmware].code : undefined;
  const path = spec.firmware === undefined && firmware === "uefi" ? uefiFirmware : own;
  if (path !== undefined && !existsSync(path))
    throw new UserError("DRIVER_UNAVAILABLE", `VM ${spec.name}: its image needs the firmware ${path}`, {
      next: "Run on this worker: apt-get install -y ovmf",
    });
  const { name, cloudInit } = spec;
  const seed = seedImage({ name, uuid, nics: guestNics(spec, uuid), cloudInit });
  await writeForQemu(dir, seedFile, seed, "read");
}

/** Returns whether the VM of this directory was started from the boot loader of its disk. */
function bootsFromDisk(dir: RunDir): boolean {
  return existsSync(join(dir.path, seedFile));
}

async function resolveImage(options: QemuDriverOptions, spec: VmSpec): Promise<GuestImage> {
  const image = options.images?.(spec) ?? null;
  if (image !== null) return image;
  if (spec.boot !== undefined) return { boot: spec.boot, leastMemoryMib: 1 };
  if (spec.image === "default") return defaultGuestImage(options.cacheDirectory, options.parts);
  throw new UserError("NOT_FOUND", `this worker has no image ${spec.image}`, { next: "See `blixard image list`." });
}

/** Every guest on QEMU's user network has this address. */
const onUserNetwork = { addresses: [`${userAddress}/24`], gateways: ["10.0.2.2"] };

/**
 * Returns the kernel arguments with the guest's addresses. The IPv4 address of the first interface has an argument of
 * its own, which imported images may use.
 */
function addressWords(spec: VmSpec, uuid: string): readonly string[] {
  const isIpv4 = (address: string): boolean => !address.includes(":");
  const nics = nicsOf(spec);
  const slots = nics.map(({ slot }, index) => slot ?? index);
  const first = slots.indexOf(Math.min(...slots));
  return nics.flatMap((nic, index) => {
    const { addresses = [], gateways = [] } = isOnUserNetwork(nic) ? onUserNetwork : nic;
    const address = index === first ? addresses.find(isIpv4) : undefined;
    const gateway = index === first ? gateways.find(isIpv4) : undefined;
    const others = [...addresses, ...gateways].filter((one) => one !== address && one !== gateway);
    return [
      ...(address === undefined ? [] : [`blixard.ip=${address}`]),
      ...(gateway === undefined ? [] : [`blixard.gateway=${gateway}`]),
      ...(others.length === 0 ? [] : [`blixard.nic=${[macOf(nic, index, uuid), ...others].join(",")}`]),
    ];
  });
}

/** Returns the kernel arguments about names. The name server of a private network knows all networks of a guest. */
function nameWords(spec: VmSpec): readonly string[] {
  const [address] = portNic(spec)?.addresses ?? [];
  if (address === undefined) return [];
  const domains = nicsOf(spec).flatMap((nic) => (isOverlay(nic) ? domainOf(nic.network ?? "") : []));
  return [`blixard.dns=${ipv4Text(rangeOf(address).first + 1)}`, `blixard.search=${domains.join(",")}`];
}

/**
 * Copies the disk of the image for this VM, unless it has its disk already: data that the guest has written is kept.
 */
async function ownDisk(spec: VmSpec, disk: ImageDisk, dir: RunDir): Promise<void> {
  const { name, image } = spec;
  try {
    await volumeOf(dir).makeFromImage(spec, disk);
  } catch (error) {
    if (!(error instanceof UserError) || error.code === "POOL_UNAVAILABLE") throw error;
    throw new UserError(
      error.code,
      `VM ${name}: the disk of its image ${image} is damaged on this worker: ${error.message}`,
      { next: `Run: blixard image pull ${image}` },
    );
  }
}

/**
 * Reads what QEMU recorded about its end. With `-no-reboot`, a panic and a reboot both result in `guest-reset`; only
 * the output of the kernel on the console distinguishes them. The signal that terminated QEMU is only on stderr.
 */
async function readExitRecord(dir: RunDir): Promise<ExitRecord> {
  const reason = shutdownReason((await readTail(dir, "events.out")).text);
  switch (reason) {
    case "guest-shutdown":
      return { shutdown: "guest-shutdown", signal: null };
    case "guest-panic":
      return { shutdown: "guest-panic", signal: null };
    case "guest-reset": {
      return { shutdown: (await panicLine(dir)) === null ? "guest-reset" : "guest-panic", signal: null };
    }
    case "host-qmp-quit":
      return { shutdown: "host-quit", signal: null };
    case "host-signal":
      return { shutdown: "host-signal", signal: terminatingSignal((await readTail(dir, "driver.log")).text) };
    default:
      return { shutdown: null, signal: null };
  }
}

/**
 * Returns the reason of the first SHUTDOWN event that QEMU recorded (qapi/run-state.json: ShutdownCause). A second one
 * is that of the daemon, which ends a QEMU that has outlived its guest.
 */
export function shutdownReason(events: string): string | null {
  const line = events.split("\n").find((it) => it.includes('"SHUTDOWN"'));
  return line === undefined ? null : (/"reason": ?"([a-z-]+)"/.exec(line)?.[1] ?? null);
}

const signalNames: Readonly<Record<string, string>> = { "1": "SIGHUP", "2": "SIGINT", "15": "SIGTERM" };

/** Returns the signal that terminated QEMU, according to its stderr. */
export function terminatingSignal(stderr: string): string | null {
  return signalNames[/terminating on signal (\d+)/.exec(stderr)?.[1] ?? ""] ?? null;
}

/** VMs have a PATH of their own. The QEMU that runs them must be the one that the daemon has asked. */
function program(options: Pick<QemuDriverOptions, "qemu">): string {
  const name = "qemu-system-x86_64";
  const directories = (process.env["PATH"] ?? "").split(":").filter((directory) => directory.startsWith("/"));
  return options.qemu ?? directories.map((directory) => join(directory, name)).find((path) => existsSync(path)) ?? name;
}
