/** Options of a daemon, with validation and defaults (row R8). */

import { resolve } from "node:path";
import { UserError } from "../../base/errors.ts";
import { isLoopback, isUnspecified } from "../../base/loopback-address.ts";
import type { PortRange } from "../../core/state-machine/model/networks/port-ranges.ts";
import { defaultStopTimeoutMs } from "../../core/state-machine/model/vms/stop-timeout.ts";
import { defaultWatchCacheLimits, type WatchCacheLimits } from "../../core/state-machine/state/watch-cache.ts";
import type { FailoverPolicy } from "../../core/worker/duties/lease-book.ts";
import type { LeaseTerms } from "../../core/state-machine/decisions/failover/lease-terms.ts";
import { newestLevel } from "../../core/state-machine/model/level.ts";
import { parseName } from "../../core/state-machine/model/names.ts";
import type { Name } from "../../core/state-machine/model/records.ts";
import { defaultRaftOptions, type RaftOptions } from "../../core/raft/state.ts";
import { leaseTimes } from "./lease-times.ts";
import { metricsAddress, parseAddress, parsePortRange } from "../../transport/address.ts";
import type { LogFormat, LogLevel } from "./log.ts";

export interface DaemonOptions {
  readonly name: string;
  /** host:port to listen on. */
  readonly listen: string;
  /** host:port at which other nodes reach this one. Default: the address on which it listens. */
  readonly advertise?: string;
  readonly dataDir: string;
  /** User who runs the programs of services and tasks. Default: that of the daemon. */
  readonly programUser?: string;
  /** Guests on QEMU's user network reach no other machine. */
  readonly isolateGuests?: boolean;
  /** Ports at which replicas of disks are received, such as `7200-7299`. */
  readonly diskPorts?: string;
  /** How often the disk of a running VM is compared with its replica. */
  readonly scrubEveryMs?: number;
  /** Most data that this node sends for migrations, resyncs and images together. Default: `Infinity`. */
  readonly transferBytesPerSecond?: number;
  /** Rounds of maintenance may run the command of an administrator here. */
  readonly maintenanceRun?: boolean;
  /** The shell command with which a round reboots this machine. Default: no round can. */
  readonly rebootCommand?: string;
  /** Whether VMs move away before the machine shuts down, and for how long. Default: yes. */
  readonly drainOnShutdown?: boolean;
  readonly shutdownTimeoutMs?: number;
  /** Accept connections on loopback without looking for their owner. */
  readonly open?: boolean;
  /** Loopback address at which metrics are served without TLS. Default: only at the port of the daemon. */
  readonly metrics?: string;
  /** The metrics include what this worker and each of its VMs use. */
  readonly usageMetrics?: boolean;
  readonly logLevel?: LogLevel;
  readonly logFormat?: LogFormat;
  /** The log goes to the journal of systemd. */
  readonly isJournal?: boolean;
  /** Path of the configuration file from which some options come. */
  readonly file?: string;
  /** Where settings come from, by the names of the flags. Default: `default`. */
  readonly sources?: SettingSources;
  readonly heartbeatMs?: number;
  readonly electionTimeoutMs?: number;
  /**
   * If a write takes longer, a leader gives up leadership. Default: three election timeouts but at most a minute, and
   * more on a slow disk.
   */
  readonly diskStallMs?: number;
  /**
   * Maximum drift between the clocks of two nodes, in millionths. With it, leaders answer reads under a lease. Default:
   * not known, and no read leases.
   */
  readonly clockDriftPpm?: number;
  /** Duration of a worker's lease after each renewal. */
  readonly workerLeaseMs?: number;
  /** Time to end all VMs of a worker after its lease has expired. */
  readonly killBudgetMs?: number;
  /** Time without a renewal after which the VMs of a worker start on other workers. */
  readonly failoverAfterMs?: number;
  readonly degradedAfterMs?: number;
  readonly failedAfterMs?: number;
  readonly movesPerMinute?: number;
  /** Limits of the watch cache: entries, and MiB of memory. */
  readonly historyEntries?: number;
  readonly historyMib?: number;
  /** A client that reads nothing from a stream for this time is disconnected. */
  readonly readerTimeoutMs?: number;
  /** The newest cluster level that the program supports. Tests pass a level that is not released. */
  readonly newestLevel?: number;
  /** Time from the upgrade of the last member until the level of the cluster is raised. */
  readonly raiseLevelAfterMs?: number;
  /** The command for continuous verification that always runs, whichever member is the checker. Default: none. */
  readonly traceCheck?: readonly string[];
  /** The command that runs while this node is the chosen checker. Default: none, so this node never checks. */
  readonly checkCommand?: readonly string[];
  /** Time after the start before this node may become the checker. */
  readonly checkAfterMs?: number;
  /** The command that writes a scheduled backup. Default: none, so these backups fail. */
  readonly backupCommand?: readonly string[];
  /** The command that reads the target of a schedule. Default: none, so that fails. */
  readonly targetCommand?: readonly string[];
  /** The command that writes an export for an auditor. Default: none, so exports fail. */
  readonly auditCommand?: readonly string[];
  /** The command that delivers a notification. Default: none, so deliveries fail. */
  readonly notifyCommand?: readonly string[];
  /** The command that serves the web console. Default: none, so it fails. */
  readonly webCommand?: readonly string[];
  /** Size in MiB at which a trace file is closed and the next one begun. */
  readonly traceFileMib?: number;
  /** Size in MiB of all trace files at which the oldest are removed. Default: a tenth of the file system. */
  readonly traceBudgetMib?: number;
  /** What happens at this size; with `stop` nothing is removed, and the node stops when the disk is full. */
  readonly traceFull?: TraceFull;
  /** How long the event log and checked traces are kept, while their budgets allow. Default: 400 days. */
  readonly auditRetentionMs?: number;
  /** Size in MiB of the event log at which its oldest files are removed. Default: 1,024. */
  readonly eventBudgetMib?: number;
  /** Size in MiB of the copies that a voter keeps of the traces of other nodes. Default: that of its own traces. */
  readonly archiveBudgetMib?: number;
}

export type TraceFull = "remove" | "stop";

/** Where the value of a setting comes from, the most important first. */
export type SettingSource = "flag" | "environment" | "file" | "default";
type SettingSources = Readonly<Record<string, SettingSource>>;

export interface DaemonConfig {
  readonly name: Name;
  readonly listen: string;
  readonly advertise: string | null;
  readonly dataDir: string;
  readonly programUser: string | null;
  readonly isolateGuests: boolean;
  readonly diskPorts: PortRange;
  readonly scrubEveryMs: number;
  /** `Infinity`: no limit. */
  readonly transferBytesPerSecond: number;
  readonly maintenanceRun: boolean;
  readonly rebootCommand: string | null;
  readonly drainOnShutdown: boolean;
  readonly shutdownTimeoutMs: number;
  readonly open: boolean;
  readonly metrics: string | null;
  readonly usageMetrics: boolean;
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat;
  readonly isJournal: boolean;
  /** Path of the configuration file; empty: none. */
  readonly file: string;
  readonly sources: SettingSources;
  readonly raft: RaftOptions;
  readonly lease: LeaseTerms;
  readonly failover: FailoverPolicy;
  readonly tickMs: number;
  /** If a write takes longer, this node gives up leadership, so that a leader with a stalled disk is replaced. */
  readonly diskStallMs: number;
  /** `diskStallMs` was not configured, so the limit grows on a slow disk. */
  readonly diskStallAdapts: boolean;
  readonly bootDeadlineMs: number;
  readonly stopGraceMs: number;
  readonly traceCheck: readonly string[] | null;
  readonly checkCommand: readonly string[] | null;
  readonly checkAfterMs: number;
  readonly backupCommand: readonly string[];
  readonly targetCommand: readonly string[];
  readonly auditCommand: readonly string[];
  readonly notifyCommand: readonly string[];
  readonly webCommand: readonly string[];
  readonly traceRotateBytes: number;
  /** Null: a tenth of the file system. */
  readonly traceBudgetBytes: number | null;
  readonly traceFull: TraceFull;
  readonly auditRetentionMs: number;
  readonly eventBudgetBytes: number;
  /** Null: the budget of the traces. */
  readonly archiveBudgetBytes: number | null;
  readonly watchCache: WatchCacheLimits;
  readonly readerTimeoutMs: number;
  readonly newestLevel: number;
  readonly raiseLevelAfterMs: number;
}

/** Validates the options. Throws `UserError` that says which one is wrong and why. */
export function parseConfig(options: DaemonOptions): DaemonConfig {
  const { heartbeatMs = defaultRaftOptions.heartbeatMs, electionTimeoutMs = defaultRaftOptions.electionTimeoutMs } =
    options;
  const { diskStallMs = Math.min(electionTimeoutMs * 3, 60_000), clockDriftPpm = null } = options;
  checkTimes(heartbeatMs, electionTimeoutMs, diskStallMs);
  checkDrift(clockDriftPpm);
  checkListen(options);
  if (options.advertise !== undefined) parseAddress(options.advertise);
  return {
    name: parseName(options.name, "node name"),
    listen: options.listen,
    advertise: options.advertise ?? null,
    dataDir: resolve(options.dataDir),
    programUser: options.programUser ?? null,
    isolateGuests: options.isolateGuests ?? false,
    diskPorts: parsePortRange(options.diskPorts ?? "7200-7299"),
    scrubEveryMs: options.scrubEveryMs ?? 7 * 86_400_000,
    transferBytesPerSecond: options.transferBytesPerSecond ?? Infinity,
    ...maintenanceSettings(options),
    open: options.open ?? false,
    metrics: options.metrics === undefined ? null : metricsAddress(options.metrics),
    usageMetrics: options.usageMetrics ?? false,
    logLevel: options.logLevel ?? "info",
    logFormat: options.logFormat ?? "json",
    isJournal: options.isJournal ?? false,
    file: options.file ?? "",
    sources: options.sources ?? {},
    raft: { ...defaultRaftOptions, heartbeatMs, electionTimeoutMs, clockDriftPpm },
    ...leaseTimes(options),
    tickMs: Math.max(5, Math.min(20, Math.floor(heartbeatMs / 3))),
    diskStallMs,
    diskStallAdapts: options.diskStallMs === undefined,
    bootDeadlineMs: 90_000,
    stopGraceMs: defaultStopTimeoutMs,
    traceCheck: options.traceCheck ?? null,
    checkCommand: options.checkCommand ?? null,
    backupCommand: options.backupCommand ?? ["false"],
    targetCommand: options.targetCommand ?? ["false"],
    auditCommand: options.auditCommand ?? ["false"],
    notifyCommand: options.notifyCommand ?? ["false"],
    webCommand: options.webCommand ?? ["false"],
    checkAfterMs: options.checkAfterMs ?? 60_000,
    traceRotateBytes: (options.traceFileMib ?? 64) * 2 ** 20,
    traceBudgetBytes: options.traceBudgetMib === undefined ? null : options.traceBudgetMib * 2 ** 20,
    traceFull: options.traceFull ?? "remove",
    auditRetentionMs: options.auditRetentionMs ?? 400 * 86_400_000,
    eventBudgetBytes: (options.eventBudgetMib ?? 1024) * 2 ** 20,
    archiveBudgetBytes: options.archiveBudgetMib === undefined ? null : options.archiveBudgetMib * 2 ** 20,
    watchCache: watchCacheLimits(options),
    readerTimeoutMs: options.readerTimeoutMs ?? 10_000,
    newestLevel: options.newestLevel ?? newestLevel,
    raiseLevelAfterMs: options.raiseLevelAfterMs ?? 86_400_000,
  };
}

/** systemd forces a reboot after 30 minutes, and the guests that stay need time, too. */
const longestShutdownMs = 1_200_000;

function maintenanceSettings(options: DaemonOptions) {
  const { maintenanceRun = false, rebootCommand = "", drainOnShutdown = true, shutdownTimeoutMs = 300_000 } = options;
  if (shutdownTimeoutMs > longestShutdownMs)
    throw new UserError(
      "INVALID_CONFIG",
      `a shutdown timeout of ${shutdownTimeoutMs} ms is longer than systemd waits`,
      {
        next: "Choose at most 20m, and drain a larger worker before its reboot.",
      },
    );
  return { maintenanceRun, rebootCommand: rebootCommand.trim() || null, drainOnShutdown, shutdownTimeoutMs };
}

/** A new node opens a non-loopback port only when it founds or joins a cluster, so the address must be fixed. */
function checkListen({ listen, advertise }: DaemonOptions): void {
  const { host, port } = parseAddress(listen, 0);
  if (isLoopback(host)) return;
  if (port === 0)
    throw new UserError("INVALID_CONFIG", `${listen} has no port, which other machines need to reach the daemon`, {
      next: "Give a port to --listen.",
    });
  if (advertise === undefined && isUnspecified(host))
    throw new UserError(
      "INVALID_CONFIG",
      `the daemon would listen on ${listen}, but other nodes need one address to connect to`,
      {
        next: "Give the address of this machine with --advertise.",
      },
    );
}

function watchCacheLimits({
  historyEntries = defaultWatchCacheLimits.entries,
  historyMib,
}: DaemonOptions): WatchCacheLimits {
  const bytes = historyMib === undefined ? defaultWatchCacheLimits.bytes : historyMib * 2 ** 20;
  if (Number.isInteger(historyEntries) && historyEntries >= 1 && Number.isSafeInteger(bytes) && bytes >= 2 ** 20)
    return { entries: historyEntries, bytes };
  throw new UserError("INVALID_CONFIG", `a history of ${historyEntries} entries and ${historyMib} MiB cannot be kept`, {
    next: "Keep 1 entry and 1 MiB at least.",
  });
}

function checkTimes(heartbeatMs: number, electionTimeoutMs: number, diskStallMs: number): void {
  const wrong = (message: string, next: string): never => {
    throw new UserError("INVALID_CONFIG", message, { next });
  };
  if (!Number.isInteger(heartbeatMs) || heartbeatMs < 10)
    wrong(`a heartbeat of ${heartbeatMs} ms is too short`, "Give a --heartbeat of at least 10ms.");
  if (!Number.isInteger(electionTimeoutMs) || electionTimeoutMs > 60_000)
    wrong(
      `an election timeout of ${electionTimeoutMs} ms is too long`,
      "Give an --election-timeout of at most a minute.",
    );
  if (electionTimeoutMs < heartbeatMs * 2)
    wrong(
      `an election timeout of ${electionTimeoutMs} ms is too short for a heartbeat of ${heartbeatMs} ms`,
      "Choose a heartbeat of at most half the election timeout.",
    );
  if (!Number.isInteger(diskStallMs) || diskStallMs < electionTimeoutMs || diskStallMs > 60_000) {
    wrong(
      `a disk stall bound of ${diskStallMs} ms is not between the election timeout and a minute`,
      "Choose a longer or a shorter bound.",
    );
  }
}

/** With a higher drift the clock is broken, and little would remain of a lease. */
function checkDrift(clockDriftPpm: number | null): void {
  if (clockDriftPpm === null || (Number.isInteger(clockDriftPpm) && clockDriftPpm >= 1 && clockDriftPpm <= 200_000))
    return;
  throw new UserError("INVALID_CONFIG", `clock drift must be between 0.0001% and 20%`, {
    next: "Give a percentage in this range, or none: then leaders hold no leases.",
  });
}
