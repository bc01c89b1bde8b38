import { targetArgument } from "../../flags/target-argument.ts";
import { DaemonCommand } from "../../session/command.ts";
import { defaultWaitMs } from "../../../client/session/daemon-session.ts";

export default class NotifyTest extends DaemonCommand {
  static override summary = "Send a test message to a notification target.";
  static override description =
    "The daemon that answers this command sends it. Real messages come from the leader, so try each voter with --addr.";
  static override examples = ["<%= config.bin %> notify test ops"];
  static override args = { name: targetArgument };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(NotifyTest);
    const { name } = args;
    const { nodeName } = await this.daemon(flags).once(
      (daemon, options) => daemon.cluster.testNotifyTarget({ name }, options),
      defaultWaitMs,
    );
    await this.print(flags, { json: { name, nodeName }, text: () => `${nodeName} has sent a test message to ${name}` });
  }
}
