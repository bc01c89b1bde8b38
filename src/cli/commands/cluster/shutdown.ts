import { Flags } from "@oclif/core";
import { DaemonCommand } from "../../session/command.ts";
import { defaultWaitMs } from "../../../client/session/daemon-session.ts";
import { confirmAtTerminal, yesFlag } from "../../terminal/confirm.ts";
import { followShutdown, shutdownWaitMs } from "../../../client/cluster/cluster-shutdown.ts";
import { shutdownAnswer } from "../../views/cluster/shutdown-view.ts";

export default class ClusterShutdown extends DaemonCommand {
  static override summary = "Shut all guests down in order, so that the machines can be switched off.";
  static override description =
    "VMs and services without a --start-order shut down first, then the others from the highest number to the lowest. Each has its --stop-timeout. The command returns when the machines can be switched off; it switches none off. From then on no guest starts or moves, until all machines have booted again or you run `cluster startup`. Asks for confirmation at a terminal.";
  static override examples = [
    "<%= config.bin %> cluster shutdown",
    "<%= config.bin %> cluster shutdown --yes --timeout 10m",
  ];
  static override flags = {
    detach: Flags.boolean({ description: "Return when the shutdown has begun." }),
    yes: yesFlag,
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(ClusterShutdown);
    await confirmAtTerminal(flags, "shutdown", "All VMs and services shut down.");
    const begun = await this.daemon(flags).write(
      (client, request, options) => client.cluster.beginShutdown({ request }, options),
      { defaultMs: defaultWaitMs },
    );
    if (flags.detach) return this.print(flags, shutdownAnswer(begun));
    const ended = await followShutdown(this.waitingDaemon(flags, shutdownWaitMs), begun, "stopped");
    await this.print(flags, shutdownAnswer(ended));
  }
}
