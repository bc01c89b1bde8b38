/** A copy of the built program into which a test plants bugs. The product has no switch for them. */

import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { programUnderTest } from "../support/program.ts";

/** A change of one line. */
export interface Patch {
  /** The path of a module or script below `dist`. */
  readonly file: string;
  /** Text that the file contains exactly once. */
  readonly right: string;
  readonly wrong: string;
}

/** Returns `text` with the patch. Throws unless the patch changes exactly one line. */
export function patched(text: string, { file, right, wrong }: Patch): string {
  if (right === wrong || `${right}${wrong}`.includes("\n"))
    throw new Error(`a patch of dist/${file} must change one line: ${right}`);
  const parts = text.split(right);
  if (parts.length === 2) return parts.join(wrong);
  throw new Error(
    `dist/${file} contains this text ${parts.length - 1} times, and the patch needs it exactly once: ${right}\n` +
      "The source has changed. Plant the same bug into the present code.",
  );
}

/**
 * Takes the place of a bundle, and runs the modules that the compiler has made from the same sources. They keep the
 * names and expressions of the sources, which the bundler changes.
 */
const moduleLoader = `(function (exports, require, module, filename, directory, importModule) {
  exports.runProgram = async (argv, root) => (await importModule("cli/program/program.js")).runProgram(argv, root);
})`;

/** The bundles with their code caches, and files that no process reads. */
const notCopied = /\.(?:cjs|cache|map|d\.ts)$/;

export class PrivateProgram {
  readonly directory: string;
  /** The original text of each file that has a bug. */
  readonly #originals = new Map<string, string>();

  /** Copies the program under test to `directory`. */
  constructor(directory: string) {
    this.directory = directory;
    mkdirSync(directory);
    for (const name of ["package.json", "bin", "dist"]) {
      const filter = (path: string): boolean => !notCopied.test(path);
      cpSync(join(programUnderTest, name), join(directory, name), { recursive: true, filter });
    }
    for (const name of ["node_modules", "share", "spec", "src"])
      symlinkSync(join(programUnderTest, name), join(directory, name));
    for (const bundle of ["daemon.cjs", "commands.cjs"]) writeFileSync(join(directory, "dist", bundle), moduleLoader);
  }

  /** Replaces the previous bug. No process of this program may run. */
  plant(patches: readonly Patch[]): void {
    for (const [path, original] of this.#originals) writeFileSync(path, original);
    this.#originals.clear();
    for (const patch of patches) {
      const path = join(this.directory, "dist", patch.file);
      const text = readFileSync(path, "utf8");
      if (!this.#originals.has(path)) this.#originals.set(path, text);
      writeFileSync(path, patched(text, patch));
    }
  }
}
