/** `brought.json`: what a former member's log says about the files that the new node on its machine has adopted. */

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { UserError } from "../../base/errors.ts";
import type { DiskView, FormerWorker } from "../../core/state-machine/model/disks/former-record.ts";
import type { ImageRecord } from "../../core/state-machine/model/vms/image-record.ts";
import type { VmSpec, WorkerRecord } from "../../core/state-machine/model/records.ts";
import { writeWhole } from "../../base/os/whole-file.ts";

export interface BroughtVm {
  /** The name of its directory in `vms`. */
  readonly uuid: string;
  readonly spec: VmSpec;
  /** The last generation of the VM in the log. */
  readonly generation: number;
  /** The former name of the directory, if it was renamed because its file does not match the cluster's VM. */
  readonly formerUuid?: string;
}

export interface Brought {
  readonly former: FormerWorker;
  readonly clusterId: string;
  readonly epoch: number;
  /** The data directory may have been rolled back. */
  readonly isOld: boolean;
  /** Null if the former member was no worker. */
  readonly worker: WorkerRecord | null;
  readonly workers: readonly FormerWorker[];
  /** The former member's view of each VM with a disk, by uuid. */
  readonly views: Readonly<Record<string, DiskView>>;
  /** The VMs with a file here. After the report, only those that wait for `volume import`. */
  readonly vms: readonly BroughtVm[];
  readonly images: readonly ImageRecord[];
  /** `files`: the cluster knows the disks and the images. `all`: it also knows the present `vms`. */
  readonly reported?: "files" | "all";
}

export const broughtName = "brought.json";

export async function readBrought(directory: string): Promise<Brought | null> {
  const path = join(directory, broughtName);
  try {
    return JSON.parse(await readFile(path, "utf8")) as Brought;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
    throw new UserError("DISK_FAILED", `${path} cannot be read: ${(error as Error).message}`, {
      next: "Restore the file. If you move it aside instead, the disks in `vms` stay, but no VM starts from them by itself.",
    });
  }
}

/** The file has the secrets of VMs. */
export function writeBrought(directory: string, brought: Brought): Promise<void> {
  return writeWhole(join(directory, broughtName), `${JSON.stringify(brought)}\n`, "durable");
}
