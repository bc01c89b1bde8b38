import { join } from "node:path";
import { Args, Flags } from "@oclif/core";
import { periodFlags } from "../../flags/period-flags.ts";
import { TraceCommand } from "../../session/command.ts";
import { parsePeriod } from "../../../client/values/period.ts";

export default class TraceExport extends TraceCommand {
  static override summary = "Export the merged trace of a run: for TLC, or as evidence for an auditor.";
  static override description =
    "--tla writes a directory for TLC: the lines as a TLA+ module, the specification and a configuration. --audit writes one file of JSON lines in a hash chain, which `trace check-export` checks. Without paths, the cluster makes and signs this file, with the events, traces and gaps of the period. An export of paths has only their lines, and is not signed.";
  static override examples = [
    "<%= config.bin %> trace export --tla ./for-tlc ./n1/trace ./n2/trace ./n3/trace",
    "<%= config.bin %> trace export --audit evidence.jsonl --redact ./traces",
    "<%= config.bin %> trace export --audit evidence.jsonl --context prod",
    "<%= config.bin %> trace export --audit q3.jsonl.gz --from 2026-07-01 --to 2026-09-30",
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
      description: "Write evidence to this file; compressed if its name ends in .gz.",
      helpValue: "FILE",
      exactlyOne: ["audit", "tla"],
    }),
    ...periodFlags,
    group: Flags.string({ description: "Export only the steps of this group.", helpValue: "GROUP" }),
    redact: Flags.boolean({
      description: "With --audit: replace names, users, credentials, addresses and free text by pseudonyms.",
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
    const { exportTrace } = await import("../../checks/trace-export.ts");
    const hasPeriod = flags.from !== undefined || flags.to !== undefined;
    const answer = await exportTrace({
      ...flags,
      paths: argv as string[],
      period: hasPeriod ? parsePeriod(flags.from, flags.to, Date.now()) : undefined,
      specDirectory: flags.spec ?? join(this.config.root, "spec"),
      redact: flags.redact === true,
      allowTorn: flags["allow-torn"],
      connect: () => this.connect(flags.addr),
      timeoutMs: flags.timeout,
    });
    await this.print(flags, answer);
  }
}
