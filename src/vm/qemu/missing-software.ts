/** Finds out which packages a machine lacks to run VMs. */

import { existsSync } from "node:fs";
import { join } from "node:path";

import { UserError } from "../../base/errors.ts";
import { toolPath } from "../network/tools.ts";
import { findKvmObstacle } from "./accelerator.ts";
import { findBusybox, findGuestKernel } from "./guest-image.ts";
import { lackingPackages } from "./qemu-description.ts";

export interface MissingPackage {
  /** Its name in Debian and Ubuntu. */
  readonly name: string;
  readonly purpose: string;
  /** Without it, the daemon starts no VM of the driver `qemu`. */
  readonly isRequired: boolean;
}

const programs = [
  { program: "qemu-system-x86_64", name: "qemu-system-x86", purpose: "VMs", isRequired: true },
  { program: "qemu-img", name: "qemu-utils", purpose: "cloud images and second copies", isRequired: false },
  { program: "nft", name: "nftables", purpose: "outbound traffic of guests", isRequired: false },
  { program: "ip", name: "iproute2", purpose: "private networks and bridges", isRequired: false },
  { program: "swtpm", name: "swtpm", purpose: "VMs with a TPM", isRequired: false },
  { program: "ssh", name: "openssh-client", purpose: "`vm ssh`", isRequired: false },
] as const;

export async function missingSoftware() {
  const isThere = (program: string): boolean => toolPath.split(":").some((place) => existsSync(join(place, program)));
  const absent: readonly MissingPackage[] = programs.filter(({ program }) => !isThere(program));
  const firmware = lackingPackages().includes("ovmf") ? [{ name: "ovmf", purpose: "UEFI", isRequired: false }] : [];
  const busybox = (await problemOf(findBusybox())) === null ? [] : [staticBusybox];
  return {
    packages: [...absent, ...firmware, ...busybox],
    // No package is named for it: one that is installed would change what the machine boots.
    kernelProblem: await problemOf(findGuestKernel()),
    withoutKvm: await findKvmObstacle(),
  };
}

const staticBusybox: MissingPackage = { name: "busybox-static", purpose: "the built-in guest", isRequired: true };

function problemOf(finding: Promise<unknown>): Promise<UserError | null> {
  return finding.then(
    () => null,
    (error: unknown) => (error instanceof UserError ? error : Promise.reject(error as Error)),
  );
}
