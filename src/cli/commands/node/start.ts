import { resolve } from "node:path";
import { Flags } from "@oclif/core";
import { LocalCommand, readAddress } from "../../session/command.ts";
import { defaultWaitMs } from "../../../client/session/daemon-session.ts";
import { runForeground } from "../../terminal/foreground.ts";
import { isJournal } from "../../../base/os/journal.ts";
import { surviveLostFiles } from "../../../base/os/lost-files.ts";
import { parseDrift } from "../../views/cluster/drift.ts";
import { parseTransferBandwidth } from "../../../client/values/bandwidth.ts";
import { parseDuration } from "../../../client/values/duration.ts";
import { parseName, parseWholeNumber } from "../../../client/values/name.ts";
import { awaitMachine, rethrowStartFailure } from "../../work/machine/boot-wait.ts";
import { missingSetting, withNodeFile } from "../../work/machine/node-file.ts";
import { launchDaemon } from "../../work/machine/node-launch.ts";
import { notify } from "../../terminal/output.ts";
import { parseMebibytes } from "../../../client/values/size.ts";
import { exitStatus } from "../../../base/errors.ts";
import { programCommand, thisProgram } from "../../../base/os/program-command.ts";
import type { DaemonOptions } from "../../../daemon/daemon.ts";
import {
  defaultAddress,
  formatAddress,
  metricsAddress,
  parseAddress,
  parsePortRange,
} from "../../../transport/address.ts";

const duration = (description: string) =>
  Flags.custom<number>({ parse: async (text) => parseDuration(text) })({ description, helpValue: "TIME" });

const traceFileBounds = { least: 1, most: 64 * 1024 };
const traceBudgetBounds = { least: 8, most: 1024 ** 3 };
const eventBudgetBounds = { least: 1, most: 1024 ** 3 };
const longestRetentionMs = 36_500 * 86_400_000;

export default class NodeStart extends LocalCommand {
  static override summary = "Run the daemon of this machine.";
  static override description =
    "Runs in the foreground until it is stopped or interrupted. With --daemon it runs in the background, and its log is in the data directory. A new daemon is not in a cluster: run `cluster init` or `cluster join` next. `blixard init` and `blixard join` do all steps at once.";
  static override examples = [
    "<%= config.bin %> node start --id n1 --listen 127.0.0.1:7100 --data-dir ./n1",
    "<%= config.bin %> node start --id n2 --listen 127.0.0.1:7102 --data-dir /var/lib/blixard --daemon",
    "<%= config.bin %> node start --config /etc/blixard/node.yaml",
  ];
  static override flags = {
    config: Flags.file({
      description:
        "YAML file with settings, which are called like these flags: `id: n1`. Flags and the environment override it.",
      helpValue: "FILE",
    }),
    id: Flags.custom<string>({ parse: async (text) => parseName(text, "node") })({
      description: "Name of the node. Required, here or in the file.",
      helpValue: "NAME",
    }),
    listen: Flags.custom<string>({ parse: async (text) => formatAddress(parseAddress(text, 0)) })({
      description:
        "Address to listen on. Other machines connect by TLS. On a loopback address, port 0 selects a free port.",
      default: defaultAddress,
      helpValue: "HOST:PORT",
    }),
    advertise: Flags.custom<string>({ parse: readAddress })({
      description: "Address that other nodes use. [default: the address of --listen]",
      helpValue: "HOST:PORT",
    }),
    "data-dir": Flags.string({
      description: "Directory for persistent data. Required, here or in the file.",
      helpValue: "DIR",
    }),
    "program-user": Flags.string({
      description:
        "Run the programs of services and tasks as this user. Needs root. [default: the daemon's user, who can read its data]",
      helpValue: "NAME",
    }),
    "isolate-guests": Flags.boolean({
      description:
        "Give VMs on QEMU's user network no access to other machines. Their published ports work all the same.",
      env: "BLIXARD_ISOLATE_GUESTS",
      allowNo: true,
    }),
    "disk-ports": Flags.custom<string>({ parse: async (text) => (parsePortRange(text), text) })({
      description: "Ports at which this worker receives replicas of disks, one for each. [default: 7200-7299]",
      helpValue: "FIRST-LAST",
    }),
    "scrub-every": duration("How often the disk of a running VM is compared with its replica. [default: 7d]"),
    "transfer-bandwidth": Flags.custom<number>({ parse: async (text) => parseTransferBandwidth(text) })({
      description:
        "Most data that this node sends for migrations, resyncs and images together, such as 100MiB/s or 800Mbit. Writes of guests are not limited. [default: none]",
      env: "BLIXARD_TRANSFER_BANDWIDTH",
      helpValue: "RATE",
    }),
    "maintenance-run": Flags.boolean({
      description: "Allow `cluster maintain --run` to run a command of an admin on this machine, as the daemon's user.",
      allowNo: true,
    }),
    "reboot-command": Flags.string({
      description: "Shell command with which `cluster maintain --reboot` reboots this machine. [default: none]",
      helpValue: "COMMAND",
    }),
    "drain-on-shutdown": Flags.boolean({
      description:
        "When systemd shuts the machine down, first move its VMs away live, and shut the others down. [default: yes]",
      allowNo: true,
    }),
    "shutdown-timeout": duration("Time for these live migrations, at most 20m. [default: 5m]"),
    open: Flags.boolean({
      description:
        "Accept connections of all users of the machine, also from other network namespaces. Without it, only processes of root and of the daemon's user may connect.",
      allowNo: true,
    }),
    metrics: Flags.custom<string>({ parse: async (text) => metricsAddress(text) })({
      description:
        "Serve /metrics, /livez and /readyz without TLS at this loopback address, for all users of the machine. The port of --listen serves them, too.",
      helpValue: "HOST:PORT",
    }),
    "usage-metrics": Flags.boolean({
      description: "Add the use of processor, memory, disk and network by this worker and each of its VMs to /metrics.",
      allowNo: true,
    }),
    "log-level": Flags.option({ options: ["debug", "info", "warn", "error"] as const })({
      description: "Least important messages that are logged.",
      default: "info",
    }),
    "log-format": Flags.option({ options: ["json", "text"] as const })({
      description: "Format of the lines in the log. [default: json]",
    }),
    heartbeat: Flags.custom<number>({ parse: async (text) => parseDuration(text) })({
      description: "Interval between heartbeats of a leader. [default: 50ms]",
      helpValue: "TIME",
    }),
    "election-timeout": Flags.custom<number>({ parse: async (text) => parseDuration(text) })({
      description: "Shortest time without a heartbeat before a follower starts an election. [default: 300ms]",
      helpValue: "TIME",
    }),
    "disk-stall-bound": Flags.custom<number>({ parse: async (text) => parseDuration(text) })({
      description:
        "A leader whose disk write takes longer gives up leadership. [default: three election timeouts, at most 1m; on a slow disk up to a quarter of the lease]",
      helpValue: "TIME",
    }),
    "clock-drift-bound": Flags.custom<number>({ parse: async (text) => parseDrift(text) })({
      description:
        "Maximum clock drift between nodes, for example 0.1%. With it, leaders can answer reads from leases. [default: unknown, no read leases]",
      helpValue: "PERCENT",
    }),
    "history-entries": Flags.custom<number>({
      parse: async (text) => parseWholeNumber(text, "a number of entries", 1, 100_000_000),
    })({
      description: "Number of changes that are kept for `kv watch`. [default: 65536]",
      helpValue: "N",
    }),
    "history-memory": Flags.custom<number>({
      parse: async (text) => parseWholeNumber(text, "a number of MiB", 1, 1_000_000),
    })({
      description: "Maximum memory for these changes, in MiB. [default: 14]",
      helpValue: "MIB",
    }),
    "worker-lease": duration(
      "Duration of a worker's lease from each renewal on. VMs are frozen or killed at its end. [default: 20s]",
    ),
    "kill-budget": duration("Maximum time to freeze or kill all VMs of a worker after its lease. [default: 5s]"),
    "failover-after": duration("Silence of a worker after which its VMs move to others. [default: 30s]"),
    "degraded-after": duration(
      "Silence after which a worker is shown as degraded; at least a quarter of its lease. [default: 5s]",
    ),
    "failed-after": duration("Silence after which a worker is shown as failed. [default: that of --failover-after]"),
    "trace-file-size": Flags.custom<number>({ parse: async (text) => parseMebibytes(text, traceFileBounds) })({
      description: "Size at which a file of the trace is closed and compressed. [default: 64MiB]",
      helpValue: "SIZE",
    }),
    "trace-budget": Flags.custom<number>({ parse: async (text) => parseMebibytes(text, traceBudgetBounds) })({
      description: "Maximum size of the node's own trace files. [default: 10% of the file system]",
      helpValue: "SIZE",
    }),
    "trace-full": Flags.option({ options: ["remove", "stop"] as const })({
      description:
        "At the maximum size, remove the oldest files, or keep all and stop when the disk is full. [default: remove]",
    }),
    "trace-archive-budget": Flags.custom<number>({ parse: async (text) => parseMebibytes(text, traceBudgetBounds) })({
      description:
        "Maximum size of the copies that a voter keeps of the traces of other nodes. [default: that of --trace-budget]",
      helpValue: "SIZE",
    }),
    "audit-retention": Flags.custom<number>({ parse: async (text) => parseDuration(text, longestRetentionMs) })({
      description:
        "How long the history of events and checked traces are kept, while their budgets allow. [default: 400d]",
      helpValue: "TIME",
    }),
    "event-budget": Flags.custom<number>({ parse: async (text) => parseMebibytes(text, eventBudgetBounds) })({
      description: "Maximum size of the files with the history of events. [default: 1GiB]",
      helpValue: "SIZE",
    }),
    verify: Flags.boolean({
      description:
        "Check the traces of all nodes on this one, whichever member the cluster has chosen for that. `node status` shows the result.",
      allowNo: true,
    }),
    daemon: Flags.boolean({ description: "Run in the background. The command returns when the daemon answers." }),
  };

  /** The arguments of the user. oclif replaces `argv` by those that it has parsed, with the settings of the file. */
  readonly #given: readonly string[] = [...this.argv];

  override async run(): Promise<number> {
    const { flags, options } = await this.#read();
    const { listen, dataDir } = options;
    await awaitMachine(options);
    if (flags.daemon) {
      const command = [...thisProgram(), "node", "start", "--json", ...this.#given.filter(isForChild)];
      const answer = await launchDaemon({
        command,
        dataDir,
        address: listen,
        timeoutMs: flags.timeout ?? defaultWaitMs,
        notify,
      });
      await this.print(flags, answer);
      return exitStatus.ok;
    }
    surviveLostFiles();
    const { startDaemon } = await import("../../../daemon/daemon.ts");
    const readAgain = async (): Promise<DaemonOptions> => (await this.#read()).options;
    const start = () => startDaemon(options, readAgain).catch((error: unknown) => rethrowStartFailure(options, error));
    return runForeground(start, flags.json);
  }

  /** Returns the settings with which the daemon would start. Throws `UserError` if it would refuse them. */
  async settings() {
    const { file, options } = await this.#read();
    const { checkedSettings } = await import("../../../daemon/host/settings.ts");
    return { file, settings: [...checkedSettings(options)] };
  }

  /** Reads the arguments, the environment and the file. */
  async #read() {
    const { argv, file, sources } = await withNodeFile(this.#given, NodeStart.flags, NodeStart.baseFlags);
    const { flags } = await this.parse(NodeStart, [...argv]);
    const { id: name, listen, advertise, "log-level": logLevel } = flags;
    if (name === undefined) throw missingSetting("id", file);
    if (flags["data-dir"] === undefined) throw missingSetting("data-dir", file);
    const checkCommand = [...thisProgram(), "verify", "--follow", "--json", "--of-daemon"];
    const options: DaemonOptions = {
      ...timesForTests(process.env),
      name,
      listen,
      dataDir: resolve(flags["data-dir"]),
      logLevel,
      isJournal: isJournal(),
      file,
      sources,
      open: flags.open,
      isolateGuests: flags["isolate-guests"],
      ...(advertise === undefined ? {} : { advertise }),
      checkCommand,
      backupCommand: programCommand(import.meta.url, "../../../client/backup/backup-program"),
      targetCommand: programCommand(import.meta.url, "../../../client/backup/target-program"),
      auditCommand: programCommand(import.meta.url, "../../checks/audit-program"),
      notifyCommand: programCommand(import.meta.url, "../../../monitoring/notify/notify-program"),
      webCommand: programCommand(import.meta.url, "../../../web/server/console-program"),
      ...(flags.verify ? { traceCheck: checkCommand } : {}),
      ...givenOptions(flags),
    };
    return { flags, file, options };
  }
}

/** Only for tests, which cannot wait a day for a new level, or a minute for the check of traces. */
function timesForTests(environment: NodeJS.ProcessEnv): Partial<DaemonOptions> {
  const { BLIXARD_RAISE_LEVEL_AFTER: raise, BLIXARD_CHECK_AFTER: check } = environment;
  return {
    ...(raise === undefined ? {} : { raiseLevelAfterMs: parseDuration(raise) }),
    ...(check === undefined ? {} : { checkAfterMs: parseDuration(check) }),
  };
}

interface GivenFlags {
  readonly heartbeat?: number | undefined;
  readonly "election-timeout"?: number | undefined;
  readonly "disk-stall-bound"?: number | undefined;
  readonly "clock-drift-bound"?: number | undefined;
  readonly "worker-lease"?: number | undefined;
  readonly "kill-budget"?: number | undefined;
  readonly "failover-after"?: number | undefined;
  readonly "degraded-after"?: number | undefined;
  readonly "failed-after"?: number | undefined;
  readonly "history-entries"?: number | undefined;
  readonly "history-memory"?: number | undefined;
  readonly "trace-file-size"?: number | undefined;
  readonly "program-user"?: string | undefined;
  readonly "disk-ports"?: string | undefined;
  readonly "scrub-every"?: number | undefined;
  readonly "transfer-bandwidth"?: number | undefined;
  readonly "maintenance-run"?: boolean | undefined;
  readonly "reboot-command"?: string | undefined;
  readonly "drain-on-shutdown"?: boolean | undefined;
  readonly "shutdown-timeout"?: number | undefined;
  readonly metrics?: string | undefined;
  readonly "usage-metrics"?: boolean | undefined;
  readonly "log-format"?: "json" | "text" | undefined;
  readonly "trace-budget"?: number | undefined;
  readonly "trace-full"?: "remove" | "stop" | undefined;
  readonly "trace-archive-budget"?: number | undefined;
  readonly "audit-retention"?: number | undefined;
  readonly "event-budget"?: number | undefined;
}

/** Returns the flags that the user gave. The daemon has defaults for the others. */
function givenOptions(flags: GivenFlags): Partial<DaemonOptions> {
  const options = {
    heartbeatMs: flags.heartbeat,
    electionTimeoutMs: flags["election-timeout"],
    diskStallMs: flags["disk-stall-bound"],
    clockDriftPpm: flags["clock-drift-bound"],
    workerLeaseMs: flags["worker-lease"],
    killBudgetMs: flags["kill-budget"],
    failoverAfterMs: flags["failover-after"],
    degradedAfterMs: flags["degraded-after"],
    failedAfterMs: flags["failed-after"],
    historyEntries: flags["history-entries"],
    historyMib: flags["history-memory"],
    traceFileMib: flags["trace-file-size"],
    programUser: flags["program-user"],
    diskPorts: flags["disk-ports"],
    scrubEveryMs: flags["scrub-every"],
    transferBytesPerSecond: flags["transfer-bandwidth"],
    maintenanceRun: flags["maintenance-run"],
    rebootCommand: flags["reboot-command"],
    drainOnShutdown: flags["drain-on-shutdown"],
    shutdownTimeoutMs: flags["shutdown-timeout"],
    metrics: flags.metrics,
    usageMetrics: flags["usage-metrics"],
    logFormat: flags["log-format"],
    traceBudgetMib: flags["trace-budget"],
    traceFull: flags["trace-full"],
    archiveBudgetMib: flags["trace-archive-budget"],
    auditRetentionMs: flags["audit-retention"],
    eventBudgetMib: flags["event-budget"],
  };
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
}

function isForChild(argument: string): boolean {
  return argument !== "--daemon" && argument !== "--json";
}
