/** Runs the programs that unpack and convert disk images. */

import { spawn } from "node:child_process";
import { createReadStream } from "node:fs";
import type { FileHandle } from "node:fs/promises";
import type { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { UserError } from "../../base/errors.ts";
import { ignore, reportedElsewhere } from "../../base/os/expected-errors.ts";
import { withFile } from "../../base/os/open-file.ts";
import { writeAll } from "../../base/os/write-all.ts";

/** The work on a file. `original` is the file that the user gave; `signal` ends the work. */
export interface FileJob {
  readonly original: string;
  readonly signal: AbortSignal | undefined;
}

/** The files for the standard input and the standard output of a program. */
interface Streams {
  readonly from?: string;
  readonly to?: string;
  readonly appends?: boolean;
}

const packages: Readonly<Record<string, string>> = { "qemu-img": "qemu-utils", xz: "xz-utils", zstd: "zstd" };

/** These programs exit with 2 after a warning, such as for padding behind the data. The result is then complete. */
const warnsWithTwo: ReadonlySet<string> = new Set(["gzip", "xz"]);

/** Throws a `UserError` if the program fails, and an error with the code `ENOSPC` if it has no space. */
export function runTool(job: FileJob, program: string, args: readonly string[], streams: Streams = {}): Promise<void> {
  const { from, to, appends = false } = streams;
  if (to === undefined) return run(job, program, args, from, async (output) => void output.resume());
  // The file is opened first, because Node.js drops the output of a program that ends before anybody reads it.
  return withFile(to, appends ? "r+" : "w", async (file) => {
    const { size } = await file.stat();
    return run(job, program, args, from, (output) => writeSparse(output, file, size));
  });
}

async function run(
  job: FileJob,
  program: string,
  args: readonly string[],
  from: string | undefined,
  read: (output: Readable) => Promise<void>,
): Promise<void> {
  const { original, signal } = job;
  const env = { ...process.env, LC_ALL: "C.UTF-8", LANGUAGE: "" };
  const child = spawn(program, args, { stdio: ["pipe", "pipe", "pipe"], signal, env });
  let errors = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => (errors = (errors + text).slice(-2_000)));
  const ended = new Promise<number | null>((resolve, reject) => {
    child.once("error", reject);
    child.once("close", resolve);
  });
  const moved = Promise.all([
    from === undefined
      ? child.stdin.end()
      : pipeline(createReadStream(from), child.stdin).catch(ignore("EPIPE", "ERR_STREAM_PREMATURE_CLOSE")), // the exit status tells why
    read(child.stdout),
  ]);
  moved.catch(reportedElsewhere); // it is awaited when the program has ended
  const status = await ended.catch((error: NodeJS.ErrnoException) => {
    signal?.throwIfAborted();
    if (error.code !== "ENOENT") throw error;
    throw new UserError("DRIVER_UNAVAILABLE", `${original} cannot be read without the program ${program}`, {
      next: `Install it (Debian: \`apt install ${packages[program] ?? program}\`), then try again.`,
    });
  });
  await moved;
  if (status === 0 || (status === 2 && warnsWithTwo.has(program))) return;
  const last = errors.trim().split("\n").at(-1) ?? "";
  if (errors.includes("No space left on device")) throw Object.assign(new Error(last), { code: "ENOSPC" });
  throw new UserError("INVALID_ARGUMENT", `${original} cannot be read: ${last || `${program} ended with ${status}`}`);
}

const zeros = Buffer.alloc(1 << 20);

/** Leaves holes for zeros, so that a raw disk needs only the space of its data. */
async function writeSparse(source: AsyncIterable<Buffer>, file: FileHandle, start: number): Promise<void> {
  let position = start;
  for await (const piece of source) {
    if (!piece.equals(zeros.subarray(0, piece.length))) await writeAll(file, piece, position);
    position += piece.length;
  }
  await file.truncate(position);
}
