/** Finds out which packages a machine lacks to run VMs. */

import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";

import { UserError } from "../../base/errors.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { toolPath } from "../network/tools.ts";
import { findKvmObstacle } from "./accelerator.ts";
import { findBusybox, findGuestKernel } from "./guests/guest-image.ts";
import { appArmorObstacle, type PcObstacle } from "./pc-obstacles.ts";
import { lackingPackages } from "./qemu-description.ts";
import { findSwtpm } from "./tpm.ts";

export interface MissingPackage {
  /** Its name in Debian and Ubuntu. */
  readonly name: string;
  readonly purpose: string;
  /** Without it, the daemon starts no VM of the driver `qemu`. */
  readonly isRequired: boolean;
}

const programs = [
  { program: "qemu-system-x86_64", name: "qemu-system-x86", purpose: "VMs", isRequired: true },
  { program: "qemu-img", name: "qemu-utils", purpose: "cloud images and replicas", isRequired: false },
  { program: "nft", name: "nftables", purpose: "outbound traffic of guests", isRequired: false },
  { program: "ip", name: "iproute2", purpose: "private networks and bridges", isRequired: false },
  { program: "swtpm", name: "swtpm", purpose: "VMs with a TPM", isRequired: false },
  { program: "ssh", name: "openssh-client", purpose: "`vm ssh`", isRequired: false },
] as const;

export async function missingSoftware() {
  const isThere = (program: string): boolean =>
    toolPath.split(":").some((directory) => existsSync(join(directory, program)));
  const absent: readonly MissingPackage[] = programs.filter(({ program }) => !isThere(program));
  const firmware = lackingPackages().includes("ovmf") ? [{ name: "ovmf", purpose: "UEFI", isRequired: false }] : [];
  const busybox = (await problemOf(findBusybox())) === null ? [] : [staticBusybox];
  return {
    packages: [...absent, ...firmware, ...busybox],
    // Suggest no kernel package, because installing one would change what the machine boots.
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

/** Returns what keeps the VMs of this data directory from using a TPM. A VM with Secure Boot is warned at its start. */
export async function pcObstacles(dataDir: string): Promise<readonly PcObstacle[]> {
  return [await tpmObstacle(dataDir)].filter((obstacle) => obstacle !== null);
}

async function tpmObstacle(dataDir: string): Promise<PcObstacle | null> {
  const swtpm = findSwtpm();
  // A user who administers the daemon may have no access to its directory.
  const probe =
    swtpm === undefined
      ? null
      : await mkdtemp(join(dataDir, "probe-")).catch(fallBack(null, "absent", "denied", "disk-full"));
  if (swtpm === undefined || probe === null) return null;
  try {
    await mkdir(join(probe, "tpm"), { mode: 0o700 });
    return await appArmorObstacle(swtpm, dataDir, join(probe, "tpm"));
  } finally {
    await rm(probe, { recursive: true, force: true });
  }
}
