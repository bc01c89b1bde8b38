/** Writes a compressed archive in the ustar format of POSIX. */

import { createReadStream, createWriteStream } from "node:fs";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { assert } from "../base/assert.ts";

const blockBytes = 512;

/** `names` are files below `directory`. `path` must not exist, and only its owner can read it. */
export function writeTarFile(path: string, directory: string, names: readonly string[]): Promise<void> {
  return pipeline(blocksOf(directory, names), createGzip(), createWriteStream(path, { flags: "wx", mode: 0o600 }));
}

async function* blocksOf(directory: string, names: readonly string[]): AsyncIterable<Buffer> {
  for (const name of names) {
    const { size, mtimeMs } = await stat(join(directory, name));
    yield headerOf(name, size, mtimeMs);
    yield* createReadStream(join(directory, name));
    yield Buffer.alloc((blockBytes - (size % blockBytes)) % blockBytes);
  }
  yield Buffer.alloc(2 * blockBytes);
}

function headerOf(name: string, size: number, mtimeMs: number): Buffer {
  assert(Buffer.byteLength(name) <= 100 && size < 8 ** 12, "the name and the size of a file fit into its header");
  const header = Buffer.alloc(blockBytes);
  const writeOctal = (value: number, offset: number, digits: number): void =>
    void header.write(Math.floor(value).toString(8).padStart(digits, "0"), offset);
  header.write(name, 0);
  writeOctal(0o600, 100, 7); // mode
  writeOctal(0, 108, 7); // user
  writeOctal(0, 116, 7); // group
  writeOctal(size, 124, 11);
  writeOctal(mtimeMs / 1000, 136, 11);
  header.fill(" ", 148, 156); // the checksum counts its own field as spaces
  header.write("0", 156); // a regular file
  header.write("ustar\u000000", 257);
  writeOctal(
    header.reduce((sum, byte) => sum + byte, 0),
    148,
    7,
  );
  return header;
}
