/** Names of the files in the archive. The files are immutable, so their names carry metadata for listings. */

import { join } from "node:path";
import { archiveDirectory, type StoredCheckpoint, type StoredTrace } from "./stored-file.ts";

export const archivedTraces = join(archiveDirectory, "traces");
export const archivedCheckpoints = join(archiveDirectory, "checkpoints");
export const ownTraces = "traces";
export const lastCheckpoints = "checkpoints";
export const checkCopies = join(lastCheckpoints, "traces");

export function tracePath({ node, file, lastSeq }: Pick<StoredTrace, "node" | "file" | "lastSeq">): string {
  return join(archivedTraces, node, file.replace(/\.jsonl$/, `.to-${lastSeq}.jsonl.gz`));
}

export function parseArchivedTrace(name: string): Pick<StoredTrace, "file" | "lastSeq"> | undefined {
  const match = /^(trace-\d{6,}-\d{4,})\.to-(\d+)\.jsonl\.gz$/.exec(name);
  return match === null ? undefined : { file: `${match[1]}.jsonl`, lastSeq: Number(match[2]) };
}

export function checkpointPath({ hash, timeMs }: Pick<StoredCheckpoint, "hash" | "timeMs">): string {
  return join(archivedCheckpoints, `${timeMs}-${hash}.json`);
}

export function parseArchivedCheckpoint(name: string): Pick<StoredCheckpoint, "hash" | "timeMs"> | undefined {
  const [, time, hash] = /^(\d+)-([0-9a-f]{64})\.json$/.exec(name) ?? [];
  return hash === undefined ? undefined : { hash, timeMs: Number(time) };
}

const offeredPaths = [
  /^traces\/trace-\d+-\d+\.jsonl$/,
  /^checkpoints\/checkpoint-\d+\.json$/,
  /^checkpoints\/traces\/[\w.-]*[\w-]\/trace-\d+-\d+\.jsonl$/,
  /^trace-archive\/traces\/[\w-]+\/trace-\d+-\d+\.to-\d+\.jsonl\.gz$/,
  /^trace-archive\/checkpoints\/\d+-[0-9a-f]{64}\.json$/,
];

/** Whether `path` is a trace file or a checkpoint. Callers must not read the keys and disks in the data directory. */
export function isOffered(path: string): boolean {
  return offeredPaths.some((pattern) => pattern.test(path));
}
