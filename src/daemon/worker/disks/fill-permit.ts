/** Examines the copy that a resync or a migration is about to overwrite, and takes the finding to the gate. */

import { join } from "node:path";

import type { CopyFinding } from "../../../core/state-machine/model/disks/destruction.ts";
import type { DiskPermit, RunDir } from "../../../drivers/driver.ts";
import { type ExaminedFile, examineFile, mayHaveData } from "../../../drivers/disks/permits/examined-file.ts";
import {
  type CopyExamination,
  isCurrent,
  permitDestruction,
  refusal,
} from "../../../drivers/disks/volumes/disk-gate.ts";
import { volumeDirectory, volumeFile } from "../../../drivers/disks/volumes/volume-directory.ts";

/** The first examination may itself change the file, because it completes an interrupted patch. */
const attempts = 2;

/** Returns the file in the place of the volume. Throws if that is no regular file. */
export async function requireUnderstood(dir: RunDir): Promise<ExaminedFile> {
  const file = await examineFile(join(volumeDirectory(dir), volumeFile));
  if (file.kind === "unknown") throw refusal(dir, "not-understood");
  return file;
}

/** `examine` must make the file a snapshot if it may have data that the source lacks. */
export async function permitFill(dir: RunDir, examine: () => Promise<CopyFinding>): Promise<DiskPermit> {
  let examination: CopyExamination | undefined;
  for (let attempt = 0; attempt < attempts; attempt += 1) {
    const file = await requireUnderstood(dir);
    if (!mayHaveData(file) || (examination !== undefined && isCurrent(examination, file))) break;
    examination = { file, finding: await examine() };
  }
  return permitDestruction(dir, { kind: "fill", examination });
}
