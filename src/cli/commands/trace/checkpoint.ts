import { Args } from "@oclif/core";
import { DaemonCommand } from "../../session/command.ts";
import { UserError } from "../../../base/errors.ts";
import { latestCheckpoint } from "../../../checker/verify/checkpoints/checkpoint.ts";

export default class TraceCheckpoint extends DaemonCommand {
  static override summary = "Record the latest checkpoint of `verify --checkpoint` in the cluster.";
  static override description =
    "The cluster keeps the hashes of the last two checkpoints. Nodes may remove trace files that end before the older one: after their --audit-retention, or earlier to stay within their budget. Without a directory, prints the recorded hashes.";
  static override examples = ["<%= config.bin %> trace checkpoint ./checked", "<%= config.bin %> trace checkpoint"];
  static override args = {
    directory: Args.string({ description: "Directory of the checkpoints." }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(TraceCheckpoint);
    const { directory } = args;
    if (directory === undefined) {
      const { checkpoints } = await this.daemon(flags).read((daemon, options) =>
        daemon.cluster.clusterStatus({ read: { consistent: true } }, options),
      );
      await this.print(flags, {
        json: { checkpoints },
        text: () =>
          checkpoints.map(({ index, hash }) => `index ${index}  sha256 ${hash}`).join("\n") ||
          "no checkpoint is recorded",
      });
      return;
    }
    const checkpoint = latestCheckpoint(directory);
    if (checkpoint === undefined) {
      throw new UserError("NOT_FOUND", `there is no checkpoint in ${directory}`, {
        next: `Run \`blixard verify --checkpoint ${directory}\` with the traces of all nodes.`,
      });
    }
    const { number, hash } = checkpoint;
    const { recordCheckpoint } = await import("../../checks/cluster-traces.ts");
    const { index } = await recordCheckpoint(this.daemon(flags), checkpoint);
    await this.print(flags, {
      json: { number, hash, index },
      text: () => `checkpoint ${number} recorded at index ${index}: sha256 ${hash}`,
    });
  }
}
