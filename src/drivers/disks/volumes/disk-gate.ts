/**
 * The gate for every step that destroys data in the file of a VM, of a replica, of an older copy or of a snapshot.
 *
 *     examine the files ─► decide (`destruction.ts`) ─► write the trace line ─► give the permit
 *                             └─► keep the file as a snapshot, or refuse
 *
 * A caller says what it wants to do. The gate examines the files itself, and follows links as a write would. For a
 * fill, the caller also brings its finding about the stamp, which counts only while the file is unchanged. The calls
 * that destroy need its permit (`destructive-calls.ts`), so no caller can forget the check or the line. Only the
 * writes of a running guest, and drafts that never were a copy, bypass the gate. The line precedes the step, so a crash
 * may leave a line without its step, but no step without a line.
 */

import { basename, join } from "node:path";

import { assert, unreachable } from "../../../base/assert.ts";
import { UserError } from "../../../base/errors.ts";
import {
  type CopyFinding,
  type Destruction,
  decideDestruction,
} from "../../../core/state-machine/model/disks/destruction.ts";
import {
  type DestructionFacts,
  type FileKind,
  type FoundStamps,
  type Ground,
  noStamp,
  type Obstacle,
} from "../../../core/state-machine/model/disks/destruction.ts";
import { isBefore, type Stamp } from "../../../core/state-machine/model/disks/stamp-record.ts";
import { relocationsOf, type Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { obstacleTexts } from "../../../core/state-machine/texts/layout-wording.ts";
import type { DiskPermit, DiskRecords, RunDir } from "../../driver.ts";
import type { Call } from "../permits/destructive-calls.ts";
import { type ExaminedFile, examineFile, mayHaveData } from "../permits/examined-file.ts";
import { forgetClosings } from "../copies/file-users.ts";
import { readNoteIn } from "../copies/stamp-file.ts";
import { checkRequestedLayout } from "./layout-file.ts";
import { confirmPool, linkTarget, snapshotFolderName, volumeDirectory, volumeFile } from "./volume-directory.ts";
import { otherNamesOfVolume, snapshotNames, snapshotPath } from "./volume-names.ts";

/** What the worker has found out about a copy, and the file as it was before that. */
export interface CopyExamination {
  readonly finding: CopyFinding;
  readonly file: ExaminedFile;
}

/** What a caller wants to do. `Destruction` explains each kind. */
export type DiskStep =
  | { readonly kind: "fill"; readonly examination: CopyExamination | undefined }
  | { readonly kind: "replace" | "delete" | "withdraw" | "give-up" | "store-tpm" }
  | { readonly kind: "delete-snapshot"; readonly name: string; readonly isRequested: boolean }
  /** `link` leads to the side that is deleted. Without it, that side is the run directory. */
  | { readonly kind: "leave-pool"; readonly link?: string }
  | { readonly kind: "relocate" | "free"; readonly layout: Volume };

interface Examination extends Omit<DestructionFacts, "standing"> {
  readonly step: Destruction;
  readonly path: string;
  /** Absent if the path is a directory. */
  readonly file?: ExaminedFile;
  readonly stamps?: FoundStamps;
}

/** Throws if the step must not take place. The caller holds no lock of a file that is filled or replaced. */
export async function permitDestruction(dir: RunDir, wanted: DiskStep): Promise<DiskPermit> {
  const records = dir.records?.();
  for (let hasKept = false; ; hasKept = true) {
    const { step, path, file, stamps, ...found } = await examine(dir, records, wanted);
    // No `await` lies between the standing and the line, so the line follows the entries on which the decision rests.
    const ruling = decideDestruction(step, { ...found, standing: records?.standing() ?? "unrecorded" });
    if (ruling.kind === "refuse") throw refusal(dir, ruling.obstacle);
    if (ruling.kind === "keep") {
      // The examination before a fill has tried that already.
      if (hasKept || step.kind === "fill") throw refusal(dir, "not-kept");
      await records?.keep();
      continue;
    }
    let onCall: DiskPermit["onCall"];
    if (ruling.ground !== "empty") {
      if (records === undefined) throw refusal(dir, "untraced");
      records.trace(step.kind, ruling.ground, stamps);
      onCall = callTracer(records, step.kind);
    }
    const calls = callsOf(step.kind, ruling.ground);
    if (calls.includes("write")) await forgetClosings(dir);
    return { dir, path, file, calls, onCall } as DiskPermit;
  }
}

/** One line for each kind of file is enough, however many calls a step has. */
function callTracer(records: DiskRecords, step: Destruction["kind"]): (file: FileKind) => void {
  const traced = new Set<FileKind>();
  return (file) => {
    if (!traced.has(file)) records.traceCall(step, file);
    traced.add(file);
  };
}

/** Returns whether the finding is about the file as it is now. */
export function isCurrent({ finding, file }: CopyExamination, now: ExaminedFile): boolean {
  // Each attempt to complete a damaged patch writes the file.
  return finding === "remnant" ? file.identity === now.identity : file.version === now.version;
}

/** Returns whether the directory has a volume or a snapshot. Throws if its pool is unavailable. */
export async function hasAnyData(dir: RunDir): Promise<boolean> {
  if (await hasDataIn(volumeDirectory(dir))) return true;
  await confirmPool(dir);
  return false;
}

/** Returns the uuid of another VM if the directory has data with its stamp. */
export async function foreignStampOf(dir: RunDir): Promise<string | undefined> {
  const uuid = (await readNoteIn(volumeDirectory(dir)))?.uuid;
  return uuid !== undefined && uuid !== basename(dir.path) && (await hasAnyData(dir)) ? uuid : undefined;
}

async function hasDataIn(directory: string): Promise<boolean> {
  if (mayHaveData(await examineFile(join(directory, volumeFile)))) return true;
  return (await snapshotNames(join(directory, snapshotFolderName))).length > 0;
}

function callsOf(step: Destruction["kind"], ground: Ground): readonly Call[] {
  // A file that cannot be patched to its end is removed before it is replaced.
  if (step === "replace" || (step === "fill" && ground === "kept")) return ["replace", "remove"];
  if (step === "fill") return ["write", "replace", "remove"];
  return step === "relocate" || step === "free" || step === "store-tpm" ? ["write"] : ["remove"];
}

async function examine(dir: RunDir, records: DiskRecords | undefined, step: DiskStep): Promise<Examination> {
  switch (step.kind) {
    case "fill": {
      const { examination } = step;
      const found = await examineVolume(dir);
      const finding = examination && isCurrent(examination, found.file) ? examination.finding : undefined;
      return { step: { kind: "fill", finding }, ...found };
    }
    case "replace":
    case "give-up":
    case "store-tpm":
      return { step: { kind: step.kind }, ...(await examineVolume(dir)) };
    case "relocate":
    case "free": {
      const { verdict, note, bytes } = await checkRequestedLayout(dir, step.layout);
      const found = await examineVolume(dir);
      const moves = relocationsOf(step.layout, Math.min(bytes, note.mostBytes) / 2 ** 20).length > 0;
      const hasData = found.hasData && (step.kind === "free" || moves);
      return { step: { kind: step.kind, layout: verdict }, ...found, hasData };
    }
    case "delete":
    case "withdraw":
      return examineDirectory(dir, records, step.kind);
    case "delete-snapshot": {
      const path = snapshotPath(dir, step.name);
      const isKept = (await otherNamesOfVolume(dir)).includes(step.name);
      const file = await examineFile(path);
      return { step: { kind: step.kind, isRequested: step.isRequested }, path, file, hasData: true, isKept };
    }
    case "leave-pool":
      return examineSide(dir, step.link);
    default:
      return unreachable(step);
  }
}

async function examineVolume(dir: RunDir): Promise<Omit<Examination, "step"> & { readonly file: ExaminedFile }> {
  const path = join(volumeDirectory(dir), volumeFile);
  const file = await examineFile(path);
  const isKept = (await otherNamesOfVolume(dir)).length > 0;
  return { path, file, hasData: mayHaveData(file), isKept, isUnknown: file.kind === "unknown" };
}

/** For a copy, it first asks the owner of the VM. */
async function examineDirectory(
  dir: RunDir,
  records: DiskRecords | undefined,
  kind: "delete" | "withdraw",
): Promise<Examination> {
  const found = { path: dir.path, hasData: await hasAnyData(dir), isKept: false };
  if (kind === "withdraw") return { step: { kind }, ...found };
  const isForeign = (await foreignStampOf(dir)) !== undefined;
  const own = found.hasData && records?.standing() === "forgotten" ? await records.askOwner() : undefined;
  const stamps = own === undefined ? {} : { stays: own.stamp ?? noStamp };
  return { step: { kind, ownFile: own?.ownFile, isForeign }, ...found, stamps };
}

/** The links may have gone back in time with the data directory, and an admin may have deleted the side that stays. */
async function examineSide(dir: RunDir, link: string | undefined): Promise<Examination> {
  await confirmPool(dir);
  const path = link === undefined ? dir.path : join(dir.path, link);
  const side = link === undefined ? dir.path : linkTarget(dir, link);
  assert(side !== null && side !== (linkTarget(dir) ?? dir.path), "the side that stays is never left");
  const leaves = await versionIn(side);
  const stays = await versionIn(volumeDirectory(dir));
  const isAsNew =
    leaves.note === null || (stays.note?.uuid === leaves.note.uuid && !isBefore(stays.note.stamp, leaves.note.stamp));
  // Only a copy of a snapshot is left if the deletion was interrupted.
  const hasAll = leaves.snapshots.every((name) => stays.snapshots.includes(name));
  const hasVolume = stays.file.kind === "file" && stays.file.bytes > 0;
  const isCovered = mayHaveData(leaves.file) ? hasVolume && isAsNew : hasVolume || hasAll;
  const stamps = { stays: stampOf(stays), leaves: stampOf(leaves) };
  return { step: { kind: "leave-pool", isCovered }, path, hasData: await hasDataIn(side), isKept: false, stamps };
}

function stampOf({ file, note }: Awaited<ReturnType<typeof versionIn>>): Stamp {
  return note !== null && mayHaveData(file) ? { run: note.stamp.run, tick: note.stamp.tick } : noStamp;
}

async function versionIn(directory: string) {
  return {
    file: await examineFile(join(directory, volumeFile)),
    note: await readNoteIn(directory),
    snapshots: await snapshotNames(join(directory, snapshotFolderName)),
  };
}

export function refusal({ path }: RunDir, obstacle: Obstacle): UserError {
  return new UserError("CONFLICT", `the disk in ${path} is left as it is, because ${obstacleTexts[obstacle]}`, {
    next: "See `blixard vm status` and `blixard volume list`.",
  });
}
