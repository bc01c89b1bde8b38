/**
 * The settings of a daemon as users know them: by the names of the flags of `node start`, with values as the
 * configuration file accepts them.
 */

import { type DaemonConfig, type DaemonOptions, type SettingSource, parseConfig } from "./config.ts";

export interface Setting {
  readonly name: string;
  /** Empty: none. */
  readonly value: string;
  readonly source: SettingSource;
}

export interface SettingChange {
  readonly name: string;
  readonly former: string;
  readonly value: string;
  /** The change takes effect at the next start of the daemon. */
  readonly needsRestart: boolean;
}

const yesOrNo = (is: boolean): string => (is ? "yes" : "no");
const duration = (ms: number): string => (ms % 1000 === 0 ? `${ms / 1000}s` : `${ms}ms`);
const days = (ms: number): string => (ms % 86_400_000 === 0 ? `${ms / 86_400_000}d` : duration(ms));
const mebibytes = (bytes: number): string => `${bytes / 2 ** 20}MiB`;

function bandwidth(bytesPerSecond: number): string {
  if (bytesPerSecond === Infinity) return "none";
  return bytesPerSecond % 2 ** 20 === 0 ? `${mebibytes(bytesPerSecond)}/s` : `${bytesPerSecond / 125_000}Mbit/s`;
}

const values: Readonly<Record<string, (config: DaemonConfig) => string>> = {
  id: ({ name }) => name,
  "data-dir": ({ dataDir }) => dataDir,
  listen: ({ listen }) => listen,
  advertise: ({ advertise }) => advertise ?? "",
  "program-user": ({ programUser }) => programUser ?? "",
  "isolate-guests": ({ isolateGuests }) => yesOrNo(isolateGuests),
  "disk-ports": ({ diskPorts: { first, last } }) => `${first}-${last}`,
  "scrub-every": ({ scrubEveryMs }) => duration(scrubEveryMs),
  "transfer-bandwidth": ({ transferBytesPerSecond }) => bandwidth(transferBytesPerSecond),
  "maintenance-run": ({ maintenanceRun }) => yesOrNo(maintenanceRun),
  "reboot-command": ({ rebootCommand }) => rebootCommand ?? "",
  "drain-on-shutdown": ({ drainOnShutdown }) => yesOrNo(drainOnShutdown),
  "shutdown-timeout": ({ shutdownTimeoutMs }) => duration(shutdownTimeoutMs),
  open: ({ open }) => yesOrNo(open),
  metrics: ({ metrics }) => metrics ?? "",
  "usage-metrics": ({ usageMetrics }) => yesOrNo(usageMetrics),
  "log-level": ({ logLevel }) => logLevel,
  "log-format": ({ logFormat }) => logFormat,
  heartbeat: ({ raft }) => duration(raft.heartbeatMs),
  "election-timeout": ({ raft }) => duration(raft.electionTimeoutMs),
  "disk-stall-bound": ({ diskStallMs }) => duration(diskStallMs),
  "clock-drift-bound": ({ raft: { clockDriftPpm } }) => (clockDriftPpm === null ? "" : `${clockDriftPpm / 10_000}%`),
  "worker-lease": ({ lease }) => duration(lease.leaseMs),
  "kill-budget": ({ lease }) => duration(lease.killBudgetMs),
  "failover-after": ({ failover }) => duration(failover.failoverAfterMs),
  "degraded-after": ({ failover }) => duration(failover.degradedAfterMs),
  "failed-after": ({ failover }) => duration(failover.failedAfterMs),
  "history-entries": ({ watchCache }) => String(watchCache.entries),
  "history-memory": ({ watchCache }) => String(watchCache.bytes / 2 ** 20),
  "trace-file-size": ({ traceRotateBytes }) => mebibytes(traceRotateBytes),
  "trace-budget": ({ traceBudgetBytes }) => (traceBudgetBytes === null ? "" : mebibytes(traceBudgetBytes)),
  "trace-full": ({ traceFull }) => traceFull,
  "trace-archive-budget": ({ archiveBudgetBytes }) =>
    archiveBudgetBytes === null ? "" : mebibytes(archiveBudgetBytes),
  "audit-retention": ({ auditRetentionMs }) => days(auditRetentionMs),
  "event-budget": ({ eventBudgetBytes }) => mebibytes(eventBudgetBytes),
  verify: ({ traceCheck }) => yesOrNo(traceCheck !== null),
};

/** A running daemon takes over changes of these settings. */
const changeable = new Set([
  "log-level",
  "usage-metrics",
  "transfer-bandwidth",
  "history-entries",
  "history-memory",
  "trace-file-size",
  "trace-budget",
  "trace-full",
  "trace-archive-budget",
  "audit-retention",
  "event-budget",
  "maintenance-run",
  "reboot-command",
  "drain-on-shutdown",
  "shutdown-timeout",
]);

/** Returns the settings of a daemon that starts with these options. Throws `UserError` if it would refuse them. */
export function checkedSettings(options: DaemonOptions): readonly Setting[] {
  return settingsIn(parseConfig(options));
}

export function settingsIn(config: DaemonConfig): readonly Setting[] {
  return Object.entries(values).map(([name, valueIn]) => ({
    name,
    value: valueIn(config),
    source: config.sources[name] ?? "default",
  }));
}

export function changesBetween(former: DaemonConfig, next: DaemonConfig): readonly SettingChange[] {
  return Object.entries(values).flatMap(([name, valueIn]) => {
    const change = { name, former: valueIn(former), value: valueIn(next), needsRestart: !changeable.has(name) };
    return change.former === change.value ? [] : [change];
  });
}

/** Returns `former` with those settings of `next` that can change without a restart. */
export function takenOver(former: DaemonConfig, next: DaemonConfig): DaemonConfig {
  const { logLevel, watchCache, traceRotateBytes, traceBudgetBytes, traceFull } = next;
  const { maintenanceRun, rebootCommand, drainOnShutdown, shutdownTimeoutMs } = next;
  const waiting = changesBetween(former, next).filter(({ needsRestart }) => needsRestart);
  const sources = Object.fromEntries(waiting.map(({ name }) => [name, former.sources[name] ?? "default"]));
  return {
    ...former,
    logLevel,
    watchCache,
    traceRotateBytes,
    traceBudgetBytes,
    traceFull,
    archiveBudgetBytes: next.archiveBudgetBytes,
    auditRetentionMs: next.auditRetentionMs,
    eventBudgetBytes: next.eventBudgetBytes,
    maintenanceRun,
    rebootCommand,
    drainOnShutdown,
    shutdownTimeoutMs,
    usageMetrics: next.usageMetrics,
    transferBytesPerSecond: next.transferBytesPerSecond,
    sources: { ...next.sources, ...sources },
  };
}
