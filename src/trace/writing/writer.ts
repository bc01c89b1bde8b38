import { closeSync, mkdirSync, openSync, renameSync, writeSync } from "node:fs";
import { join } from "node:path";
import { assert } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import type { TraceEvent, TraceHeader, TraceSchema, TraceStamp } from "../event.ts";
import { type TraceFileName, traceFileName, unfinishedSuffix } from "../trace-file-name.ts";
import type { TraceWriter } from "./writer-contract.ts";
import { repairTail, type TraceTail } from "./writer-resume.ts";

export interface TraceWriterOptions {
  /** Directory for the traces of this node. It is created if it does not exist. */
  readonly directory: string;
  readonly node: string;
  readonly name: string;
  /** Id of the cluster, or `""` if the node does not belong to one. */
  readonly cluster: string;
  /** Number of starts of the daemon, from 1. It is larger at each start. */
  readonly incarnation: number;
  readonly version: string;
  /** Size in bytes after which a new file is begun. */
  readonly rotateBytes: number;
  /** Wall clock, for the header. */
  readonly timeMs: number;
  /** Schema of the first file. Default: 1. */
  readonly schema?: TraceSchema;
  /** Whether the first header may say that the previous file has lost its end. Default: no. */
  readonly marksLoss?: boolean;
  /** The boot id of the kernel. Headers have it if the previous file has one, or `useSchema` asks for it. */
  readonly bootId?: string;
  /** Compresses closed files and removes old ones. Default: all files stay as they are. */
  readonly upkeep?: FileUpkeep;
}

export interface TraceFiles extends TraceWriter {
  /** Sets the schema of the following lines, and lets headers have the boot id for good. A change begins a new file. */
  useSchema(schema: TraceSchema, hasBootId?: boolean): void;
  /** Sets the size after which a new file is begun. */
  useFileSize(bytes: number): void;
  /** Begins a new file, in which each group writes its state again. */
  rotate(): void;
}

/** The interface of `TraceUpkeep` that the writer uses. The methods must return immediately. */
export interface FileUpkeep {
  filesClosedBefore(open: TraceFileName): void;
  stop(): void;
}

/**
 * Opens the trace of a node: repairs the effects of a crash, continues `seq` and `clock`, and begins a new file.
 * Disk errors are thrown as `UserError`. After an error all further calls fail, because the effects of a step whose
 * line is lost must not be visible.
 */
export function openTraceWriter(options: TraceWriterOptions): TraceFiles {
  const { directory } = options;
  const tail = onDisk(directory, () => {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    return repairTail(directory);
  });
  if (tail.node !== undefined && tail.node !== options.node) {
    throw new UserError(
      "DATA_DIR_FOREIGN",
      `the traces in ${directory} are of node ${tail.node}, this is node ${options.node}`,
      {
        next: "Start the node with its own data directory.",
      },
    );
  }
  if (tail.incarnation > options.incarnation) {
    const invariant = `The traces in ${directory} go up to incarnation ${tail.incarnation}, the database says that this is ${options.incarnation}.`;
    throw new UserError("DATA_DIR_FOREIGN", invariant, {
      next: "The database is older than the traces: was it put back from a copy?",
    });
  }
  return new FileTraceWriter(options, tail);
}

class FileTraceWriter implements TraceFiles {
  readonly #options: TraceWriterOptions;
  #schema: TraceSchema;
  #hasBootId: boolean;
  #rotateBytes: number;
  #part: number;
  #seq: number;
  #clock: number;
  /** Lines that were stamped but not written yet. */
  #lines: string[] = [];
  #path = "";
  #files = 0;
  #descriptor = -1;
  #bytes = 0;
  /**
   * The error after which nothing more is written. Every `flush` throws it, even without new lines, because the effects
   * of steps whose lines were lost must not leave the node.
   */
  #failure: Error | null = null;

  constructor(options: TraceWriterOptions, tail: TraceTail) {
    this.#options = options;
    this.#schema = options.schema ?? 1;
    this.#rotateBytes = options.rotateBytes;
    this.#part = tail.incarnation === options.incarnation ? tail.part : 0;
    this.#seq = tail.seq;
    this.#clock = tail.clock;
    this.#hasBootId = tail.bootId !== undefined;
    this.#beginFile({
      ...(tail.wasTorn && options.marksLoss === true && { afterLoss: true }),
      ...(tail.bootId !== undefined && options.bootId !== undefined && { formerBootId: tail.bootId }),
    });
  }

  get clock(): number {
    return this.#clock;
  }

  get files(): number {
    return this.#files;
  }

  observe(clock: number): void {
    if (clock > this.#clock) this.#clock = clock;
  }

  append(group: string, event: TraceEvent): void {
    this.#lines.push(this.#stamp(group, event));
    // No header may follow the closing line.
    if (event.event === "CloseTrace") this.#rotateBytes = Infinity;
  }

  useSchema(schema: TraceSchema, hasBootId = false): void {
    if (schema === this.#schema && (this.#hasBootId || !hasBootId)) return;
    this.flush();
    this.#schema = schema;
    this.#hasBootId ||= hasBootId;
    this.#beginFile();
  }

  useFileSize(bytes: number): void {
    this.#rotateBytes = bytes;
  }

  rotate(): void {
    this.flush();
    this.#beginFile();
  }

  flush(): void {
    if (this.#failure !== null) throw this.#failure;
    if (this.#lines.length === 0) return;
    this.#write(this.#lines.splice(0).join(""));
    if (this.#bytes >= this.#rotateBytes) this.#beginFile();
  }

  close(): void {
    this.#options.upkeep?.stop();
    if (this.#descriptor === -1) return;
    this.flush();
    closeSync(this.#descriptor);
    this.#descriptor = -1;
  }

  /** Returns the next line, with its `seq` and `clock`. */
  #stamp(group: string, event: TraceEvent | Omit<TraceHeader, keyof TraceStamp>): string {
    const { node, incarnation } = this.#options;
    this.#seq += 1;
    this.#clock += 1;
    return `${JSON.stringify({ group, node, incarnation, seq: this.#seq, clock: this.#clock, ...event })}\n`;
  }

  #write(text: string): void {
    assert(this.#descriptor !== -1, "a trace writer that was closed writes nothing more");
    const bytes = Buffer.from(text);
    this.#guard(() => {
      let written = 0;
      while (written < bytes.length) written += writeSync(this.#descriptor, bytes, written, bytes.length - written);
    });
    this.#bytes += bytes.length;
  }

  /** Calls `act`. After an error, this writer writes nothing more. */
  #guard<T>(act: () => T): T {
    try {
      return onDisk(this.#path, act);
    } catch (error) {
      this.#descriptor = -1;
      this.#failure = error as Error;
      throw error;
    }
  }

  /** Begins a new file. It gets its name when it contains the header, so that readers never see a file without one. */
  #beginFile(ofRestart: Pick<TraceHeader, "afterLoss" | "formerBootId"> = {}): void {
    const { directory, name, cluster, version, timeMs, incarnation, upkeep, bootId } = this.#options;
    if (this.#descriptor !== -1) closeSync(this.#descriptor);
    this.#part++;
    this.#files++;
    const file = { incarnation, part: this.#part };
    this.#path = join(directory, traceFileName(file));
    const unfinished = this.#path + unfinishedSuffix;
    this.#descriptor = this.#guard(() => openSync(unfinished, "wx", 0o600));
    this.#bytes = 0;
    const header = { event: "Header", schema: this.#schema, name, cluster, version, timeMs } as const;
    const boot = this.#hasBootId && bootId !== undefined ? { bootId } : {};
    this.#write(this.#stamp("node", { ...header, ...boot, ...ofRestart }));
    this.#guard(() => renameSync(unfinished, this.#path));
    upkeep?.filesClosedBefore(file);
  }
}

function onDisk<T>(path: string, act: () => T): T {
  try {
    return act();
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code;
    if (error instanceof UserError || code === undefined) throw error;
    if (code === "ENOSPC" || code === "EDQUOT") {
      throw new UserError("DISK_FULL", `there is no space left for the trace ${path}`, {
        next: "Free some space, then start the node again.",
      });
    }
    throw new UserError("DISK_FAILED", `the trace ${path} cannot be written: ${(error as Error).message}`, {
      next: "Check the disk and the rights of the directory, then start the node again.",
    });
  }
}
