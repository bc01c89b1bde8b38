/**
 * The files on which the result of a test file can depend. They are found in the text of the modules, so there may be
 * some too many, but none is missing: every string that names a file or a directory counts, whatever it is for.
 */

import { createHash } from "node:crypto";
import { readFileSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";

const isCode = (path: string): boolean => /\.[cm]?[jt]s$/.test(path);
/** The lock file contains the hashes of the packages, and `dist` is built from the sources. */
const isGenerated = (name: string): boolean => ["node_modules", "dist", "dist.next", ".git"].includes(name);
/** What follows a quotation mark, up to the next one, a blank or a variable. No path in the repository has these. */
const quoted = /(?<=["'`])[^"'`\s$]+/g;
/** Variables that change the fixed seeds of a test. The tests that draw new seeds are never cached. */
const selectsSeeds = /^BLIXARD_(?!NEW_)\w*SEEDS$/;

export class Inputs {
  readonly #root: string;
  /** The files in each directory and below it. A file is alone in its own list. Paths are relative to the root. */
  readonly #files = new Map<string, string[]>();
  readonly #hashes = new Map<string, string>();
  readonly #reached = new Map<string, readonly string[]>();

  constructor(root: string) {
    this.#root = root;
    for (const entry of readdirSync(root, { withFileTypes: true })) {
      if (isGenerated(entry.name)) continue;
      if (entry.isFile()) this.#add(entry.name);
      if (!entry.isDirectory()) continue;
      for (const below of readdirSync(join(root, entry.name), { recursive: true, withFileTypes: true }))
        if (below.isFile()) this.#add(join(below.parentPath, below.name).slice(root.length + 1));
    }
  }

  #add(file: string): void {
    for (let path = file; path !== "."; path = dirname(path)) {
      const files = this.#files.get(path);
      if (files === undefined) this.#files.set(path, [file]);
      else files.push(file);
    }
  }

  /**
   * Returns the test file, the modules that it reaches by imports, as threads or as processes, the files beside these
   * modules that are no code, and the files and directories that the modules name.
   */
  of(testFile: string): readonly string[] {
    const found = new Set([testFile]);
    for (const path of found) if (isCode(path)) for (const other of this.#reachedFrom(path)) found.add(other);
    return [...found].sort();
  }

  /** Hashes all inputs, the selected seeds, the packages, the compiler options and the version of Node.js. */
  hash(testFile: string): string {
    const seeds = Object.entries(process.env).filter(([name]) => selectsSeeds.test(name));
    const node = process.versions.node.split(".")[0];
    const environment = [node, this.#packages(), this.#text("tsconfig.json"), seeds.sort()];
    const hash = createHash("sha256").update(JSON.stringify(environment));
    for (const path of this.of(testFile)) hash.update(`${path} ${this.#hashOf(path)}\n`);
    return hash.digest("hex").slice(0, 32);
  }

  #reachedFrom(path: string): readonly string[] {
    const known = this.#reached.get(path);
    if (known !== undefined) return known;
    const directory = dirname(path);
    // The folders of `src` and of `test` are independent of the files directly in these two.
    const isTop = dirname(directory) === ".";
    const beside = this.#filesAt(directory).filter((file) => !isCode(file) && (!isTop || dirname(file) === directory));
    const names = new Set(this.#text(path).match(quoted));
    const reached = [...beside, ...[...names].flatMap((name) => this.#named(name, directory))];
    this.#reached.set(path, reached);
    return reached;
  }

  /** Returns the files that a string in a module in `directory` names. */
  #named(name: string, directory: string): readonly string[] {
    // No module reads all files of the directory above.
    if (/^[./]*$/.test(name)) return [];
    // A thread is started by the name of its module, without the ending.
    const found = [...this.#filesAt(join(directory, name)), ...this.#filesAt(join(directory, `${name}.ts`))];
    // A word such as "vm" may be the name of a directory by accident. What is no code in it is an input already.
    if (!name.includes("/")) return found.filter((file) => dirname(file) === directory);
    // Comments name modules by their path from the root; code names only data in this way.
    return [...found, ...this.#filesAt(name).filter((file) => !isCode(file))];
  }

  #filesAt(path: string): readonly string[] {
    return this.#files.get(path.replace(/\/$/, "")) ?? [];
  }

  #text(path: string): string {
    return readFileSync(join(this.#root, path), "utf8");
  }

  #hashOf(path: string): string {
    const known = this.#hashes.get(path);
    if (known !== undefined) return known;
    const hash = createHash("sha256")
      .update(readFileSync(join(this.#root, path)))
      .digest("hex");
    this.#hashes.set(path, hash);
    return hash;
  }

  /** Returns the locked packages, without the version of this one. */
  #packages(): string {
    const { packages } = JSON.parse(this.#text("package-lock.json")) as { readonly packages: object };
    return JSON.stringify({ ...packages, "": null });
  }
}
