import { Flags } from "@oclif/core";
import { counted } from "../../../base/counted.ts";
import { exitStatus } from "../../../base/errors.ts";
import { DaemonCommand } from "../../session/command.ts";
import { followShutdown, shutdownWaitMs } from "../../../client/cluster/cluster-shutdown.ts";
import { shutdownAnswer } from "../../views/cluster/shutdown-view.ts";
import { failedStarts, markedGuests } from "../../../client/cluster/startup-result.ts";

export default class ClusterStartup extends DaemonCommand {
  static override summary = "Start the guests that ran before `cluster shutdown`.";
  static override description =
    "The cluster does this by itself when all its machines have booted again. Use the command if one of them stays off, or if they were never switched off. VMs with a lower --start-order start first. The next ones start when these run and are healthy, have failed, or have had the time of --start-within. The exit status is 1 if a guest does not run afterwards.";
  static override examples = ["<%= config.bin %> cluster startup"];
  static override flags = { detach: Flags.boolean({ description: "Return when the startup has begun." }) };

  override async run(): Promise<number> {
    const { flags } = await this.parse(ClusterStartup);
    const daemon = this.daemon(flags);
    const marked = flags.detach ? [] : await markedGuests(daemon);
    const begun = await daemon.write((client, request, options) => client.cluster.beginStartup({ request }, options));
    if (flags.detach || begun.phase === "running") {
      await this.print(flags, shutdownAnswer(begun));
      return exitStatus.ok;
    }
    const ended = await followShutdown(this.waitingDaemon(flags, shutdownWaitMs), begun, "running");
    const failed = await failedStarts(daemon, marked);
    const text = `the startup is complete: ${marked.length - failed.length} of ${counted(marked.length, "guest")} up`;
    await this.print(flags, shutdownAnswer({ ...ended, warnings: [...failed, ...ended.warnings] }, text));
    return failed.length === 0 ? exitStatus.ok : exitStatus.failed;
  }
}
