/** Finds the modules of an installed kernel, and unpacks them. Needs no other program. */

import { existsSync } from "node:fs";
import { readFile, readdir } from "node:fs/promises";
import { basename, extname, join } from "node:path";
import { buffer } from "node:stream/consumers";

import { fallBack } from "../../../base/os/expected-errors.ts";

/** How to unpack a module, by the ending after `.ko`. Most daemons never do so, and do not load the libraries. */
const unpackers: Readonly<Record<string, (packed: Buffer<ArrayBuffer>) => Promise<Uint8Array>>> = {
  ".xz": async (packed) => {
    const { default: xz } = await import("xz-decompress");
    return buffer(new xz.XzReadableStream(new Blob([packed]).stream()));
  },
  ".zst": async (packed) => (await import("node:zlib")).zstdDecompressSync(packed),
  ".gz": async (packed) => (await import("node:zlib")).gunzipSync(packed),
};

/** Returns the file of a module such as `drivers/acpi/button`, in the directory `root` of a kernel. */
export function findModule(root: string, module: string): string | undefined {
  return ["", ...Object.keys(unpackers)]
    .map((ending) => join(root, "kernel", `${module}.ko${ending}`))
    .find(existsSync);
}

/** Returns the portable modules for these algorithms. Each file has its aliases, so this needs no `depmod`. */
export async function modulesWithAlias(root: string, algorithms: readonly string[]): Promise<readonly string[]> {
  const directory = join(root, "kernel/crypto");
  const names = await readdir(directory).catch(fallBack([], "absent"));
  // Unpacking all modules would take seconds, and the name of each begins with that of its family.
  const families = algorithms.map((algorithm) => algorithm.slice(0, 3));
  const candidates = names.filter((name) => name.includes(".ko") && families.some((family) => name.startsWith(family)));
  const found = await Promise.all(
    candidates.map(async (name) => {
      const content = await readModule(join(directory, name));
      return algorithms.some((algorithm) => content.includes(`alias=crypto-${algorithm}\0`))
        ? [join(directory, name)]
        : [];
    }),
  );
  return found.flat();
}

/** Returns the name of the module in a file: `button` for `kernel/drivers/acpi/button.ko.xz`. */
export const moduleName = (path: string): string => basename(path).replace(/\.ko(\.\w+)?$/, "");

/**
 * Returns the files in loading order, each after the modules that it needs. These depend on the version and the
 * configuration of the kernel.
 */
export async function withDependencies(root: string, paths: readonly string[]): Promise<readonly string[]> {
  const list = await readFile(join(root, "modules.dep"), "utf8").catch(fallBack(null, "absent"));
  if (list === null) return withDeclaredDependencies(root, paths);
  const lines = list.split("\n");
  const neededBy = (path: string): readonly string[] => {
    const start = `${path.slice(root.length + 1)}:`;
    const line = lines.find((it) => it.startsWith(start)) ?? "";
    // A line also names the indirect dependencies. The last one is loaded first.
    return (line.slice(start.length).match(/\S+/g) ?? []).map((it) => join(root, it)).reverse();
  };
  return [...new Set(paths.flatMap((path) => [...neededBy(path), path]))];
}

/** A package that was only unpacked has no `modules.dep`, but each module names the modules that it needs. */
async function withDeclaredDependencies(root: string, paths: readonly string[]): Promise<readonly string[]> {
  const keyOf = (name: string): string => moduleName(name).replaceAll("-", "_");
  const files = (await readdir(root, { recursive: true })).filter((file) => /\.ko(\.\w+)?$/.test(file));
  const byName = new Map(files.map((file) => [keyOf(file), join(root, file)]));
  const seen = new Set<string>();
  const ordered: string[] = [];
  const add = async (path: string | undefined): Promise<void> => {
    if (path === undefined || seen.has(path)) return;
    seen.add(path);
    // The caller reports a damaged module when it reads the file.
    const content = await readModule(path).catch(fallBack(Buffer.alloc(0)));
    const needed =
      content
        .toString("latin1")
        .split("\0")
        .find((text) => text.startsWith("depends=")) ?? "";
    for (const name of needed.slice("depends=".length).split(",")) await add(byName.get(keyOf(name)));
    ordered.push(path);
  };
  for (const path of paths) await add(path);
  return ordered;
}

/** Returns the unpacked content of a module. Throws if the file cannot be read or is damaged. */
export async function readModule(path: string): Promise<Buffer> {
  const content = await readFile(path);
  if (content.length === 0) throw new Error("the file is empty");
  const unpack = unpackers[extname(path)];
  return unpack === undefined ? content : Buffer.from(await unpack(content));
}
