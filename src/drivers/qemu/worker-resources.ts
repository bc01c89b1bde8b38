/** Gives a guest folders and PCI devices of this worker. */

import { existsSync, readlinkSync, statSync } from "node:fs";
import { basename, join } from "node:path";

import { UserError } from "../../base/errors.ts";
import { either, flag, withFlags } from "../../base/flagged-text.ts";
import type { Phrase } from "../../base/phrase.ts";
import { hangMs } from "../../base/time-limits.ts";
import type { SharedFolder, VmSpec } from "../../core/state-machine/model/records.ts";
import type { VmCommand } from "../mechanism.ts";

/** The program for shared folders of Debian 12, and that of newer versions. */
const sharers = ["/usr/lib/qemu/virtiofsd", "/usr/libexec/virtiofsd"] as const;

/** Throws `UserError` if this worker does not have what the VM uses. `root` is for tests. */
export function requireResources({ name, folders = [], devices = [] }: VmSpec, root = "/"): void {
  const refuse = (what: string, next: string | Phrase): never => {
    throw new UserError("DRIVER_UNAVAILABLE", `VM ${name}: ${what}`, { next });
  };
  for (const { path } of folders)
    if (statSync(join(root, path), { throwIfNoEntry: false })?.isDirectory() !== true)
      refuse(
        `this worker has no folder ${path}`,
        either("Create it", withFlags`place the VM on another worker with ${flag("node")}`),
      );
  if (folders.length > 0 && !sharers.some((path) => existsSync(join(root, path))))
    refuse(
      "folders cannot be shared without virtiofsd",
      "Run on this worker: `apt-get install -y virtiofsd`. On Debian 12, the package is qemu-system-common.",
    );
  if (folders.length > 0 && process.getuid?.() !== 0)
    refuse(
      "folders can be shared only by a daemon of root",
      either("Start the daemon as root", withFlags`leave out ${flag("share")}`),
    );
  for (const address of devices) {
    const device = join(root, "sys/bus/pci/devices", address);
    if (!existsSync(device)) refuse(`this worker has no PCI device ${address}`, "`lspci -D` lists the devices.");
    if (!existsSync(join(root, "dev/vfio/vfio")) || !existsSync(join(device, "iommu_group")))
      refuse(
        `the device ${address} cannot be passed on, because this worker has no VFIO`,
        "Switch on the IOMMU in the firmware, add `intel_iommu=on` to the kernel's command line, and run `modprobe vfio-pci`.",
      );
    const driver = existsSync(join(device, "driver")) ? basename(readlinkSync(join(device, "driver"))) : "no driver";
    if (driver !== "vfio-pci")
      refuse(
        `the device ${address} is used by this worker (${driver})`,
        `Give it to VFIO: \`driverctl set-override ${address} vfio-pci\`.`,
      );
  }
}

const socketOf = ({ name }: SharedFolder): string => `share-${name}.sock`;

/** Returns the arguments of QEMU. The programs that share folders need access to the memory of the guest. */
export function resourceArguments(
  folders: readonly SharedFolder[],
  devices: readonly string[],
  memoryMib: number,
): readonly string[] {
  const memory = [
    "-object",
    `memory-backend-memfd,id=ram,size=${memoryMib}M,share=on`,
    "-machine",
    "memory-backend=ram",
  ];
  return [
    ...(folders.length === 0 ? [] : memory),
    ...folders.flatMap((folder, index) => [
      "-chardev",
      `socket,id=share${index},path=${socketOf(folder)}`,
      "-device",
      `vhost-user-fs-pci,chardev=share${index},tag=${folder.name}`,
    ]),
    ...devices.flatMap((address) => ["-device", `vfio-pci,host=${address}`]),
  ];
}

/**
 * Starts a program for each folder, waits until it listens, and becomes the VM. The programs end with their connection
 * to the VM. The newer program deprecates the only options that the older one knows.
 */
const script = `
case $("$0" --help 2>&1) in
  *--shared-dir*) source=--shared-dir= cache=--cache=auto ;;
  *) source=-osource= cache=-ocache=auto ;;
esac
while [ "$1" != -- ]; do
  rm -f "$1"
  "$0" --socket-path="$1" "$source$2" $cache &
  tries=0
  while [ ! -S "$1" ] && [ $tries -lt ${hangMs / 50} ] && kill -0 $!; do sleep 0.05; tries=$((tries + 1)); done
  shift 2
done
shift
exec "$@"`;

/** Returns the command of a VM with shared folders. */
export function sharingFolders(command: VmCommand, folders: readonly SharedFolder[]): VmCommand {
  if (folders.length === 0) return command;
  const sharer = sharers.find((path) => existsSync(path)) ?? sharers[0];
  const shares = folders.flatMap((folder) => [socketOf(folder), folder.path]);
  return { ...command, file: "/bin/sh", argv: ["-c", script, sharer, ...shares, "--", command.file, ...command.argv] };
}
