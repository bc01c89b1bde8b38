import { Flags } from "@oclif/core";
import { DaemonCommand } from "../../session/command.ts";
import { stopNode } from "../../work/machine/node-stop.ts";

export default class NodeStop extends DaemonCommand {
  static override summary = "Stop a daemon and wait until it has ended. Its VMs run on until its lease ends.";
  static override description =
    "The command prints how long that is, and which VMs are then frozen or killed. Pinned VMs keep running. With --safely, the node hands over leadership and stops only if the other voters have a quorum and have caught up, also in each of its shards.";
  static override examples = [
    "<%= config.bin %> node stop",
    "<%= config.bin %> node stop --safely --addr 127.0.0.1:7102",
  ];
  static override flags = {
    "for-restart": Flags.boolean({
      description:
        "First get a lease of 5 minutes, so that the VMs run on during a longer restart. No other worker takes them over in this time.",
    }),
    safely: Flags.boolean({
      description:
        "Refuse to stop the node if the cluster would have no quorum without it, if another voter has not caught up, or if no other worker could run a VM that has a replica.",
    }),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(NodeStop);
    await this.print(
      flags,
      await stopNode(this.daemon(flags).acceptingAnyRelease(), flags.safely, flags["for-restart"]),
    );
  }
}
