import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { Args, Flags } from "@oclif/core";
import { parseDuration } from "../../client/values/duration.ts";
import { TraceCommand } from "../session/command.ts";
import { UserError } from "../../base/errors.ts";
import { metricsAddress } from "../../transport/address.ts";
import { modelNames } from "../../checker/verify/objects/object-models.ts";

const formats = ["text", "json", "junit", "github"] as const;

const onlyForOtherSystems = [
  "config",
  "interval",
  "mapping",
  "merge-by",
  "node-field",
  "skew",
  "trust-file-order",
  "vector-clock",
] as const;

const onlyForTraces = [
  ...onlyForOtherSystems,
  "allow-torn",
  "bound",
  "checkpoint",
  "copies",
  "details",
  "follow",
  "from-start",
  "group",
  "interpret",
  "jobs",
  "keep-going",
  "lost",
  "require",
  "spec",
];

const onlyForClusters = ["checkpoint", "copies", "from-start", "group", "jobs", "lost", "metrics"];

/**
 * Refuses flags that have no meaning together with `--given`. A list in the definition of the flag would fill the usage
 * line.
 */
function refuseTogether(given: string, flags: Readonly<Record<string, unknown>>, others: readonly string[]): void {
  const other = others.find((name) => flags[name] !== undefined && flags[name] !== false);
  if (other !== undefined) throw new UserError("INVALID_ARGUMENT", `--${given} and --${other} do not go together`);
}

/** A directory is the specification of blixard's own traces, whatever its name is. */
function isModuleFile(path: string): boolean {
  const isDirectory = statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  return !isDirectory && (path.endsWith(".tla") || existsSync(`${path}.tla`));
}

export default class Verify extends TraceCommand {
  static override summary = "Check traces against the TLA+ specification: every line, every invariant.";
  static override description =
    "The exit status is 0 only if the specification allows every line. It is 8 for a violation, for an undecided run, if there is nothing to check, and if an invariant of --require was not exercised or not confirmed. Each cluster under the paths is a separate run, and so is each directory with a verdict.json. With --spec FILE.tla, it checks the JSON lines of any system against that specification. With --history, it checks instead whether the results that clients of any system have seen are linearizable.";
  static override examples = [
    "<%= config.bin %> verify ./n1/trace ./n2/trace ./n3/trace",
    "<%= config.bin %> verify --follow ./n1/traces ./n2/traces ./n3/traces",
    "<%= config.bin %> verify --follow --context prod",
    "<%= config.bin %> verify --checkpoint ./checked --addr 127.0.0.1:7100",
    "<%= config.bin %> verify traces/accepted --json",
    "<%= config.bin %> verify runs --require OneLeaderPerTerm,AtMostOneOwnerRunning --details",
    "<%= config.bin %> verify --interpret ./unpacked",
    "<%= config.bin %> verify runs --format junit > report.xml",
    "<%= config.bin %> verify runs/7 --html finding.html",
    "<%= config.bin %> verify --spec Lock.tla trace.jsonl",
    "<%= config.bin %> verify --spec Lock.tla --merge-by clock --follow ./run",
    "<%= config.bin %> verify --spec Lock.tla --interval start,end --node-field thread run.jsonl",
    "<%= config.bin %> verify --spec Lock.tla --mapping lock.yaml server.log",
    "<%= config.bin %> verify --history history.edn --model cas-register --html history.html",
  ];
  static override strict = false;
  static override args = {
    path: Args.string({
      description: "Trace files, or directories that hold them. Default: those of the cluster at --addr or --context.",
    }),
  };
  static override flags = {
    "allow-torn": Flags.boolean({ description: "Ignore an incomplete last line." }),
    bound: Flags.integer({
      description:
        "Maximum number of candidate explanations of a trace. With more, the verdict is undecided. [default: 64]",
      helpValue: "STATES",
      min: 1,
    }),
    follow: Flags.boolean({
      char: "f",
      description: "Check the lines of a running cluster while they are written, until a violation or Ctrl-C.",
    }),
    checkpoint: Flags.string({
      description: "Begin at the latest checkpoint in this directory, and write the next one there.",
      helpValue: "DIR",
      exclusive: ["group", "jobs", "keep-going", "spec"],
    }),
    "checkpoint-every": Flags.custom<number>({ parse: async (text) => parseDuration(text) })({
      description: "With --follow: interval between checkpoints. [default: 10m]",
      helpValue: "TIME",
      dependsOn: ["follow", "checkpoint"],
    }),
    config: Flags.string({
      description: "With --spec FILE.tla: the configuration. [default: the .cfg of the same name]",
      helpValue: "FILE",
    }),
    copies: Flags.string({
      description:
        "Keep the traces that the cluster sends in this directory. [default: `traces` in that of --checkpoint, or a temporary one]",
      helpValue: "DIR",
    }),
    details: Flags.boolean({
      description:
        "List all invariants, actions, nodes and runs of an accepted verdict, also those that never came up.",
    }),
    require: Flags.string({
      description:
        "Exit with 8 if one of these invariants is not confirmed, or no step could have broken it; or if no step has taken one of these actions. --details lists their names.",
      helpValue: "NAME,...",
      multiple: true,
      multipleNonGreedy: true,
    }),
    "merge-by": Flags.string({
      description:
        "With --spec FILE.tla: merge the files of a run by this field of their lines. [default: each file is a run]",
      helpValue: "FIELD",
    }),
    "trust-file-order": Flags.boolean({
      description: "With --merge-by: keep the order of a file in which that field goes back. [default: undecided]",
    }),
    skew: Flags.string({
      description:
        "With --merge-by: search for an order, in which lines may change places if their times differ by at most this much. It is a number in the unit of the field, or for times of ISO 8601 a duration such as 5ms.",
      helpValue: "AMOUNT",
    }),
    interval: Flags.string({
      description: "With --spec FILE.tla: search for an order. Each step took place between the times in these fields.",
      helpValue: "START,END",
    }),
    "vector-clock": Flags.string({
      description:
        "With --spec FILE.tla: search for an order that the vector clocks in this field allow, and for races.",
      helpValue: "FIELD",
    }),
    "node-field": Flags.string({
      description:
        "With --spec FILE.tla: the field that names the node or thread, whose lines keep their order. [default: node]",
      helpValue: "FIELD",
    }),
    mapping: Flags.string({
      description:
        "With --spec FILE.tla: a YAML file that says which lines of a log count, and what their fields mean.",
      helpValue: "FILE",
    }),
    metrics: Flags.custom<string>({ parse: async (text) => metricsAddress(text) })({
      description:
        "With --follow: serve the verdict and how far the check is behind at this loopback address, as /metrics for Prometheus. After a violation, the command continues to serve it.",
      helpValue: "HOST:PORT",
      dependsOn: ["follow"],
    }),
    lost: Flags.string({
      description:
        "Node whose trace is lost, by name or id. What other nodes received from it is believed. Can be repeated.",
      helpValue: "NODE",
      multiple: true,
      multipleNonGreedy: true,
    }),
    "from-start": Flags.boolean({ description: "Begin with the first line, not at a checkpoint." }),
    format: Flags.option({ options: formats })({
      description: "Format of the report. junit and github contain every run. [default: text]",
    }),
    group: Flags.string({ description: "Check only the steps of this group.", helpValue: "GROUP" }),
    history: Flags.string({
      description:
        "Check the history of clients in this file for linearizability instead: EDN or log of Jepsen, JSON lines.",
      helpValue: "FILE",
    }),
    html: Flags.string({
      description: "Write an HTML page that shows the rejected run, or the history, as a diagram.",
      helpValue: "FILE",
    }),
    initial: Flags.string({
      description: "First value of the registers in a history. [default: nil]",
      helpValue: "VALUE",
      dependsOn: ["history"],
    }),
    interpret: Flags.boolean({
      description:
        "Evaluate the specification with the interpreter alone: a slower second opinion, without generated code.",
    }),
    jobs: Flags.integer({
      description: "Number of threads. [default: one for each core if the traces are long]",
      helpValue: "N",
      min: 1,
      max: 256,
    }),
    model: Flags.option({ options: modelNames })({
      description: "Kind of the objects in a history. [default: the first that has all operations]",
      dependsOn: ["history"],
    }),
    // For the process that a daemon starts.
    "of-daemon": Flags.boolean({ description: "Run beside a daemon.", hidden: true }),
    "keep-going": Flags.boolean({ description: "Continue with other runs after a rejection." }),
    spec: Flags.string({
      description:
        "The .tla file of another system's specification, or the directory of one for the traces of blixard. [default: the specification of this program]",
      helpValue: "FILE|DIR",
    }),
  };

  override async run(): Promise<number> {
    const { argv, flags } = await this.parse(Verify);
    if (flags.history !== undefined) refuseTogether("history", flags, onlyForTraces);
    const required = [
      ...new Set(flags.require?.flatMap((invariants) => invariants.split(",").map((invariant) => invariant.trim()))),
    ];
    if (flags.spec !== undefined && isModuleFile(flags.spec)) {
      refuseTogether("spec FILE.tla", flags, onlyForClusters);
      if (flags.follow) refuseTogether("follow", flags, ["keep-going"]);
      const { runForeignVerification } = await import("../checks/foreign-verification.ts");
      const { orderOf } = await import("../checks/order-flags.ts");
      const { mapping, order } =
        flags.mapping === undefined ? {} : (await import("../checks/mapping-file.ts")).readMapping(flags.mapping);
      const ordering = orderOf(flags, order);
      if (flags["trust-file-order"] && ordering.mergeBy === undefined)
        throw new UserError("INVALID_ARGUMENT", "--trust-file-order needs --merge-by, without --skew");
      return runForeignVerification({
        ...flags,
        ...ordering,
        mapping,
        spec: flags.spec,
        paths: argv as string[],
        required,
        trustFileOrder: flags["trust-file-order"],
        allowTorn: flags["allow-torn"],
        keepGoing: flags["keep-going"],
      });
    }
    const foreign = onlyForOtherSystems.find((name) => flags[name] !== undefined && flags[name] !== false);
    if (foreign !== undefined)
      throw new UserError("INVALID_ARGUMENT", `--${foreign} is for the traces of another system`, {
        next: "Name its specification with --spec FILE.tla.",
      });
    if (flags.follow) refuseTogether("follow", flags, ["jobs", "keep-going", "spec"]);
    const isOfCluster = argv.length === 0 && flags.history === undefined && this.isDaemonNamed;
    if (isOfCluster) refuseTogether(flags.addr === "" ? "context" : "addr", flags, ["jobs", "keep-going", "spec"]);
    if (flags.copies !== undefined && argv.length > 0)
      throw new UserError("INVALID_ARGUMENT", "--copies is for traces that a cluster sends, not for files", {
        next: "Name either the files, or a cluster with --addr or --context.",
      });
    const hasTraces = argv.length > 0 || isOfCluster;
    if ((flags.history === undefined) === !hasTraces)
      throw new UserError("INVALID_ARGUMENT", "verify needs either traces or a history", {
        next: "Name directories of traces, a running cluster with --addr or --context, or one file with --history.",
      });
    if (flags.history !== undefined) {
      const { runHistoryVerification } = await import("../checks/history-verification.ts");
      return runHistoryVerification({ ...flags, history: flags.history });
    }
    const specDirectory = flags.spec ?? join(this.config.root, "spec");
    if (flags.follow || isOfCluster) {
      const { follow } = await import("../checks/following.ts");
      return follow({
        ...flags,
        connect: this.isDaemonNamed ? () => this.connect(flags.addr) : undefined,
        once: !flags.follow,
        isOfDaemon: flags["of-daemon"],
        paths: argv as string[],
        specDirectory,
        required,
        fromStart: flags["from-start"],
        checkpointEvery: flags["checkpoint-every"],
      });
    }
    const { runTraceVerification } = await import("../checks/trace-verification.ts");
    return runTraceVerification({
      ...flags,
      paths: argv as string[],
      specDirectory,
      required,
      apart: flags.spec !== undefined,
      allowTorn: flags["allow-torn"],
      keepGoing: flags["keep-going"],
      fromStart: flags["from-start"],
    });
  }
}
