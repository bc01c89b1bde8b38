import { join } from "node:path";
import { Args, Flags } from "@oclif/core";
import { exitStatus } from "../../base/errors.ts";
import { LocalCommand } from "../../cli/session/command.ts";

export default class TraceCheckExport extends LocalCommand {
  static override summary = "Check evidence from `trace export --audit`: its signature, hashes, lines and counts.";
  static override description =
    "Needs no cluster. Only --signer shows who has made the file: get the fingerprint from the cluster's administrator, never from the file. An unsigned export is then refused.";
  static override examples = [
    "<%= config.bin %> trace check-export evidence.jsonl",
    `<%= config.bin %> trace check-export q3.jsonl.gz --signer sha256:${"5f1c0e7a".repeat(8)}`,
    `<%= config.bin %> trace check-export q3.jsonl --signer sha256:${"5f1c0e7a".repeat(8)} --html q3.html`,
    "<%= config.bin %> trace check-export evidence.jsonl --unpack ./traces",
  ];
  static override args = { file: Args.string({ required: true, description: "The exported file." }) };
  static override flags = {
    html: Flags.string({
      description:
        "Also check the traces against the specification, and write a report to this file. The exit status is 8 unless they are accepted.",
      helpValue: "FILE",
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
    if (flags.html !== undefined) {
      const { reportExport } = await import("../../checks/export-report.ts");
      const { root, version: release } = this.config;
      const options = { ...flags, html: flags.html, specDirectory: join(root, "spec"), release };
      const { answer, exit } = await reportExport(args.file, options);
      await this.print(flags, answer);
      return exit;
    }
    const { checkExport } = await import("../../checks/export-check.ts");
    await this.print(flags, await checkExport(args.file, flags));
    return exitStatus.ok;
  }
}
