/** Opens the drivers, networks and images of this machine, by the settings of the daemon. */

import { stat } from "node:fs/promises";
import { join } from "node:path";
import type { ImageManifest } from "../../core/state-machine/model/vms/image-record.ts";
import type { DriverName } from "../../core/state-machine/model/records.ts";
import { buildText } from "../../base/os/build-info.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import type { VmDriver } from "../../drivers/driver.ts";
import { hashOf, ImageStore } from "../../drivers/images/image-store.ts";
import { MachineNetworks } from "../../drivers/network/machine-networks.ts";
import { processDriver } from "../../drivers/process-driver.ts";
import { findProgramUser } from "../../drivers/confinement/program-user.ts";
import { defaultGuestImage } from "../../drivers/qemu/guests/guest-image.ts";
import { qemuDriver, type QemuDriverOptions } from "../../drivers/qemu/qemu-driver.ts";
import { resolversHere } from "../../base/os/resolv-conf.ts";
import { runnerDriver } from "../../drivers/runner-driver.ts";
import { build } from "./build.ts";
import type { DaemonConfig } from "./config.ts";

/** Creates the VM drivers. */
export async function openDrivers(
  config: Pick<DaemonConfig, "dataDir" | "programUser" | "isolateGuests">,
  sources: Omit<QemuDriverOptions, "cacheDirectory" | "guestAccess">,
): Promise<ReadonlyMap<DriverName, VmDriver>> {
  const user = config.programUser === null ? null : await findProgramUser(config.programUser);
  return new Map<DriverName, VmDriver>([
    [
      "qemu",
      qemuDriver({ cacheDirectory: imagesOf(config), ...sources, confines: true, guestAccess: !config.isolateGuests }),
    ],
    ["process", processDriver({ user })],
    ["runner", runnerDriver({ runnersDirectory: join(config.dataDir, "runners"), hasScopes: true })],
  ]);
}

export function openNetworks({ dataDir, isolateGuests }: DaemonConfig): MachineNetworks {
  const resolvers = isolateGuests ? async () => [] : resolversHere;
  return new MachineNetworks(dataDir, {
    version: `${buildText(build)} ${process.execPath}`,
    resolvers,
    confines: true,
  });
}

function imagesOf({ dataDir }: Pick<DaemonConfig, "dataDir">): string {
  return join(dataDir, "images");
}

export function openImageStore(config: DaemonConfig): ImageStore {
  return new ImageStore(imagesOf(config));
}

/** The image that this node builds itself. */
export interface BuiltInImage {
  readonly manifest: ImageManifest;
}

/**
 * Returns a function that describes the built-in image. The image is built and hashed at the first call; null if it
 * cannot be built.
 */
export function builtInOf(config: DaemonConfig): () => Promise<BuiltInImage | null> {
  let made: Promise<BuiltInImage | null> | null = null;
  const make = async (): Promise<BuiltInImage> => {
    const { kernel, initrd, leastMemoryMib: memoryMib } = await defaultGuestImage(imagesOf(config));
    const blob = async (path: string) => ({ sha256: await hashOf(path), bytes: (await stat(path)).size });
    return { manifest: { kernel: await blob(kernel), initrd: await blob(initrd), memoryMib } };
  };
  return () => (made ??= make().catch((error: unknown) => (made = fallBack(null, "UserError")(error))));
}
