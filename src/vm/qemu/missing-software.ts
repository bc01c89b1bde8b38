/** Finds out which packages a machine lacks to run VMs. */

import { existsSync } from "node:fs";
import { join } from "node:path";

import { UserError } from "../../base/errors.ts";
import { toolPath } from "../network/tools.ts";
import { findKvmObstacle } from "./accelerator.ts";
import { findGuestParts, findKernel, kernelPackage } from "./guest-image.ts";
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
  return { packages: [...absent, ...firmware, ...(await missingGuestParts())], withoutKvm: await findKvmObstacle() };
}

async function missingGuestParts(): Promise<readonly MissingPackage[]> {
  const problemOf = (finding: Promise<unknown>): Promise<string | null> =>
    finding.then(
      () => null,
      (error: unknown) => (error instanceof UserError ? error.message : Promise.reject(error as Error)),
    );
  const problem = await problemOf(findGuestParts());
  if (problem === null) return [];
  const lacksKernel = (await problemOf(findKernel("/boot"))) !== null || !problem.includes("busybox");
  const lacksBusybox = problem.includes("busybox") || !existsSync("/bin/busybox");
  const names = [...(lacksKernel ? [kernelPackage()] : []), ...(lacksBusybox ? ["busybox-static"] : [])];
  return names.map((name) => ({ name, purpose: "the built-in guest", isRequired: true }));
}
