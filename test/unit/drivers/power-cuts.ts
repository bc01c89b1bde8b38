/** Collects what a power cut may leave of a directory, after each write and each sync of this process. */

import { mkdirSync, readdirSync, readFileSync, readlinkSync, statSync, writeFileSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import { vi } from "vitest";

/** The content of files, by their path in the directory. */
export type Remains = ReadonlyMap<string, Buffer>;

/** The inodes of the entries of one directory. */
type Entries = ReadonlyMap<string, number>;

/** Each file and each directory is left as it is in memory, or as it was at its last sync. `root` begins durable. */
export async function remainsDuring(root: string, work: () => Promise<unknown>): Promise<readonly Remains[]> {
  const cached = new Map<number, Buffer | Entries>();
  const read = (path: string): number => {
    const found = statSync(path);
    const entries = (): Entries => new Map(readdirSync(path).map((name) => [name, read(join(path, name))]));
    const content = found.isDirectory() ? entries() : readFileSync(path);
    const before = cached.get(found.ino);
    const isSame = Buffer.isBuffer(content) && Buffer.isBuffer(before) && content.equals(before);
    if (!isSame) cached.set(found.ino, content);
    return found.ino;
  };
  const top = read(root);
  const durable = new Map(cached);
  const versionsOf = (inode: number, path: string): Remains[] => {
    const now = cached.get(inode)!;
    const versions = [...new Set([now, durable.get(inode) ?? (Buffer.isBuffer(now) ? Buffer.alloc(0) : new Map())])];
    return versions.flatMap((version: Buffer | Entries) => {
      if (Buffer.isBuffer(version)) return [new Map([[path, version]])];
      let all: Remains[] = [new Map()];
      for (const [name, entry] of version)
        all = all.flatMap((some) => versionsOf(entry, join(path, name)).map((more) => new Map([...some, ...more])));
      return all;
    });
  };
  const numbers = new Map<Buffer, number>();
  const numberOf = (content: Buffer): number => numbers.get(content) ?? numbers.set(content, numbers.size).size - 1;
  const found = new Map<string, Remains>();
  const collect = (): void => {
    for (const remains of versionsOf(top, ""))
      found.set(
        [...remains].map(([path, content]) => `${path} ${content.length && numberOf(content)}`).join(),
        remains,
      );
  };
  const handle = await open(root);
  const methods = Object.getPrototypeOf(handle) as Record<string, (...args: unknown[]) => Promise<unknown>>;
  await handle.close();
  const spies = ["write", "truncate", "sync", "datasync"].map((name) => {
    const real = methods[name]!;
    return vi.spyOn(methods, name).mockImplementation(async function (this: FileHandle, ...args) {
      if (relative(root, readlinkSync(`/proc/self/fd/${this.fd}`)).startsWith("..")) return real.apply(this, args);
      const { ino } = await this.stat();
      const result = await real.apply(this, args);
      read(root);
      collect();
      if (name.endsWith("sync") && cached.has(ino)) durable.set(ino, cached.get(ino)!);
      return result;
    });
  });
  await work().finally(() => spies.forEach((spy) => spy.mockRestore()));
  read(root);
  collect();
  return [...found.values()];
}

export function writeRemains(root: string, remains: Remains): void {
  for (const [path, content] of remains) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content);
  }
}
