import { Args, Flags } from "@oclif/core";
import { TraceCommand } from "../../session/command.ts";
import { parseWholeNumber } from "../../../client/values/name.ts";

export default class TraceShow extends TraceCommand {
  static override summary = "Print the traces of a run, merged in causal order.";
  static override description =
    "Ignores an incomplete last line with a warning. With --json, prints one object for each line.";
  static override examples = [
    "<%= config.bin %> trace show ./n1/trace ./n2/trace",
    "<%= config.bin %> trace show traces --event BecomeLeader --node n2 --limit 20",
    "<%= config.bin %> trace show --context prod --event BecomeLeader",
  ];
  static override strict = false;
  static override args = {
    path: Args.string({
      description: "Trace files, or directories that hold them. Default: those of the cluster at --addr or --context.",
    }),
  };
  static override flags = {
    event: Flags.string({
      description: "Print only events with this name. Can be repeated.",
      multiple: true,
      multipleNonGreedy: true,
      helpValue: "EVENT",
    }),
    node: Flags.string({ description: "Print only lines of this node, by name or id.", helpValue: "NODE" }),
    group: Flags.string({ description: "Print only lines of this group.", helpValue: "GROUP" }),
    limit: Flags.custom<number>({ parse: async (text) => parseWholeNumber(text, "a limit", 1, 1_000_000_000) })({
      description: "Maximum number of lines. [default: all]",
      helpValue: "LINES",
    }),
  };

  override async run(): Promise<void> {
    const { argv, flags } = await this.parse(TraceShow);
    this.requireTraces(argv);
    const { withTraces } = await import("../../checks/fetched-traces.ts");
    const { showTrace } = await import("../../checks/trace-lines.ts");
    const cluster = { connect: () => this.connect(flags.addr), timeoutMs: flags.timeout };
    await withTraces(argv as string[], cluster, ({ paths }) => showTrace(paths, flags));
  }
}
