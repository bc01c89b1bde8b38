/** Verifies files by the manifest of an OVF package (`.mf`; DSP0243, section 5.1). */

import { createHash } from "node:crypto";
import { createReadStream, existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { basename, dirname, join, posix, relative } from "node:path";
import { pipeline } from "node:stream/promises";
import { UserError } from "../../base/errors.ts";
import { percentDecoded } from "./foreign-vm.ts";

const algorithms = ["sha1", "sha256", "sha512"];

export interface FileRange {
  readonly path: string;
  readonly start?: number;
}

export class Manifest {
  readonly #title: string;
  readonly #sums: (readonly [name: string, algorithm: string, digest: string])[] = [];

  /** `title` names the package in errors. */
  constructor(title: string) {
    this.#title = title;
  }

  /** `name` is that of the manifest in the package. Throws at a line that it does not understand. */
  async add(path: string, name: string): Promise<void> {
    const lines = (await readFile(path, "utf8")).split("\n").map((line) => line.trim());
    for (const [at, line] of lines.entries()) {
      if (line === "") continue;
      const [, word = "", file = "", digest = ""] = /^([\w-]+) *\((.+)\) *= *([\da-f]+)$/i.exec(line) ?? [];
      // OpenSSL 3 writes SHA2-256.
      const algorithm = word.toLowerCase().replace(/^sha(?:2?-)?/, "sha");
      if (!algorithms.includes(algorithm))
        throw new UserError(
          "INVALID_ARGUMENT",
          `line ${at + 1} of the manifest ${name} of ${this.#title} is no checksum`,
          {
            next: "Export the VM again. A line has the form SHA256(FILE)= CHECKSUM, or the same with SHA1 or SHA512.",
          },
        );
      this.#sums.push([posix.join(posix.dirname(name), file), algorithm, digest.toLowerCase()]);
    }
  }

  /** Throws unless the content of the file `name` has each checksum that is listed for it. */
  async verify(name: string, { path, start = 0 }: FileRange, signal?: AbortSignal): Promise<void> {
    const exact = this.#sums.filter(([file]) => file === name);
    const sums = exact.length > 0 ? exact : this.#sums.filter(([file]) => spellingOf(file) === spellingOf(name));
    for (const [, algorithm, digest] of sums) {
      const hash = createHash(algorithm);
      await pipeline(createReadStream(path, { start, highWaterMark: 2 ** 20 }), hash, { signal });
      if (hash.digest("hex") === digest) continue;
      throw new UserError("IMAGE_DAMAGED", `${name} of ${this.#title} does not have the ${algorithm} in its manifest`, {
        next: "Export or download it again. If you have changed the file on purpose, correct its line in the manifest.",
      });
    }
  }
}

/** A manifest may name a file by its URL, and may come from a system that ignores case. */
function spellingOf(name: string): string {
  return posix.normalize(percentDecoded(name).replaceAll("\\", "/")).normalize().toLowerCase();
}

/** Verifies a description that is not in an archive, and these files, by the manifest beside it, if there is one. */
export async function verifyLoose(description: string, files: readonly string[], signal?: AbortSignal): Promise<void> {
  const folder = dirname(description);
  const name = basename(description).replace(/\.ovf$/i, ".mf");
  if (!name.endsWith(".mf") || !existsSync(join(folder, name))) return;
  const manifest = new Manifest(description);
  await manifest.add(join(folder, name), name);
  for (const path of [description, ...files]) await manifest.verify(relative(folder, path), { path }, signal);
}
