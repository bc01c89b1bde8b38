import { targetArgument } from "../../flags/target-argument.ts";
import { DaemonCommand } from "../../session/command.ts";

export default class NotifyRemove extends DaemonCommand {
  static override summary = "Stop sending notifications to a target.";
  static override examples = ["<%= config.bin %> notify remove ops"];
  static override args = { name: targetArgument };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(NotifyRemove);
    const { name } = args;
    const { index } = await this.daemon(flags).write((daemon, request, options) =>
      daemon.cluster.removeNotifyTarget({ request, name }, options),
    );
    await this.print(flags, { json: { name, index }, text: () => `notification target ${name} removed` });
  }
}
