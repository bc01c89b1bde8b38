/**
 * Trace of a node whose cluster may be recovered. The checker treats each epoch as a separate run, so each epoch has
 * its own group name.
 */

import type { TraceEvent, TraceSchema } from "../event.ts";
import type { TraceFiles } from "./writer.ts";
import type { TraceWriter } from "./writer-contract.ts";

/** Returns the name of `group` in the trace for `epoch`. */
export function groupInEpoch(group: string, epoch: number): string {
  return epoch === 1 ? group : `${group}-epoch-${epoch}`;
}

export class EpochTrace implements TraceWriter {
  readonly #lines: TraceWriter & Partial<TraceFiles>;
  readonly #names = new Map<string, string>();
  #epoch: number;

  constructor(lines: TraceWriter & Partial<TraceFiles>, epoch: number) {
    this.#lines = lines;
    this.#epoch = epoch;
  }

  get clock(): number {
    return this.#lines.clock;
  }

  get files(): number {
    return this.#lines.files ?? 0;
  }

  /** Assigns the following lines to `epoch`, after the node has joined a cluster of this epoch. */
  enter(epoch: number): void {
    this.#epoch = epoch;
    this.#names.clear();
  }

  /** Does nothing for a trace in memory, which has no schema. */
  useSchema(schema: TraceSchema, hasBootId = false): void {
    this.#lines.useSchema?.(schema, hasBootId);
  }

  /** Does nothing for a trace in memory. */
  useFileSize(bytes: number): void {
    this.#lines.useFileSize?.(bytes);
  }

  /** Does nothing for a trace in memory. */
  rotate(): void {
    this.#lines.rotate?.();
  }

  observe(clock: number): void {
    this.#lines.observe(clock);
  }

  append(group: string, event: TraceEvent): void {
    let name = this.#names.get(group);
    if (name === undefined) this.#names.set(group, (name = groupInEpoch(group, this.#epoch)));
    this.#lines.append(name, event);
  }

  flush(): void {
    this.#lines.flush();
  }

  close(): void {
    this.#lines.close();
  }
}
