import { resolve } from "node:path";
import { Flags } from "@oclif/core";
import { LocalCommand } from "../../session/command.ts";

export default class NodeUnfence extends LocalCommand {
  static override summary =
    "Let an older version start on the data of a node, while the level of the cluster has not been raised.";
  static override description =
    "Before the level of a cluster is raised, every member marks its data directory so that older versions refuse it. If the level was not raised after all, this command removes the mark. Offline: no daemon may run on the directory.";
  static override examples = ["<%= config.bin %> node unfence --data-dir ./n1"];
  static override flags = {
    "data-dir": Flags.string({ description: "Data directory of the node.", required: true, helpValue: "DIR" }),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(NodeUnfence);
    const dataDir = resolve(flags["data-dir"]);
    const { unfence } = await import("../../../daemon/host/offline.ts");
    const { name, level, changed } = await unfence(dataDir);
    await this.print(flags, {
      json: { dataDir, name, level, changed },
      text: () =>
        `versions that support level ${level} can start on the data of ${name} ${changed ? "again" : "already"}`,
    });
  }
}
