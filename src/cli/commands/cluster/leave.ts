import { confirmAtTerminal, yesFlag } from "../../terminal/confirm.ts";
import { DaemonCommand } from "../../session/command.ts";
import { leaveCluster } from "../../work/cluster/leave.ts";

export default class ClusterLeave extends DaemonCommand {
  static override summary = "Remove this daemon from its cluster.";
  static override description =
    "To come back, the machine runs `blixard join TOKEN --keep-disks` with a new token. Asks for confirmation at a terminal, not in scripts.";
  static override examples = ["<%= config.bin %> cluster leave --addr 127.0.0.1:7102"];

  static override flags = { yes: yesFlag };

  override async run(): Promise<void> {
    const { flags } = await this.parse(ClusterLeave);
    await confirmAtTerminal(flags, "leave", "This daemon leaves it for good.");
    await this.print(flags, await leaveCluster(this.daemon(flags)));
  }
}
