/** Facts that outlive the files of the event log: recoveries, names of nodes, and which files were deleted. */

import type { ShownEvent } from "../../core/state-machine/state/events.ts";
import { subjectValue } from "../../core/state-machine/texts/former-texts.ts";

export interface Notes {
  /** In order. */
  readonly epochs: readonly EpochStart[];
  /** The names of present and former members, by id. */
  readonly names: Readonly<Record<string, string>>;
  readonly deleted: Deletion | null;
  /** The latest deletion by another voter. It explains a gap, but does not keep this node from filling it. */
  readonly deletedElsewhere: Deletion | null;
}

export interface EpochStart {
  readonly epoch: number;
  /** The first entry that is known to be in this epoch. */
  readonly index: number;
  /** The times of the last event before the recovery, and of the recovery. Null: that event is not known. */
  readonly recovery: { readonly fromMs: number; readonly toMs: number } | null;
}

/** All events up to the index `upTo` were deleted. The last one had the time `toMs`. */
export interface Deletion {
  readonly reason: "expired" | "budget";
  readonly upTo: number;
  readonly toMs: number;
  /** The budget at that time. */
  readonly budgetBytes: number;
}

export const noNotes: Notes = { epochs: [], names: {}, deleted: null, deletedElsewhere: null };

/** Returns the epoch that this event begins, or null. */
export function epochBegunBy({ kind, what, subject }: ShownEvent): number | null {
  const epoch = kind === "cluster" && what === "recovered" ? subjectValue(subject, "epoch") : undefined;
  return epoch === undefined ? null : Number(epoch);
}

/** Returns the epoch of an entry; 0 if it is not known. */
export function epochAt({ epochs }: Notes, index: number): number {
  return epochs.findLast((start) => start.index <= index)?.epoch ?? 0;
}

/** Records the start of an epoch. Returns `notes` itself if that start is already known at least as exactly. */
export function withEpoch(notes: Notes, start: EpochStart): Notes {
  const known = notes.epochs.find(({ epoch }) => epoch === start.epoch);
  if (known !== undefined && !isMoreExact(start, known)) return notes;
  const epochs = [...notes.epochs.filter((other) => other !== known), start];
  return { ...notes, epochs: epochs.sort((one, other) => one.epoch - other.epoch) };
}

function isMoreExact(one: EpochStart, other: EpochStart): boolean {
  if (one.index !== other.index) return one.index < other.index;
  return (one.recovery?.fromMs ?? -1) > (other.recovery?.fromMs ?? -1);
}

/** Adds what an event tells. `beforeMs`: the time of the event before it, or 0. */
export function withEvent(notes: Notes, event: ShownEvent, beforeMs: number): Notes {
  const { index, timeMs, kind, subject, node } = event;
  const epoch = epochBegunBy(event);
  if (epoch !== null) return withEpoch(notes, { epoch, index, recovery: { fromMs: beforeMs, toMs: timeMs } });
  if (kind !== "member" || node === null || Object.hasOwn(notes.names, node)) return notes;
  return { ...notes, names: { ...notes.names, [node]: subject } };
}

/** Adds the notes of another member. Returns `own` itself if they have nothing new. */
export function withNotesOf(own: Notes, other: Notes): Notes {
  const merged = {
    ...other.epochs.reduce(withEpoch, own),
    names: { ...own.names, ...other.names },
    deletedElsewhere: latestDeletion(own.deletedElsewhere, other.deleted, other.deletedElsewhere),
  };
  return JSON.stringify(merged) === JSON.stringify(own) ? own : merged;
}

export function latestDeletion(...deletions: readonly (Deletion | null)[]): Deletion | null {
  return deletions.reduce((latest, one) => ((one?.upTo ?? 0) > (latest?.upTo ?? 0) ? one : latest), null);
}

/** Returns null unless the text is JSON of notes. */
export function parseNotes(text: string): Notes | null {
  try {
    const { epochs, names, deleted, deletedElsewhere } = JSON.parse(text) as Notes;
    const isValid =
      epochs.every(({ epoch, index, recovery }) =>
        areNumbers(epoch, index, recovery?.fromMs ?? 0, recovery?.toMs ?? 0),
      ) &&
      Object.values(names).every((name) => typeof name === "string") &&
      [deleted, deletedElsewhere].every((one) => one === null || isDeletion(one));
    return isValid ? { epochs, names, deleted, deletedElsewhere } : null;
  } catch {
    // The text is no JSON, or has another shape.
    return null;
  }
}

function isDeletion({ reason, upTo, toMs, budgetBytes }: Deletion): boolean {
  return ["expired", "budget"].includes(reason) && areNumbers(upTo, toMs, budgetBytes);
}

function areNumbers(...values: readonly unknown[]): boolean {
  return values.every((value) => Number.isFinite(value));
}
