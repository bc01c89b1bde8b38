/**
 * The file that says which part of the traces of a cluster a directory has: where they begin, where they end, and which
 * lines are known to be missing. All readers of the directory follow it.
 */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseJson } from "../../base/json.ts";
import { checkpointOf } from "../checkpoint-files.ts";
import { TraceFault } from "../fault.ts";

export const periodFile = "trace-period.json";
const form = "blixard-trace-period-1";

/** Lines `fromSeq` to `toSeq` of a node are missing, both included. */
export interface TraceGap {
  /** The id of the node. */
  readonly node: string;
  readonly fromSeq: number;
  /** Null: all lines that the node may have written from `fromSeq` on, up to its restart if one follows. */
  readonly toSeq: number | null;
  /** For people. It contains no names. */
  readonly reason: string;
}

/** Returns whether the node has used the numbers of the missing lines again, as after a power cut. */
export function isBeforeRestart(
  gap: TraceGap,
  nodes: readonly {
    readonly node: string;
    readonly files?: readonly { readonly header?: { readonly seq: number } }[];
  }[],
): boolean {
  const files = nodes.flatMap(({ node, files: own = [] }) => (node === gap.node ? own : []));
  return gap.toSeq === null && files.some(({ header }) => header?.seq === gap.fromSeq);
}

export interface TracePeriod {
  /** The content of the file of the checkpoint at which the check begins. Undefined: it begins with the first line. */
  readonly checkpoint?: string | undefined;
  /** The lines after this clock are left out, although nodes may have written some. Undefined: none are left out. */
  readonly lastClock?: number | undefined;
  readonly gaps: readonly TraceGap[];
}

/** Makes `directory` one run, which `verify` begins at the checkpoint and checks around the gaps. */
export function writeTracePeriod(directory: string, { checkpoint, lastClock, gaps }: TracePeriod): void {
  const content = {
    form,
    ...(Number.isFinite(lastClock) && { lastClock }),
    gaps: gaps.map(({ node, fromSeq, toSeq, reason }) => ({ node, fromSeq, toSeq, reason })),
    checkpoint,
  };
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, periodFile), `${JSON.stringify(content, null, 2)}\n`);
}

/** Throws `TraceFault` if the file is damaged. */
export function readTracePeriod(directory: string): TracePeriod {
  const path = join(directory, periodFile);
  const refuse = (what: string): never => {
    throw new TraceFault("TRACE_INVALID", path, 0, what, "Unpack the export again, into a new directory.");
  };
  const found = parsedObject(readFileSync(path, "utf8"));
  if (found?.form !== form) return refuse(`the file is damaged, or does not have the form ${form}`);
  const { checkpoint, lastClock, gaps } = found;
  if (!Array.isArray(gaps) || !gaps.every(isGap)) return refuse("the list of gaps is damaged");
  if (lastClock !== undefined && !isCount(lastClock)) return refuse("the last clock is not a whole number");
  if (checkpoint !== undefined && (typeof checkpoint !== "string" || checkpointOf(checkpoint) === undefined))
    return refuse("the checkpoint is damaged: its hash is wrong");
  return { checkpoint, lastClock, gaps };
}

function parsedObject(text: string): Readonly<Record<string, unknown>> | undefined {
  return parseJson<Record<string, unknown>>(text.trim()) ?? undefined;
}

function isGap(value: unknown): value is TraceGap {
  const { node, fromSeq, toSeq, reason } = (value ?? {}) as Readonly<Record<string, unknown>>;
  if (typeof node !== "string" || typeof reason !== "string" || !isCount(fromSeq) || fromSeq === 0) return false;
  return toSeq === null || (isCount(toSeq) && toSeq >= fromSeq);
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
