/**
 * Decides whether a step may destroy data in the file of a VM, of a replica, of an older copy or of a snapshot.
 *
 * An admin may delete, replace or roll back any of these files, and also the log. So neither the log nor a file alone
 * proves that data is dispensable. Each step that overwrites, punches or deletes must have one of the grounds below,
 * and the facts for it are read right before the step (`drivers/disks/volumes/disk-gate.ts`). Without a ground, the
 * file becomes a snapshot first, or the step is refused.
 */

import { unreachable } from "../../../../base/assert.ts";
import type { LayoutVerdict } from "./layout-note.ts";
import { isDoubt, isMismatch, type StampVerdict } from "./stamp-note.ts";
import type { Stamp } from "./stamp-record.ts";

/**
 * `superseded`: a file that stays has the same or newer data, and has just been checked.
 * `kept`: the file has another name, under which it stays.
 * `discarded`: a user has asked to discard exactly this data.
 * `layout`: the range belongs to no disk, or is the target of a copy that the layout does not record as durable.
 * `patch`: a marked patch is completed. `tpm`: the state of a TPM is stored.
 * `empty`: no data is there, or the file never was a copy.
 */
export type Ground = "superseded" | "kept" | "discarded" | "layout" | "patch" | "tpm" | "empty";

/** What the log says about the files of a VM on one worker. */
export type Standing =
  /** They are the volume. */
  | "own"
  | "in-sync"
  /** The VM has gone on without them, so they may have data that no other file has. */
  | "only"
  /** A replica that is behind, an older copy, or the target of a move. */
  | "older"
  /** A replica whose version an operator has given up after a scrub. */
  | "given-up"
  /** An entry allows their deletion, and the VM keeps a file of its own. */
  | "forgotten"
  /** The VM is deleted, or the workload keeps no data when it moves. */
  | "discarded"
  /** They are left over from a move into or out of Ceph, which has the volume. */
  | "in-ceph"
  | "unrecorded";

/** What the owner of a VM finds in its file. `doubtful`: another program may have changed it. */
export type OwnFile = "sound" | "doubtful" | "damaged";

/** That verdict, with the stamp that was read. Only the trace uses the stamp, so that `verify` checks the verdict. */
export interface OwnFileFinding {
  readonly ownFile: OwnFile;
  readonly stamp?: Stamp | undefined;
}

/** For the trace: the stamps of the file that stays, and of the side of a move between pools that is deleted. */
export interface FoundStamps {
  readonly stays?: Stamp;
  readonly leaves?: Stamp;
}

/** In a trace, this stands for a file without a stamp. */
export const noStamp: Stamp = { run: 0, tick: 0 };

/** `other` is a directory, or a file that has no data of a VM. */
export type FileKind = "volume" | "snapshot" | "other";

/**
 * What the examination of a copy has found. `older`: its stamp and its time show that the source of a fill is as new.
 * `remnant`: it is truncated or unreadable. `distinct`: it may have data that the source lacks.
 */
export type CopyFinding = "older" | "remnant" | "distinct";

export type Destruction =
  /**
   * A resync or a move replaces or patches the file. Its sender has checked the source after the last read. `finding`
   * is absent if the file could not be examined.
   */
  | { readonly kind: "fill"; readonly finding?: CopyFinding | undefined }
  /** The file is replaced by other content, as in a restore. */
  | { readonly kind: "replace" }
  /**
   * The file and its snapshots are deleted. `ownFile` is absent if the owner was not asked, or has not answered.
   * `isForeign`: they have the stamp of another VM.
   */
  | { readonly kind: "delete"; readonly ownFile?: OwnFile | undefined; readonly isForeign?: boolean }
  /** The files of a VM whose creation has failed are deleted. */
  | { readonly kind: "withdraw" }
  /** A replica and its snapshot from a scrub are deleted, to make room for its resync. */
  | { readonly kind: "give-up" }
  /** A request names the snapshot, or the snapshot is only a second name of the file. */
  | { readonly kind: "delete-snapshot"; readonly isRequested: boolean }
  /** One side of a move between pools is deleted. `isCovered`: the other side has a file that is as new. */
  | { readonly kind: "leave-pool"; readonly isCovered: boolean }
  /** Disks are copied to their larger ranges, or unused ranges are freed. */
  | { readonly kind: "relocate" | "free"; readonly layout: LayoutVerdict }
  | { readonly kind: "store-tpm" };

export interface DestructionFacts {
  readonly standing: Standing;
  /** Whether the step would change data at all. */
  readonly hasData: boolean;
  /** Whether the file is also a snapshot. */
  readonly isKept: boolean;
  /** Whether the step would write or replace something that is no regular file, or that cannot be examined. */
  readonly isUnknown?: boolean;
}

export type Obstacle =
  | ("own" | "in-sync" | "only" | "not-released" | "unconfirmed" | "last-side" | "layout")
  | ("not-understood" | "unexamined" | "not-kept" | "snapshot" | "untraced" | "foreign");

export type Ruling =
  | { readonly kind: "permit"; readonly ground: Ground }
  /** The step may follow when the file is a snapshot. */
  | { readonly kind: "keep" }
  | { readonly kind: "refuse"; readonly obstacle: Obstacle };

const permit = (ground: Ground): Ruling => ({ kind: "permit", ground });
const refuse = (obstacle: Obstacle): Ruling => ({ kind: "refuse", obstacle });

export function decideDestruction(step: Destruction, facts: DestructionFacts): Ruling {
  const { standing, hasData, isKept, isUnknown } = facts;
  if (isUnknown === true) return refuse("not-understood");
  if ("layout" in step && !allowsChange(step.kind, step.layout)) return refuse("layout");
  if (!hasData) return permit("empty");
  switch (step.kind) {
    case "fill":
      if (standing === "own" || standing === "in-sync" || standing === "only") return refuse(standing);
      if (isKept) return permit("kept");
      if (step.finding === undefined) return refuse("unexamined");
      return step.finding === "distinct" ? { kind: "keep" } : permit("superseded");
    case "replace":
      return isKept ? permit("kept") : { kind: "keep" };
    case "delete":
      // Only `volume forget` names the file itself.
      if (step.isForeign === true && standing !== "forgotten") return refuse("foreign");
      return decideDeletion(standing, step.ownFile);
    case "withdraw":
      return standing === "unrecorded" ? permit("empty") : refuse("not-released");
    case "give-up":
      return standing === "given-up" ? permit("discarded") : refuse("not-released");
    case "delete-snapshot":
      if (step.isRequested) return permit("discarded");
      return isKept ? permit("kept") : refuse("not-released");
    case "leave-pool":
      return step.isCovered ? permit("superseded") : refuse("last-side");
    case "relocate":
    case "free":
      return isKept ? refuse("snapshot") : permit("layout");
    case "store-tpm":
      return isKept ? refuse("snapshot") : permit("tpm");
    default:
      return unreachable(step);
  }
}

/** Returns whether the disks of a file with this verdict may be moved, or its unused ranges be freed. */
export function allowsChange(step: "relocate" | "free", verdict: LayoutVerdict): boolean {
  return verdict === "fits" || (verdict === "padded" && step === "relocate");
}

function decideDeletion(standing: Standing, ownFile: OwnFile | undefined): Ruling {
  if (standing === "discarded") return permit("discarded");
  if (standing === "in-ceph") return permit("superseded");
  if (standing !== "forgotten") return refuse("not-released");
  return ownFile === "sound" ? permit("discarded") : refuse("unconfirmed");
}

/** `damaged` stands for a file that is missing, truncated or unreadable. */
export function ownFileBy(verdict: StampVerdict | "damaged"): OwnFile {
  if (verdict === "damaged" || isMismatch(verdict)) return "damaged";
  return isDoubt(verdict) ? "doubtful" : "sound";
}

/** What the stamp says about a file that a resync or a move would overwrite. */
export interface OverwrittenCopy {
  readonly verdict: StampVerdict;
  /** Whether the VM has gone on from an earlier moment than this file has. */
  readonly isBeforeFork: boolean;
}

const mayHaveOtherData: ReadonlySet<StampVerdict> = new Set(["unstamped", "foreign", "replaced", "written", "copied"]);

/** Returns why the source of a fill does not supersede this file, which must then become a snapshot; or null. */
export function reasonToKeep({ verdict, isBeforeFork }: OverwrittenCopy): "newer" | "damaged" | null {
  if (mayHaveOtherData.has(verdict)) return "damaged";
  return verdict === "newer" || isBeforeFork ? "newer" : null;
}
