/**
 * Checkpoints: the result of a check that accepted all lines so far. The next check continues there, so the lines
 * before it need not be kept.
 */

import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { writeWholeSync } from "../../../base/os/whole-file.ts";
import {
  checkpointBeginning,
  checkpointEnd,
  checkpointFiles,
  checkpointNumber,
  checkpointOf,
  keptCheckpointFiles,
} from "../../../trace/checkpoint-files.ts";
import { TraceFault } from "../../../trace/fault.ts";
import type { ValueRecord, ValueReference } from "../../tla/values/value-records.ts";
import type { TracePosition } from "./line-chain.ts";
import type { Restart } from "../gaps/restarts.ts";
import type { ShardsCheckpoint } from "./shards-checkpoint.ts";
import type { OverdueGuest } from "../verdict.ts";

export interface CheckpointContent {
  readonly form: "blixard-checkpoint-1";
  /** Hash of the checkpoint before this one, or `""`. */
  readonly previous: string;
  /** SHA-256 of the modules and the configuration of the specification. */
  readonly specification: string;
  /** Total number of checked lines, including those of all earlier checkpoints. */
  readonly lines: number;
  readonly nodes: readonly CheckpointNode[];
  /** The members of the latest configuration in the checked lines. */
  readonly members: readonly string[];
  /** Nodes whose traces are lost, by name or id. */
  readonly lost: readonly string[];
  /** The variables of the specification. The values in `groups` have the same order. */
  readonly variables: readonly string[];
  /** For each group, the states that explain its lines. */
  readonly groups: Readonly<Record<string, readonly (readonly ValueReference[])[]>>;
  readonly records: readonly ValueRecord[];
  /** Absent in a cluster without shards. */
  readonly shards?: ShardsCheckpoint;
  /** The guests that have outlived their kill budget, since the first checkpoint began. */
  readonly overdue?: readonly OverdueGuest[];
  /** The restarts before which lines may be lost. Absent if there are none. */
  readonly restarts?: readonly Restart[];
}

export interface CheckpointNode extends TracePosition {
  readonly node: string;
  readonly name: string;
}

interface CheckpointBody extends CheckpointContent {
  /** Counts the checkpoints in a directory from 1. */
  readonly number: number;
}

export interface Checkpoint extends CheckpointBody {
  /** SHA-256 of the text of the body. It covers the state, all lines before it, and the previous checkpoint. */
  readonly hash: string;
}

/** Returns the newest checkpoint in `directory`, if there is one. Throws `TraceFault` if it is damaged. */
export function latestCheckpoint(directory: string): Checkpoint | undefined {
  const name = checkpointFiles(directory).at(-1);
  return name === undefined ? undefined : readCheckpoint(join(directory, name));
}

function readCheckpoint(path: string): Checkpoint {
  const checkpoint = parseCheckpoint(readFileSync(path, "utf8"));
  if (checkpoint === undefined) {
    const next = "Remove this file to continue from the checkpoint before it, or use --from-start.";
    throw new TraceFault("TRACE_INVALID", path, 0, "the checkpoint is damaged: its hash is wrong", next);
  }
  return checkpoint;
}

/** Returns undefined if the hash is wrong. */
export function parseCheckpoint(text: string): Checkpoint | undefined {
  return checkpointOf(text) as Checkpoint | undefined;
}

/** Writes a checkpoint, and removes old ones. */
export function writeCheckpoint(directory: string, content: CheckpointContent): Checkpoint {
  const body: CheckpointBody = { ...content, number: checkpointNumber(checkpointFiles(directory).at(-1)) + 1 };
  const text = JSON.stringify(body);
  const hash = hashOf(text);
  mkdirSync(directory, { recursive: true });
  const path = join(directory, `checkpoint-${String(body.number).padStart(6, "0")}.json`);
  writeWholeSync(path, checkpointBeginning(hash) + text + checkpointEnd);
  for (const old of checkpointFiles(directory).slice(0, -keptCheckpointFiles))
    rmSync(join(directory, old), { force: true });
  return { ...body, hash };
}

function hashOf(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}
