/**
 * Builds the command line of QEMU. Every value in a `key=value,…` option is escaped by `option`. The paths in such
 * options are relative to the run directory, so they need no escaping and are short enough for sockets.
 */

import { dirname, join } from "node:path";

import { UserError } from "../../base/errors.ts";
import { nvramOffsets, tpmBytes, variablesBytes } from "../../base/nvram-format.ts";
import type { DiskBoot } from "../../core/state-machine/model/vms/image-record.ts";
import type { PcSettings } from "../../core/state-machine/model/vms/pc-settings.ts";
import type { Incoming, PublishedPort, VmDisk } from "../../core/state-machine/model/records.ts";
import { macOf, userAddress } from "../../core/state-machine/model/networks/nic.ts";
import {
  attachedDisks,
  diskLimit,
  type Range,
  disksOf,
  rootDisk,
  type Volume,
} from "../../core/state-machine/model/disks/volume-layout.ts";
import { firstDescriptor } from "../confinement/confined-command.ts";
import { ownName } from "../confinement/confined-directory.ts";
import { arrivingVolume } from "../disks/volumes/volume-file.ts";
import { volumeFile } from "../run-directory.ts";
import { hostModel, hypervOptions, processorOption } from "./processor-model.ts";
import { guestAgentSocket } from "./guests/qemu-guest-agent.ts";
import { seedFile } from "./guests/seed.ts";
import { isUuid, isVmName } from "../vm-name.ts";

/** Socket in the run directory. QEMU connects to it for sending, and listens on it for receiving (`-incoming`). */
export const memorySocket = "memory.sock";

/** Socket of the VNC server in the run directory. */
export const screenSocket = "vnc.sock";

export type QemuMachine = MachineBase & (KernelStart | DiskStart);

interface MachineBase {
  readonly name: string;
  readonly uuid: string;
  readonly accel: "kvm" | "tcg";
  readonly cpus: number;
  /** Processor model. Default: `host`. */
  readonly model?: string | undefined;
  readonly memoryMib: number;
  /** The volume with its disks. Absent: the VM has none. */
  readonly volume?: Volume | undefined;
  /** The file of the volume, relative to the run directory. Default: that of a VM without a pool. */
  readonly volumeFile?: string;
  /** The protocol node of a volume in Ceph, which replaces the file. The guest then waits for `cont`. */
  readonly cephNode?: object | undefined;
  /** QEMU bypasses the page cache for the volume (`direct-io.ts`). */
  readonly isDirect?: boolean;
  /** The guest does not run until the VM has received its memory. */
  readonly incoming?: Incoming;
  /** Default: one interface on the user network. */
  readonly nics?: readonly QemuNic[];
  /** The kernel of the worker passes the packets of tap devices to the guest. */
  readonly hasVhost?: boolean;
  /** QEMU runs without root: its sockets are in `own/`, and the launcher opens its taps and writes its pid. */
  readonly isConfined?: boolean;
  /** Only for a machine like a PC. `pc-arguments.ts` has the arguments for the other settings. */
  readonly pc?: PcSettings;
}

export interface QemuNic {
  readonly mac: string;
  /** Default: the position in the list. */
  readonly slot?: number | undefined;
  /** Tap device on a bridge of this machine; absent: QEMU's user network. */
  readonly tap?: string;
  /** The MTU that the device tells the guest. Default: none. */
  readonly mtu?: number;
  /** Published ports, for an interface on the user network. */
  readonly publish?: readonly PublishedPort[];
  /** One of its published ports is below 1024, which may also be one that the firewall rules close at first. */
  readonly hasLowPorts?: boolean;
  /**
   * The guest may reach other machines through the user network. The caller protects this machine from it
   * (`user-network.ts`).
   */
  readonly hasAccess?: boolean;
}

/** QEMU starts the kernel in a small machine without PCI. */
interface KernelStart {
  readonly boot?: undefined;
  /** Absolute paths. */
  readonly kernel: string;
  readonly initrd: string;
  readonly kernelArguments: readonly string[];
}

/** The firmware starts the boot loader of the disk in a machine like a PC, for which most images are made. */
interface DiskStart {
  readonly boot: DiskBoot;
  /** Absolute path of an ISO image, for a CD-ROM drive. */
  readonly iso?: string | undefined;
  /** The firmware tries that image before the disk. */
  readonly bootsIso?: boolean;
  /** Whether the guest gets a disk with the settings for its first boot. Default: yes. */
  readonly seed?: boolean;
}

/**
 * QEMU must be started without privileges that it would drop: with both `-runas` and `elevateprivileges=deny` it dies
 * (SIGSYS).
 */
export const sandbox = "on,obsolete=deny,elevateprivileges=deny,spawn=deny,resourcecontrol=deny";

/**
 * Returns the arguments, without the program. Throws INVALID_ARGUMENT for values that a command line cannot contain.
 */
export function qemuArguments(machine: QemuMachine): readonly string[] {
  const { name, uuid, accel, cpus, memoryMib, boot, volume, model = hostModel, incoming = "none", pc = {} } = machine;
  if (!isVmName(name)) throw refuse("name", name);
  if (!isUuid(uuid)) throw refuse("uuid", uuid);
  if (!/^\w[\w.-]*$/.test(model)) throw refuse("processor model", model);
  /** The devices of a machine without PCI have other names. */
  const bus = boot === undefined ? "device" : "pci";
  const hasHyperv = pc.hyperv === true && accel === "kvm";
  const diskBus = boot === undefined || pc.diskBus === undefined || pc.diskBus === "virtio" ? bus : pc.diskBus;
  const own = (socket: string): string => (machine.isConfined === true ? join(ownName, socket) : socket);
  const logged = { logfile: "console.log", logappend: "on" };
  // prettier-ignore
  return [
    "-name", option({ guest: name }),
    "-uuid", uuid,
    ...(boot === undefined ? kernelArguments(accel, machine) : diskBootArguments(accel, boot, pc, own(screenSocket))),
    "-cpu", [processorOption(model, accel, incoming !== "none"), ...(hasHyperv ? [hypervOptions] : [])].join(","),
    "-m", `${whole("memoryMib", memoryMib)}M`,
    "-smp", String(whole("cpus", cpus)),
    "-nodefaults", "-no-user-config", "-nographic",
    "-chardev", `socket,${option({ id: "ser0", path: own("serial.sock"), server: "on", wait: "off", ...logged })}`,
    "-serial", "chardev:ser0",
    "-qmp", `unix:${own("qmp.sock")},server=on,wait=off`,
    // A second monitor without a client: it reads one command from events.in and writes all events to events.out. So
    // the SHUTDOWN event is on disk even if no daemon was running.
    "-chardev", `pipe,${option({ id: "events", path: "events" })}`,
    "-qmp", "chardev:events",
    ...(machine.isConfined === true ? [] : ["-pidfile", "pid"]),
    "-device", `virtio-serial-${bus}`,
    "-chardev", `socket,${option({ id: "agent0", path: own("agent.sock"), server: "on", wait: "off" })}`,
    "-device", `virtserialport,${option({ chardev: "agent0", name: "blixard.agent.0" })}`,
    "-device", `virtio-rng-${bus}`,
    ...slotArguments(bus, machine.nics ?? [{ mac: macOf({}, 0, uuid) }], machine),
    ...(volume === undefined ? [] : volumeArguments(diskBus, volume, machine)),
    ...(boot === undefined ? [] : [...isoArguments(machine), ...(machine.seed === false ? [] : seedDisk)]),
    ...(boot === undefined ? [] : agentPort(own(guestAgentSocket))),
    ...(incoming !== "none" ? ["-incoming", `unix:${own(memorySocket)}`] : []),
    ...(incoming !== "none" || machine.cephNode !== undefined ? ["-S"] : []),
    // Only QEMU may write the final TPM state to a volume in Ceph, so QEMU must stay after the guest's shutdown.
    ...(machine.cephNode !== undefined && pc.tpm === true ? ["-no-shutdown"] : []),
    "-sandbox", sandbox,
  ];
}

function kernelArguments(accel: string, { kernel, initrd, kernelArguments: words }: KernelStart): readonly string[] {
  const clocks = accel === "kvm" ? { pit: "off", pic: "off" } : {}; // KVM has its own clock
  // prettier-ignore
  return [
    "-M", `microvm,${option({ accel, acpi: "on", pcie: "off", usb: "off", rtc: "on", ...clocks })}`,
    "-no-reboot",
    "-kernel", absolutePath("kernel", kernel),
    "-initrd", absolutePath("initrd", initrd),
    "-append", words.map(kernelWord).join(" "),
    "-device", "i8042", // ctrl-alt-del
  ];
}

/** UEFI for VMs without the setting `firmware`. Its variables are not kept, so it starts `EFI/BOOT/BOOTX64.EFI`. */
export const uefiFirmware = "/usr/share/ovmf/OVMF.fd";

/** The guest may reboot: its upgrades and first boots do. */
function diskBootArguments(
  accel: string,
  { firmware, machine }: DiskBoot,
  pc: PcSettings,
  screen: string,
): readonly string[] {
  // prettier-ignore
  return [
    "-M", pc.machineType ?? machine,
    // By default QEMU takes up to 1 GiB for translated code.
    "-accel", accel === "tcg" ? "tcg,tb-size=256" : accel,
    ...(firmware === "uefi" && pc.firmware === undefined ? ["-bios", uefiFirmware] : []),
    "-device", "VGA",
    "-vnc", `unix:${screen}`,
  ];
}

/** By default the firmware tries the disk first, so it boots the ISO image only until a system is installed. */
function isoArguments({ iso: path, bootsIso = false }: DiskStart): readonly string[] {
  if (path === undefined) return [];
  const filename = absolutePath("ISO image", path);
  // prettier-ignore
  return [
    "-blockdev", JSON.stringify({ driver: "file", "node-name": "iso", filename, "read-only": true }),
    "-device", `ide-cd,${option({ drive: "iso", bus: "ide.0", bootindex: bootsIso ? "0" : "2" })}`,
  ];
}

/** The settings for the first boot. They are on no CD-ROM, because cloud kernels have no driver for one. */
// prettier-ignore
const seedDisk: readonly string[] = [
  "-blockdev", JSON.stringify({ driver: "file", "node-name": "seed", filename: seedFile, "read-only": true }),
  "-device", `virtio-blk-pci,${option({ drive: "seed", serial: "seed" })}`,
];

/** The port for QEMU's guest agent. */
// prettier-ignore
const agentPort = (path: string): readonly string[] => [
  "-chardev", `socket,${option({ id: "ga0", path, server: "on", wait: "off" })}`,
  "-device", `virtserialport,${option({ chardev: "ga0", name: "org.qemu.guest_agent.0" })}`,
];

/** Joins `key=value` pairs in the format of QemuOpts, in which a comma in a value is doubled. */
export function option(pairs: Readonly<Record<string, string>>): string {
  return Object.entries(pairs)
    .map(([key, value]) => `${key}=${escapeValue(value)}`)
    .join(",");
}

/** Escapes a value for QemuOpts. Refuses control characters, which cannot be escaped. */
function escapeValue(value: string): string {
  if (hasControl(value)) throw refuse("option value", value);
  return value.replaceAll(",", ",,");
}

/**
 * QEMU gives devices their places on the bus in the order of its arguments. So a free slot before an interface gets a
 * stand-in: another random number generator, which every guest has once, and which can migrate.
 */
function slotArguments(bus: "device" | "pci", nics: readonly QemuNic[], machine: MachineBase): readonly string[] {
  const slots = nics.map(({ slot }, index) => slot ?? index);
  return Array.from({ length: Math.max(-1, ...slots) + 1 }, (_, slot) => {
    const index = slots.indexOf(slot);
    const nic = nics[index];
    return nic === undefined ? ["-device", `virtio-rng-${bus}`] : nicArguments(bus, nic, index, machine);
  }).flat();
}

function nicArguments(bus: "device" | "pci", nic: QemuNic, index: number, machine: MachineBase): readonly string[] {
  const id = `n${index}`;
  const { nicModel = "virtio" } = machine.pc ?? {};
  const isVirtio = nicModel === "virtio";
  const hasVhost = isVirtio && machine.hasVhost === true;
  const descriptors = machine.isConfined === true ? nicDescriptors(index) : null;
  // Other models learn the MTU by DHCP.
  const mtu = nic.mtu === undefined || !isVirtio ? {} : { host_mtu: String(whole("MTU", nic.mtu)) };
  // An empty `romfile` prevents a boot from the network.
  const device = option({ netdev: id, mac: nic.mac, ...(bus === "pci" && { romfile: "" }), ...mtu });
  return [
    "-netdev",
    nic.tap === undefined ? userNetwork(id, nic) : onTap(id, nic.tap, hasVhost, descriptors),
    "-device",
    `${isVirtio ? `virtio-net-${bus}` : nicModel},${device}`,
  ];
}

/** Returns the descriptors that a confined QEMU inherits for an interface. */
export function nicDescriptors(index: number): { readonly tap: number; readonly vhost: number } {
  const tap = firstDescriptor + 1 + 2 * index;
  return { tap, vhost: tap + 1 };
}

/** The daemon attaches the tap device to its bridge, so QEMU runs no script for it. QEMU makes one that is missing. */
function onTap(
  id: string,
  tap: string,
  hasVhost: boolean,
  inherited: ReturnType<typeof nicDescriptors> | null,
): string {
  if (!/^[a-z0-9]{1,15}$/.test(tap)) throw refuse("tap device", tap);
  const device =
    inherited === null
      ? { ifname: tap, script: "no", downscript: "no" }
      : { fd: String(inherited.tap), ...(hasVhost && { vhostfd: String(inherited.vhost) }) };
  return `tap,${option({ id, ...device, ...(hasVhost && { vhost: "on" }) })}`;
}

/**
 * With `restrict`, the guest reaches nothing. Otherwise it could reach the services on the loopback interface of the
 * host, including the daemon. Published ports work in both cases.
 */
function userNetwork(id: string, { hasAccess = false, publish = [] }: QemuNic): string {
  return ["user", option({ id, ...(hasAccess ? {} : { restrict: "on" }) }), ...publish.map(forward)].join(",");
}

/** Publishes a port: `hostfwd=tcp:127.0.0.1:8080-10.0.2.15:80`. The guest has this address in QEMU's user network. */
function forward({ protocol, address, port, guestPort }: PublishedPort): string {
  if (!/^[\d.]+$/.test(address) || (protocol !== "tcp" && protocol !== "udp"))
    throw refuse("published port", `${protocol}:${address}`);
  return option({
    hostfwd: `${protocol}:${address}:${whole("port", port)}-${userAddress}:${whole("port", guestPort)}`,
  });
}

/** Name of the block node of the volume. QMP commands about the disk refer to it. */
export const volumeNode = "top";
/** Block node between several disks and the volume. A filter is inserted below it, for all of them at once. */
export const frontNode = "front";
/** Prefix of the block node of each disk in a volume with several. The disk's offset in MiB follows. */
export const rangePrefix = "range-";

/**
 * A single disk of a machine without PCI is the volume itself. Otherwise, disks are ranges of it, so that the machine
 * can get others while it runs:
 *
 *     device ── range-0 ────┐
 *                           ├── front ── top (disk.raw)
 *     device ── range-100 ──┘
 */
function volumeArguments(bus: Bus, volume: Volume, machine: MachineBase): readonly string[] {
  const { incoming, isDirect, cephNode, volumeFile: file = volumeFile } = machine;
  const filename = incoming === "memory-and-disk" ? join(dirname(file), arrivingVolume) : file;
  const own =
    cephNode === undefined
      ? volumeBlockdev(volumeNode, filename, isDirect)
      : rawOver(volumeNode, connectionOf(cephNode, connectionNodes.first));
  const top = ["-blockdev", JSON.stringify(own)];
  if (bus === "device" && volume.disks === undefined)
    return [...top, "-device", option({ driver: "virtio-blk-device", ...singleDisk, ...onError })];
  return [
    ...top,
    ...(cephNode === undefined ? [] : ["-blockdev", JSON.stringify(connectionOf(cephNode, connectionNodes.spare))]),
    "-blockdev",
    JSON.stringify(frontOf(volumeNode)),
    ...controllers[bus],
    // Detached disks get nodes too, because a live migration also transfers them.
    ...nodeRanges(volume).flatMap((range) => ["-blockdev", JSON.stringify(rangeOf(range))]),
    // Without `share-rw`, QEMU lets only one device write to the volume. Each writes only to its own range.
    ...attachedDisks(volume).flatMap((disk) => ["-device", option({ ...diskDevice(bus, disk), "share-rw": "on" })]),
  ];
}

/** Options of a file node. */
export const directIo = { aio: "io_uring", cache: { direct: true } } as const;

/** The lock keeps a second process from the volume. Some builds of QEMU take it only if they are asked to. */
export function volumeFileNode(filename: string) {
  return { driver: "file", filename, discard: "unmap", locking: "on" } as const;
}

/** The file of the volume, with this name for its node. */
export function volumeBlockdev(node: string, filename: string, isDirect = false): object {
  return rawOver(node, { ...volumeFileNode(filename), "node-name": `${node}-file`, ...(isDirect && directIo) });
}

/** Each connection to a volume in Ceph has its own address. `ceph-growth.ts` explains the spare one. */
export const connectionNodes = { first: `${volumeNode}-file`, spare: "spare" } as const;

/** Returns how often a QEMU with these arguments opens its volume in Ceph. */
export function connectionsIn(argv: readonly string[]): number {
  const nodes = argv.filter((_, index) => argv[index - 1] === "-blockdev").join();
  return Object.values(connectionNodes).filter((node) => nodes.includes(`"node-name":"${node}"`)).length;
}

/** With `direct`, Ceph's library has no cache: a write is durable when it is done, and both connections see it. */
function connectionOf(cephNode: object, node: string): object {
  return { ...cephNode, "node-name": node, discard: "unmap", cache: { direct: true } };
}

/** `file` is a node, or the name of one. */
export function rawOver(node: string, file: object | string): object {
  return { driver: "raw", "node-name": node, discard: "unmap", file };
}

export function frontOf(file: string): object {
  return rawOver(frontNode, file);
}

export function rangeNode({ offsetMib }: Pick<Range, "offsetMib">): string {
  return `${rangePrefix}${offsetMib}`;
}

/** Each part of the NVRAM has its own node, because the firmware needs one of the exact size. */
export function nvramRanges({
  offsetMib,
}: Pick<Range, "offsetMib">): Readonly<Record<keyof typeof nvramOffsets, Range>> {
  const part = (offset: number, bytes: number): Range => ({
    offsetMib: offsetMib + offset / mebibyte,
    diskMib: bytes / mebibyte,
  });
  const { uefi, secure, tpm } = nvramOffsets;
  return { uefi: part(uefi, variablesBytes), secure: part(secure, variablesBytes), tpm: part(tpm, tpmBytes) };
}

/** Returns the ranges that have block nodes. A live migration sends these. */
export function nodeRanges(volume: Volume): readonly Range[] {
  return [...disksOf(volume), ...(volume.nvram === undefined ? [] : Object.values(nvramRanges(volume.nvram)))];
}

/** While a live migration sends a range, its writers use a filter above it, whose name begins with this. */
export const mirroredPrefix = "mirrored-";

export function rangeOf({ offsetMib, diskMib }: Range): object {
  const range = { offset: offsetMib * mebibyte, size: diskMib * mebibyte };
  return { driver: "raw", "node-name": rangeNode({ offsetMib }), discard: "unmap", ...range, file: frontNode };
}

/** The device of a disk that is the volume itself. */
const singleDisk = { id: "disk", drive: volumeNode, serial: rootDisk } as const;

/** The device of a range, apart from `share-rw`. The guest sees the name of the disk as its serial number. */
export function diskDevice(bus: Bus, disk: VmDisk): Readonly<Record<string, string>> {
  const { name, port } = disk;
  return {
    driver: { device: "virtio-blk-device", pci: "virtio-blk-pci", scsi: "scsi-hd", sata: "ide-hd" }[bus],
    id: devicePrefix + name,
    drive: rangeNode(disk),
    serial: name,
    ...onError,
    ...(bus !== "device" && port === 0 && { bootindex: "1" }),
    ...(bus === "pci" && port > 0 && { bus: `${portPrefix}${port}` }),
    ...(bus === "scsi" && { bus: `${scsiController}.0`, "scsi-id": String(port) }),
    ...(bus === "sata" && { bus: `sata${Math.floor(port / sataPorts)}.${port % sataPorts}` }),
  };
}

/** `device` and `pci` are virtio, in a machine without and with PCI. */
export type Bus = "device" | "pci" | "scsi" | "sata";
export const scsiController = "scsi";
const sataPorts = 6;
const mebibyte = 1024 * 1024;

/** Names of the devices of disks begin with this. */
export const devicePrefix = "disk-";
export const portPrefix = "port";

/** On every error of a disk QEMU pauses the guest, which would otherwise damage its file systems. */
const onError = { werror: "stop", rerror: "stop" } as const;

/**
 * A machine like a PC gets and loses disks on these ports while it runs. They have fixed addresses, so other devices
 * have the same addresses as without them.
 */
const diskPorts: readonly string[] = Array.from({ length: diskLimit - 1 }, (_, index) => {
  const port = index + 1;
  const addr = `${16 + (index >> 3)}.${index & 7}`;
  const number = { id: `${portPrefix}${port}`, chassis: String(port), slot: String(port) };
  return ["-device", `pcie-root-port,${option({ ...number, addr, multifunction: "on" })}`];
}).flat();

/** The controller of the chipset is for the CD drives. */
const controllers: Readonly<Record<Bus, readonly string[]>> = {
  device: [],
  pci: diskPorts,
  scsi: ["-device", `virtio-scsi-pci,id=${scsiController},addr=0x1a`],
  sata: ["-device", "ich9-ahci,id=sata0,addr=0x1a", "-device", "ich9-ahci,id=sata1,addr=0x1b"],
};

/**
 * `-kernel` and `-initrd` use the whole argument as a path. It must be absolute, so that it cannot be mistaken for an
 * option.
 */
function absolutePath(what: string, path: string): string {
  if (!path.startsWith("/") || hasControl(path)) throw refuse(what, path);
  return path;
}

/** Validates one kernel argument: printable ASCII without spaces, which would split it. */
function kernelWord(word: string): string {
  if (!/^[\x21-\x7e]+$/.test(word)) throw refuse("kernel argument", word);
  return word;
}

function whole(what: string, value: number): number {
  if (!Number.isSafeInteger(value) || value < 1) throw refuse(what, String(value));
  return value;
}

function hasControl(text: string): boolean {
  // eslint-disable-next-line no-control-regex
  return /[\x00-\x1f\x7f]/.test(text);
}

function refuse(what: string, value: string): UserError {
  return new UserError("INVALID_ARGUMENT", `the ${what} ${JSON.stringify(value)} cannot stand on a QEMU command line`);
}
