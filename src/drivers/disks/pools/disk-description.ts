/**
 * `vm.json` in a volume directory of a pool: the VM to which the files belong. A pool may outlive the data directory,
 * and with it the only log that has the name and the settings of the VM.
 */

import { readFile } from "node:fs/promises";
import { join } from "node:path";

import type { ImageManifest } from "../../../core/state-machine/model/vms/image-record.ts";
import type { VmSpec } from "../../../core/state-machine/model/records.ts";
import { isError, logUnexpected } from "../../../base/os/expected-errors.ts";
import { writeJson } from "../../run-directory.ts";

const descriptionFile = "vm.json";

export interface DiskDescription {
  /** The node that had the files. */
  readonly node: string;
  readonly worker: string;
  readonly spec: VmSpec;
  /** Manifest of the VM's image, whose files are in the data directory. */
  readonly manifest?: ImageManifest;
  /** Set if these files are only a copy: the VM's owner was another worker. */
  readonly isCopy?: true;
}

/** Returns null if the file is missing or damaged. The log checks the settings when a VM is created with them. */
export async function readDescription(directory: string): Promise<DiskDescription | null> {
  try {
    const found = JSON.parse(await readFile(join(directory, descriptionFile), "utf8")) as DiskDescription;
    const hasTexts = [found.node, found.worker, found.spec.name].every((text) => typeof text === "string");
    return hasTexts && Number.isSafeInteger(found.spec.diskMib) ? found : null;
  } catch (error) {
    if (!isError(error, "absent", "SyntaxError", "TypeError")) logUnexpected(error);
    return null;
  }
}

/** The file has the secrets of the VM, so only the user of the daemon can read it. */
export async function writeDescription(directory: string, description: DiskDescription): Promise<void> {
  if (JSON.stringify(await readDescription(directory)) === JSON.stringify(description)) return;
  await writeJson({ path: directory }, descriptionFile, description, "durable");
}
