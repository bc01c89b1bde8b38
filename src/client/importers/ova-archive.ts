/**
 * Takes files from a tar archive, such as an OVA. Each is copied to a path of our own, so no name or link in the
 * archive can reach another file of this machine.
 */

import { mkdir, readFile, rm } from "node:fs/promises";
import { basename, join, posix } from "node:path";
import { UserError } from "../../base/errors.ts";
import { sizeOf } from "../../base/os/open-file.ts";
import { type FileJob, runTool } from "./file-tool.ts";
import { type ForeignDisk, namesOfFile } from "./foreign-vm.ts";
import { Manifest } from "./ovf-manifest.ts";

/** macOS packs the attributes of a file as `._NAME`, or below `__MACOSX`. */
const isAttributeFile = (name: string): boolean => /(?:^|\/)(?:\._[^/]*$|__MACOSX\/)/.test(name);

export class Archive {
  readonly #job: FileJob;
  readonly #path: string;
  readonly #scratch: string;
  /** The names as the archive has them, by their normal form. */
  readonly #members: ReadonlyMap<string, string>;
  readonly #manifest: Manifest;
  #copies = 0;

  private constructor(job: FileJob, path: string, scratch: string, names: readonly string[]) {
    this.#job = job;
    this.#path = path;
    this.#scratch = scratch;
    this.#manifest = new Manifest(job.original);
    this.#members = new Map(names.map((name) => [posix.normalize(name), name]));
  }

  static async open(job: FileJob, path: string, scratch: string): Promise<Archive> {
    const list = join(scratch, "list");
    // Read from a pipe, `tar` notices a missing end.
    await runTool(job, "tar", ["--quoting-style=literal", "-tf", "-"], { from: path, to: list });
    const names = (await readFile(list, "utf8")).split("\n");
    await rm(list);
    const files = names.filter((name) => name !== "" && !name.endsWith("/") && !isAttributeFile(name));
    const archive = new Archive(job, path, scratch, files);
    for (const name of archive.names.filter((one) => /\.mf$/i.test(one)))
      await archive.#manifest.add(await archive.copy([name], name), name);
    return archive;
  }

  get names(): readonly string[] {
    return [...this.#members.keys()];
  }

  /** The names of the files that may describe a VM. */
  get descriptions(): readonly string[] {
    return this.names.filter((name) => /\.ovf$/i.test(name));
  }

  /** Returns the members with the content of a disk of this description, in their order. None if it is missing. */
  partsOf({ source, isInChunks }: ForeignDisk, description: string): readonly string[] {
    const places = namesOfFile(source).map((name) => posix.join(posix.dirname(description), name));
    for (const place of places) {
      const chunks = isInChunks === true ? this.#chunksOf(place) : [];
      if (chunks.length > 0) return chunks;
      if (this.#members.has(place)) return [place];
    }
    return [];
  }

  #chunksOf(name: string): readonly string[] {
    const chunks = this.names.filter((one) => one.startsWith(name) && /^\.\d{9}$/.test(one.slice(name.length))).sort();
    const gap = chunks.findIndex((chunk, at) => Number(chunk.slice(-9)) !== at);
    if (gap < 0) return chunks;
    const missing = `${name}.${String(gap).padStart(9, "0")}`;
    throw new UserError("INVALID_ARGUMENT", `${this.#job.original} is incomplete: it lacks ${missing}`, {
      next: "Export or download the archive again.",
    });
  }

  /** Writes these members into one new file, named like `name`, and verifies them. Returns its path. */
  async copy(parts: readonly string[], name: string): Promise<string> {
    const directory = join(this.#scratch, `file-${++this.#copies}`);
    await mkdir(directory);
    const to = join(directory, basename(name).replace(/^\.*$/, "disk"));
    for (const [at, part] of parts.entries()) {
      const options = ["--force-local", "--no-unquote", "--occurrence=1", "-xOf", this.#path];
      const start = await sizeOf(to);
      await runTool(this.#job, "tar", [...options, "--", this.#members.get(part) ?? part], { to, appends: at > 0 });
      await this.#manifest.verify(part, { path: to, start }, this.#job.signal);
    }
    // A manifest may also list the whole of a file that is split into chunks.
    const whole = parts[0]?.replace(/\.0{9}$/, "");
    if (whole !== undefined && whole !== parts[0]) await this.#manifest.verify(whole, { path: to }, this.#job.signal);
    return to;
  }
}
