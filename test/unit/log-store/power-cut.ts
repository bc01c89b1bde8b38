/**
 * Computes the files that remain after a power failure of a process that was traced by strace. It models the page
 * cache: a write reaches the disk when the file is synced; a failed sync drops the writes before it, although they can
 * still be read. Names and lengths of files are durable at once.
 */

import { relative } from "node:path";

import type { DiskFiles } from "../../../src/sim/disk/disk-files.ts";

/** The command prefix that runs a program and writes the trace for `powerCuts`. */
export const tracer = (trace: string): readonly string[] => [
  "strace",
  "-f",
  "-q",
  "-y",
  "-xx",
  "-s",
  "70000",
  "-o",
  trace,
  "-e",
  "trace=openat,write,pwrite64,pwritev,ftruncate,unlink,fsync,fdatasync",
];

export interface PowerCut {
  /** The system call that was not executed any more. */
  readonly before: string;
  /** Whether the process had printed the line `ready`. */
  readonly isReady: boolean;
  readonly files: DiskFiles;
}

interface Call {
  readonly name: string;
  readonly parameters: string;
  readonly result: number;
  readonly descriptor: number;
  /** The path of the file, relative to the directory. */
  readonly path: string;
}

interface Write {
  readonly at: number;
  readonly data: Buffer;
}

const bytesOf = (hex = ""): Buffer => Buffer.from(hex.replaceAll("\\x", ""), "hex");
const dataIn = (parameters: string): Buffer =>
  Buffer.concat([...parameters.matchAll(/"(.*?)"/g)].map(([, hex]) => bytesOf(hex)));
const lastNumber = (text: string): number => Number(/(\d+)$/.exec(text)?.[1]);
const isStored = (path: string): boolean => /^(blixard\.db(-wal)?|mark|(log|rows)\/.+)$/.test(path);

function resized(file: Buffer, bytes: number): Buffer {
  const content = Buffer.alloc(bytes);
  file.copy(content);
  return content;
}

/** Yields the completed calls. Calls of several threads may overlap; such a call takes two lines. */
function* callsIn(trace: string, directory: string): Generator<Call> {
  const begun = new Map<string, string>();
  for (const line of trace.split("\n")) {
    const [, thread = "", text = ""] = /^(\d+) +(.*)$/.exec(line) ?? [];
    const [isBegun, beginning = ""] = /^(.*) <unfinished \.\.\.>$/.exec(text) ?? [];
    if (isBegun !== undefined) begun.set(thread, beginning);
    const call = text.replace(/^<\.\.\. \w+ resumed>/, () => begun.get(thread) ?? "");
    const [, name = "", parameters = "", result = "", opened] = /^(\w+)\((.*)\) += (-?\d+)(<.*>)?/.exec(call) ?? [];
    if (name === "") continue;
    const [, descriptor, path] = /^(\d+)<(.*?)>/.exec(opened === undefined ? parameters : result + opened) ?? [];
    const named = path ?? /"(.*?)"/.exec(parameters)?.[1];
    yield {
      name,
      parameters,
      result: Number(result),
      descriptor: Number(descriptor),
      path: relative(directory, bytesOf(named).toString()),
    };
  }
}

class CachedDisk {
  private readonly files: Map<string, Buffer>;
  private readonly dirty = new Map<string, readonly Write[]>();
  /** Descriptors of files that are opened with O_DSYNC. */
  private readonly synchronous = new Set<number>();

  constructor(files: DiskFiles) {
    this.files = new Map(files);
  }

  get isDirty(): boolean {
    return [...this.dirty.values()].some((writes) => writes.length > 0);
  }

  /** Returns the content of the disk if the kernel has written this share of the dirty data. */
  filesWith(share: number): DiskFiles {
    return new Map([...this.files.keys()].map((path) => [path, this.written(path, share)]));
  }

  private written(path: string, share = 1): Buffer {
    const file = this.files.get(path) ?? Buffer.alloc(0);
    const writes = this.dirty.get(path) ?? [];
    const done = writes.slice(0, Math.ceil(writes.length * share));
    const content = resized(file, Math.max(file.length, ...done.map(({ at, data }) => at + data.length)));
    for (const { at, data } of done) data.copy(content, at);
    return content;
  }

  handle({ name, parameters, result, descriptor, path }: Call): void {
    if (result >= 0 && name === "openat") {
      if (!this.files.has(path)) this.files.set(path, Buffer.alloc(0));
      if (parameters.includes("O_DSYNC")) this.synchronous.add(descriptor);
      else this.synchronous.delete(descriptor);
    }
    if (result >= 0 && name.startsWith("pwrite")) {
      this.dirty.set(path, [...(this.dirty.get(path) ?? []), { at: lastNumber(parameters), data: dataIn(parameters) }]);
    }
    if (name.endsWith("sync") || this.synchronous.has(descriptor)) {
      if (result >= 0) this.files.set(path, this.written(path));
      this.dirty.delete(path);
    }
    if (name === "ftruncate") this.files.set(path, resized(this.written(path, 0), lastNumber(parameters)));
    if (name === "unlink") this.files.delete(path);
  }
}

/** Returns the content of the disk after the process has ended. `files` is the content before it began. */
export function diskAfter(files: DiskFiles, directory: string, trace: string): DiskFiles {
  const disk = new CachedDisk(files);
  for (const call of callsIn(trace, directory)) if (isStored(call.path)) disk.handle(call);
  return disk.filesWith(0);
}

/** Yields every state that a power failure before a sync can leave. */
export function* powerCuts(files: DiskFiles, directory: string, trace: string): Generator<PowerCut> {
  const disk = new CachedDisk(files);
  let isReady = false;
  for (const call of callsIn(trace, directory)) {
    isReady ||= call.name === "write" && call.descriptor === 1 && dataIn(call.parameters).toString() === "ready\n";
    if (!isStored(call.path)) continue;
    const before = `${call.name} of ${call.path}`;
    if (/sync$|^pwritev$/.test(call.name))
      for (const share of disk.isDirty ? [0, 0.5, 1] : [0]) yield { before, isReady, files: disk.filesWith(share) };
    disk.handle(call);
  }
}
