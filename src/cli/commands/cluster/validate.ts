import { join } from "node:path";
import { Flags } from "@oclif/core";
import { nodeFlag } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";

export default class ClusterValidate extends DaemonCommand {
  static override summary = "Test the machines of the cluster with small guests.";
  static override description =
    "Tries boots, pools, replicas, live migrations with and without a disk, private networks, the firewall, a snapshot, a backup, the freezing of a guest, the fence and the clocks, and checks the traces of this period. Each check passes, warns, fails or is skipped; the exit status is 1 if one fails or a member does not answer, and 5 if a check times out or no guest is tried. It is safe beside production: it runs two guests of 128 MiB at a time, changes nothing else, and deletes them also after Ctrl-C. It takes about a minute for each worker, and has no time limit without --timeout. The result is an event.";
  static override examples = [
    "<%= config.bin %> cluster validate",
    "<%= config.bin %> cluster validate --worker n4",
    "<%= config.bin %> cluster validate --power-cut n4",
    "<%= config.bin %> cluster validate --report report.tar.gz",
  ];
  static override flags = {
    worker: nodeFlag({ description: "Test only this worker, with one other as its partner. It may be drained." }),
    "power-cut": nodeFlag({
      description:
        "Instead, ask you to cut the power of this worker, and test the failover and its disk. It must be empty, and must not vote.",
      exclusive: ["worker"],
    }),
    report: Flags.string({
      description:
        "Also write a .tar.gz for a bug report: results, versions, settings, health, logs and redacted traces.",
      helpValue: "FILE",
    }),
  };

  override async run(): Promise<number> {
    const { flags } = await this.parse(ClusterValidate);
    const { runValidation } = await import("../../checks/cluster-validation.ts");
    return runValidation({
      worker: flags["power-cut"] ?? flags.worker,
      cutsPower: flags["power-cut"] !== undefined,
      report: flags.report,
      json: flags.json,
      timeoutMs: flags.timeout,
      specDirectory: join(this.config.root, "spec"),
      connect: () => this.connect(flags.addr),
    });
  }
}
