/** Lists the files that a member stores (`stored-file.ts`), except unreadable ones. Blocks the thread. */

import { existsSync, fstatSync, readdirSync, readSync, statSync } from "node:fs";
import { join } from "node:path";
import { recover, tryOr } from "../../base/os/expected-errors.ts";
import { withFileSync } from "../../base/os/open-file.ts";
import { checkpointBeginning, checkpointFiles } from "../checkpoint-files.ts";
import type { TraceHeader } from "../event.ts";
import { TraceFault } from "../fault.ts";
import { lineBefore, lineBreakBefore } from "../reading/last-line.ts";
import { fileLines } from "../reading/line-file.ts";
import { parseLine } from "../reading/parse-line.ts";
import { lastRemoved } from "../writing/removed-files.ts";
import { compressedSuffix, inEitherForm } from "../reading/trace-bytes.ts";
import { compressionRatio } from "../reading/trace-files.ts";
import { traceFilesIn } from "../transfer/trace-pieces.ts";
import {
  archivedCheckpoints,
  archivedTraces,
  checkCopies,
  lastCheckpoints,
  ownTraces,
  parseArchivedCheckpoint,
  parseArchivedTrace,
} from "./archive-paths.ts";
import { extentOf } from "./file-extent.ts";
import type { StoredCheckpoint, StoredFiles, StoredTrace } from "./stored-file.ts";

/** The listing is sent in small parts, because the reader has a timeout for each part. */
const filesInPart = 200;

/** The last file of the nodes in `closedOnly` is left out, unless it is in the archive. */
export function* storedFiles(dataDir: string, closedOnly: readonly string[]): Generator<StoredFiles, void, undefined> {
  const copies = directoriesIn(dataDir, checkCopies);
  for (const directory of [ownTraces, ...copies]) yield* inParts(growingTrace(dataDir, directory, closedOnly));
  yield { traces: [], checkpoints: recentCheckpoints(dataDir) };
  yield* archivedFiles(dataDir);
}

export function* archivedFiles(dataDir: string): Generator<StoredFiles, void, undefined> {
  for (const directory of directoriesIn(dataDir, archivedTraces)) yield* inParts(archivedTrace(dataDir, directory));
  const checkpoints = namesIn(join(dataDir, archivedCheckpoints)).flatMap((name) => {
    const path = join(archivedCheckpoints, name);
    const named = parseArchivedCheckpoint(name);
    return (named && ifReadable(() => ({ path, ...named, bytes: statSync(join(dataDir, path)).size }))) ?? [];
  });
  yield { traces: [], checkpoints };
}

/** Returns the subdirectories of `directory`. All paths are relative to `dataDir`. */
export function directoriesIn(dataDir: string, directory: string): readonly string[] {
  const entries = ifReadable(() => readdirSync(join(dataDir, directory), { withFileTypes: true })) ?? [];
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => join(directory, name));
}

/** Returns undefined if the file has no header that can be read. */
export function headerOf(path: string): TraceHeader | undefined {
  return ifReadable(() => {
    const [first = ""] = fileLines(path);
    const line = parseLine(first, path, 1, false);
    return line.event === "Header" ? line : undefined;
  });
}

function* inParts(traces: Iterable<StoredTrace | undefined>): Generator<StoredFiles, void, undefined> {
  let part: StoredTrace[] = [];
  for (const trace of traces) {
    if (trace !== undefined) part.push(trace);
    if (part.length < filesInPart) continue;
    yield { traces: part, checkpoints: [] };
    part = [];
  }
  yield { traces: part, checkpoints: [] };
}

function* archivedTrace(dataDir: string, directory: string): Generator<StoredTrace | undefined> {
  for (const name of namesIn(join(dataDir, directory))) {
    const path = join(directory, name);
    const named = parseArchivedTrace(name);
    const header = named && headerOf(join(dataDir, path));
    yield named && header && ifReadable(() => described(dataDir, path, header, named));
  }
}

/** Lists a directory in which each file ends where the next one begins. */
function* growingTrace(
  dataDir: string,
  directory: string,
  closedOnly: readonly string[],
): Generator<StoredTrace | undefined> {
  const location = join(dataDir, directory);
  const files = ifReadable(() => traceFilesIn(location)) ?? [];
  // A copy of a file is incomplete if its node has removed it meanwhile.
  const removedSeq = lastRemoved(location)?.lastSeq ?? 0;
  let next: TraceHeader | undefined;
  for (const file of files.toReversed()) {
    const header = headerOf(join(location, file));
    const knownSeq = next !== undefined && next.seq - 1 > removedSeq ? next.seq - 1 : undefined;
    next = header;
    if (header === undefined || (file === files.at(-1) && closedOnly.includes(header.node))) continue;
    yield ifReadable(() =>
      described(dataDir, join(directory, file), header, { file, lastSeq: knownSeq ?? lastSeqOf(join(location, file)) }),
    );
  }
}

function described(
  dataDir: string,
  path: string,
  { node, name, seq: firstSeq, clock: firstClock }: TraceHeader,
  content: Pick<StoredTrace, "file" | "lastSeq">,
): StoredTrace {
  return inEitherForm(join(dataDir, path), (found) => {
    const { size, mtimeMs } = statSync(found);
    const bytes = found.endsWith(compressedSuffix) ? size : Math.ceil(size / compressionRatio);
    return { path, node, name, ...content, firstSeq, firstClock, bytes, timeMs: Math.round(mtimeMs) };
  });
}

function lastSeqOf(path: string): number {
  if (!existsSync(path)) return extentOf(path).lastSeq;
  return withFileSync(path, "r", (descriptor) => {
    const end = lineBreakBefore(descriptor, fstatSync(descriptor).size);
    return parseLine(end < 0 ? "" : lineBefore(descriptor, end), path, 0, false).seq;
  });
}

/** A checkpoint is written, or copied from another member, after all lines that it covers. */
function recentCheckpoints(dataDir: string): readonly StoredCheckpoint[] {
  return checkpointFiles(join(dataDir, lastCheckpoints)).flatMap((name) => {
    const path = join(lastCheckpoints, name);
    const read = (descriptor: number): StoredCheckpoint | undefined => {
      const beginning = Buffer.alloc(checkpointBeginning("0".repeat(64)).length);
      readSync(descriptor, beginning);
      const [hash] = /[0-9a-f]{64}/.exec(beginning.toString()) ?? [];
      const { size: bytes, mtimeMs } = fstatSync(descriptor);
      return hash === undefined ? undefined : { path, hash, bytes, timeMs: Math.ceil(mtimeMs) };
    };
    return ifReadable(() => withFileSync(join(dataDir, path), "r", read)) ?? [];
  });
}

export function namesIn(directory: string): readonly string[] {
  return ifReadable(() => readdirSync(directory)) ?? [];
}

/** Returns undefined if a file is damaged, or was removed meanwhile. */
function ifReadable<T>(read: () => T): T | undefined {
  return tryOr(read, recover(undefined, TraceFault, "ENOENT"));
}
