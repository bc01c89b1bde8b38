/**
 * The files of checkpoints in a directory (`checker/verify/checkpoints/checkpoint.ts` knows their content). Members
 * pass them to each other, so that one can continue the check of another.
 */

import { createHash } from "node:crypto";
import { createReadStream, existsSync, readdirSync } from "node:fs";
import { mkdir, open, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { parseJson } from "../base/json.ts";
import { ignore } from "../base/os/expected-errors.ts";
import { withFile } from "../base/os/open-file.ts";
import { TraceFault } from "./fault.ts";
import { unfinishedSuffix } from "./trace-file-name.ts";

const filePattern = /^checkpoint-(\d{6,})\.json$/;
/** Several checkpoints are kept, so that the latest lines can be checked again from an earlier one. */
export const keptCheckpointFiles = 3;

/** A file has this beginning, then the body that the hash covers, and then `checkpointEnd`. */
export const checkpointBeginning = (hash: string): string => `{"hash":"${hash}","body":`;
export const checkpointEnd = "}\n";

const contentPattern = /^\{"hash":"([0-9a-f]{64})","body":(.*)\}\n$/;

/** The part of a checkpoint that says which lines it covers. */
export interface CheckpointPositions {
  readonly hash: string;
  /** The number and the clock of the last line of each node that was checked. */
  readonly nodes: readonly {
    readonly node: string;
    readonly name: string;
    readonly seq: number;
    readonly clock: number;
  }[];
  /** The members of the latest configuration in the checked lines. */
  readonly members: readonly string[];
  /** Nodes whose traces are lost, by name or id. */
  readonly lost: readonly string[];
}

/** Parses the content of a file. Returns undefined if its hash is wrong. */
export function checkpointOf(text: string): CheckpointPositions | undefined {
  const [, hash = "", body = ""] = contentPattern.exec(text) ?? [];
  if (createHash("sha256").update(body).digest("hex") !== hash) return undefined;
  const parsed = parseJson<Omit<CheckpointPositions, "hash">>(body);
  return parsed && [parsed.nodes, parsed.members, parsed.lost].every(Array.isArray) ? { ...parsed, hash } : undefined;
}

export function checkpointNumber(name = ""): number {
  return Number(filePattern.exec(name)?.[1] ?? 0);
}

/** Returns the names of the checkpoints in `directory`, the oldest first. */
export function checkpointFiles(directory: string): readonly string[] {
  if (!existsSync(directory)) return [];
  return readdirSync(directory)
    .filter((name) => filePattern.test(name))
    .sort((a, b) => checkpointNumber(a) - checkpointNumber(b));
}

export interface CheckpointPiece {
  readonly file: string;
  readonly data: Buffer;
}

export class CheckpointStore {
  readonly directory: string;

  constructor(directory: string) {
    this.directory = directory;
  }

  /** Returns the name of the file with this hash, if there is one. */
  async find(hash: string): Promise<string | undefined> {
    const expected = Buffer.from(checkpointBeginning(hash));
    for (const name of checkpointFiles(this.directory).toReversed()) {
      // The check may have removed it meanwhile.
      const file = await open(join(this.directory, name)).catch(ignore("absent"));
      const read = await file?.read(Buffer.alloc(expected.length)).finally(() => file.close());
      if (read?.buffer.equals(expected) === true) return name;
    }
    return undefined;
  }

  async *read(file: string): AsyncIterable<CheckpointPiece> {
    for await (const data of createReadStream(join(this.directory, file))) yield { file, data: data as Buffer };
  }

  /** Makes this checkpoint the latest one. Throws, and changes nothing, if its content does not have the hash. */
  async store(hash: string, pieces: AsyncIterable<CheckpointPiece>): Promise<void> {
    await mkdir(this.directory, { recursive: true, mode: 0o700 });
    const unfinished = join(this.directory, `.arriving${unfinishedSuffix}`);
    try {
      const { name, bytes } = await writeAll(unfinished, pieces);
      if (!filePattern.test(name) || !(await hasHash(unfinished, bytes, hash)))
        throw new TraceFault("TRACE_INVALID", name, 0, `the checkpoint that was sent does not have the hash ${hash}`);
      const others = checkpointFiles(this.directory).filter((other) => other !== name);
      const earlier = others.filter((other) => checkpointNumber(other) < checkpointNumber(name));
      const kept = earlier.slice(1 - keptCheckpointFiles);
      await rename(unfinished, join(this.directory, name));
      for (const other of others) if (!kept.includes(other)) await rm(join(this.directory, other), { force: true });
    } finally {
      await rm(unfinished, { force: true });
    }
  }
}

async function writeAll(
  path: string,
  pieces: AsyncIterable<CheckpointPiece>,
): Promise<{ name: string; bytes: number }> {
  const written = { name: "", bytes: 0 };
  await withFile(path, "w", async (handle) => {
    for await (const { file, data } of pieces) {
      await handle.writeFile(data);
      Object.assign(written, { name: file, bytes: written.bytes + data.length });
    }
    await handle.sync();
  });
  return written;
}

async function hasHash(path: string, bytes: number, hash: string): Promise<boolean> {
  const start = checkpointBeginning(hash).length;
  const end = bytes - checkpointEnd.length - 1;
  if (end < start) return false;
  const found = createHash("sha256");
  for await (const data of createReadStream(path, { start, end })) found.update(data as Buffer);
  return found.digest("hex") === hash;
}
