import { join } from "node:path";
import { Args, Flags } from "@oclif/core";
import { TraceCommand } from "../../cli/session/command.ts";

export default class TraceExport extends TraceCommand {
  static override summary = "Export the merged trace of a run: for TLC, or as evidence for an auditor.";
  static override description =
    "--tla writes a directory for TLC: the lines as a TLA+ module, the specification and a configuration. --audit writes one file of JSON lines in a hash chain, which `trace check-export` checks.";
  static override examples = [
    "<%= config.bin %> trace export --tla ./for-tlc ./n1/trace ./n2/trace ./n3/trace",
    "<%= config.bin %> trace export --audit evidence.jsonl --redact ./traces",
    "<%= config.bin %> trace export --audit evidence.jsonl --context prod",
  ];
  static override strict = false;
  static override args = {
    path: Args.string({
      description: "Trace files, or directories that hold them. Default: those of the cluster at --addr or --context.",
    }),
  };
  static override flags = {
    "allow-torn": Flags.boolean({ description: "Ignore an incomplete last line." }),
    audit: Flags.string({
      description: "Write evidence to this file.",
      helpValue: "FILE",
      exactlyOne: ["audit", "tla"],
    }),
    group: Flags.string({ description: "Export only the steps of this group.", helpValue: "GROUP" }),
    redact: Flags.boolean({
      description: "With --audit: replace names of nodes and VMs, and free text, by pseudonyms.",
      dependsOn: ["audit"],
    }),
    spec: Flags.string({
      description: "Directory of the specification. [default: the specification of this program]",
      helpValue: "DIR",
    }),
    tla: Flags.string({ description: "Write a directory that TLC can check.", helpValue: "DIR" }),
  };

  override async run(): Promise<void> {
    const { argv, flags } = await this.parse(TraceExport);
    this.requireTraces(argv);
    const { withTraces } = await import("../../checks/fetched-traces.ts");
    const { exportTrace } = await import("../../checks/trace-export.ts");
    const specDirectory = flags.spec ?? join(this.config.root, "spec");
    const cluster = { connect: () => this.connect(flags.addr), timeoutMs: flags.timeout };
    const answer = await withTraces(argv as string[], cluster, (traces) =>
      exportTrace({ ...flags, ...traces, specDirectory, allowTorn: flags["allow-torn"] }),
    );
    await this.print(flags, answer);
  }
}
