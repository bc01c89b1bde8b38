/** Events in the order in which the state machine derives them, and the summary of an export that has them. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ExportSummary } from "../../../../src/cli/checks/audit-page/export-summary.ts";
import type { LifeLimits } from "../../../../src/cli/checks/audit-page/vm-lives.ts";
import type { ExportEvent } from "../../../../src/audit/records.ts";
import type { TraceLine } from "../../../../src/trace/event.ts";
import { sampleHead, signedMs } from "../sample-export.ts";

export const [n1, n2, n3] = sampleHead.members.map(({ node }) => node) as [string, string, string];
export const startMs = signedMs - 86_400_000;
export const alice = { by: "alice", credential: "key:a1b2c3d4e5f6", source: "192.0.2.7" };
export const bob = { by: "bob", credential: "token:0f0e0d0c", source: "2001:db8::5" };
export const uuidOf = (number: number): string => `7d0e8d0a-1111-4222-8333-${String(number).padStart(12, "0")}`;

const blank = { epoch: 1, kind: "vm", subject: "db", vm: uuidOf(1), node: n1, text: "", request: "" };
const ofCluster = { by: "", credential: "", source: "" };

/** Each entry of the log comes one second after the one before. */
export class SampleEvents {
  readonly events: ExportEvent[] = [];
  #index: number;

  constructor(afterIndex = 0) {
    this.#index = afterIndex;
  }

  /** Adds an entry with an event for each word. */
  entry(words: string, fields: Partial<ExportEvent> = {}): this {
    const index = ++this.#index;
    for (const [position, what] of words.split(" ").entries())
      this.events.push({
        ...blank,
        ...ofCluster,
        index,
        place: position,
        timeMs: startMs + index * 1000,
        what,
        ...fields,
      });
    return this;
  }

  start(fields: Partial<ExportEvent> = {}): this {
    return this.entry("created", { ...alice, ...fields }).entry("running", fields);
  }

  fail(node: string): this {
    return this.entry("failed", { kind: "worker", subject: "a worker", vm: "", node, text: "no renewal came in time" });
  }
}

export function summaryOf(
  events: Iterable<ExportEvent>,
  lines: Iterable<TraceLine> = [],
  { limits, checkpoint }: { readonly limits?: LifeLimits; readonly checkpoint?: string } = {},
): ExportSummary {
  const directory = mkdtempSync(join(tmpdir(), "blixard-summary-"));
  try {
    const summary = new ExportSummary(join(directory, "events.jsonl"), limits);
    if (checkpoint !== undefined) summary.add({ kind: "checkpoint", body: { text: checkpoint } });
    for (const body of events) summary.add({ kind: "event", body });
    for (const body of lines) summary.add({ kind: "line", body });
    summary.finish();
    return summary;
  } finally {
    rmSync(directory, { recursive: true });
  }
}
