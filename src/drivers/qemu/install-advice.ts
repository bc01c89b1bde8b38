/** Says how to get what a worker lacks for VMs. `osRelease` is the content of /etc/os-release. */

import { existsSync, readFileSync } from "node:fs";

/** Where the daemon looks for a kernel package that was unpacked. */
export const unpackedKernels = "/opt/blixard-kernel";

const readOsRelease = (): string => (existsSync("/etc/os-release") ? readFileSync("/etc/os-release", "utf8") : "");
const familyOf = (osRelease: string): string => osRelease.match(/^ID(_LIKE)?=.*/gm)?.join(" ") ?? "";

/** `name` is the package in Debian and Ubuntu. `description` is for other systems. */
export function installAdvice(name: string, description: string, osRelease = readOsRelease()): string {
  return /ubuntu|debian/.test(familyOf(osRelease))
    ? `Run: apt-get install -y --no-install-recommends ${name}`
    : `Install ${description}.`;
}

/**
 * Never advises to install a kernel. GRUB would boot it, and a kernel for guests has no drivers for the disks and
 * network cards of a physical machine.
 */
export function kernelAdvice(osRelease = readOsRelease()): string {
  const family = familyOf(osRelease);
  if (!/ubuntu|debian/.test(family))
    return `Unpack a kernel with virtio modules into ${unpackedKernels}: boot/vmlinuz-VERSION and lib/modules/VERSION.`;
  const name = family.includes("ubuntu") ? "linux-image-virtual" : "linux-image-cloud-amd64";
  const packages = `apt-cache depends --recurse --important ${name} | grep -E '^linux-(image|binary|modules)-[0-9]'`;
  const unpack = `for deb in *.deb; do dpkg-deb -x $deb ${unpackedKernels}; done`;
  return `Unpack a kernel for guests, which this machine does not boot. Run as root: cd "$(mktemp -d)" && apt-get download $(${packages}) && ${unpack}`;
}
