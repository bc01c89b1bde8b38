import { join } from "node:path";
import { Args, Flags } from "@oclif/core";
import { LocalCommand } from "../../session/command.ts";

export default class TraceCheckExport extends LocalCommand {
  static override summary = "Check evidence from `trace export --audit`: its signature, its hashes and its traces.";
  static override description =
    "Needs no cluster. Replays the traces against the specification, and exits with 8 unless they are accepted and the cluster has reported no violation. Only --signer shows who has made the file: get the fingerprint from the cluster's administrator, never from the file. An unsigned export is then refused.";
  static override examples = [
    "<%= config.bin %> trace check-export evidence.jsonl",
    `<%= config.bin %> trace check-export q3.jsonl.gz --signer sha256:${"5f1c0e7a".repeat(8)}`,
    `<%= config.bin %> trace check-export q3.jsonl --signer sha256:${"5f1c0e7a".repeat(8)} --html q3.html`,
    "<%= config.bin %> trace check-export evidence.jsonl --unpack ./traces",
  ];
  static override args = { file: Args.string({ required: true, description: "The exported file." }) };
  static override flags = {
    html: Flags.string({
      description: "Write a report to this file.",
      helpValue: "FILE",
    }),
    replay: Flags.boolean({
      description: "Replay the traces. With --no-replay, only the file is checked.",
      default: true,
      allowNo: true,
      exclusive: ["html"],
    }),
    signer: Flags.string({
      description: "Fingerprint of the cluster's certificate authority, as `node status` prints it. Can be repeated.",
      helpValue: "sha256:HASH",
      multiple: true,
      multipleNonGreedy: true,
    }),
    unpack: Flags.string({
      description: "Write the traces with their checkpoint and gaps to this directory, for `verify`.",
      helpValue: "DIR",
    }),
  };

  override async run(): Promise<number> {
    const { args, flags } = await this.parse(TraceCheckExport);
    const { reportExport } = await import("../../checks/export-report.ts");
    const { root, version: release } = this.config;
    const { answer, exit } = await reportExport(args.file, { ...flags, specDirectory: join(root, "spec"), release });
    await this.print(flags, answer);
    return exit;
  }
}
