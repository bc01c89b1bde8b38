/** The traces and checkpoints in the data directory, and their budgets. */

import { statfsSync } from "node:fs";
import { join } from "node:path";
import { evidenceTraceLevel } from "../../core/state-machine/model/level.ts";
import type { StoredIdentity } from "../../log-store/storage.ts";
import { buildText } from "../../base/os/build-info.ts";
import type { ArchiveLimits } from "../../trace/archive/archive-plan.ts";
import { TraceStore } from "../../trace/archive/trace-store.ts";
import { defaultShare, type TraceSizes, traceSizes } from "../../trace/writing/budget.ts";
import { CheckpointStore } from "../../trace/checkpoint-files.ts";
import { EpochTrace } from "../../trace/writing/epoch-trace.ts";
import { PieceReader } from "../../trace/transfer/piece-reader.ts";
import { storedBytes } from "../../trace/writing/removal.ts";
import { smallFilesMs, TraceUpkeep } from "../../trace/writing/upkeep.ts";
import { openTraceWriter, type TraceWriterOptions } from "../../trace/writing/writer.ts";
import { kernelBootId } from "../../drivers/present-boot.ts";
import { build } from "./build.ts";
import type { DaemonConfig } from "./config.ts";
import type { Log } from "./log.ts";
import { TraceNotices } from "./trace-notices.ts";

/**
 * Opens the trace of a daemon. Closed files are compressed in the background, and the oldest are removed if the traces
 * reach their budget.
 */
export function openTraceWithUpkeep(
  config: DaemonConfig,
  identity: StoredIdentity,
  level: number,
  log: Log,
): { readonly trace: EpochTrace; readonly notices: TraceNotices } {
  const { dataDir, traceFull } = config;
  const { rotateBytes, mostBytes } = traceSizesOf(config);
  const notices = new TraceNotices(mostBytes, traceFull, log);
  notices.keeping = archiveLimitsOf(config);
  const upkeep = new TraceUpkeep(
    tracesOf(dataDir),
    () => notices.rules,
    (report) => notices.receive(report),
    smallFilesMs,
  );
  const ofDaemon = { upkeep, marksLoss: level >= evidenceTraceLevel };
  return { trace: openTrace({ dataDir, traceRotateBytes: rotateBytes }, identity, ofDaemon), notices };
}

/** Returns the sizes that keep the traces of a node within their budget. */
export function traceSizesOf(config: DaemonConfig): TraceSizes {
  return traceSizes(traceBudgetOf(config), config.traceRotateBytes);
}

export function archiveLimitsOf(config: DaemonConfig): ArchiveLimits {
  return { retentionMs: config.auditRetentionMs, archiveBytes: config.archiveBudgetBytes ?? traceBudgetOf(config) };
}

function traceBudgetOf({ dataDir, traceBudgetBytes }: DaemonConfig): number {
  const { blocks, bsize } = statfsSync(dataDir);
  return traceBudgetBytes ?? Math.floor(blocks * bsize * defaultShare);
}

function tracesOf(dataDir: string): string {
  return join(dataDir, "traces");
}

/** Returns the readers that serve this node's trace, and its archived traces and checkpoints, to other machines. */
export function openPieceReader({ dataDir }: DaemonConfig): {
  readonly pieces: PieceReader;
  readonly store: TraceStore;
} {
  return { pieces: new PieceReader(tracesOf(dataDir)), store: new TraceStore(dataDir) };
}

export function openCheckpointStore({ dataDir }: DaemonConfig): CheckpointStore {
  return new CheckpointStore(join(dataDir, "checkpoints"));
}

/** Returns the size of all trace files of a node. */
export function traceBytes({ dataDir }: DaemonConfig): number {
  return storedBytes(tracesOf(dataDir));
}

export function openTrace(
  config: Pick<DaemonConfig, "dataDir" | "traceRotateBytes">,
  identity: StoredIdentity,
  ofDaemon: Pick<TraceWriterOptions, "upkeep" | "marksLoss"> = {},
): EpochTrace {
  const lines = openTraceWriter({
    directory: tracesOf(config.dataDir),
    node: identity.nodeId,
    name: identity.name,
    cluster: identity.clusterId ?? "",
    incarnation: identity.incarnation,
    // The commit is part of the version, because released checkers accept no further field in a header.
    version: buildText(build),
    rotateBytes: config.traceRotateBytes,
    timeMs: Date.now(),
    bootId: kernelBootId(),
    ...ofDaemon,
  });
  return new EpochTrace(lines, identity.epoch ?? 1);
}
