import { networkArgument } from "../../../client/settings/network-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { networkChanged } from "../../views/network-view.ts";

export default class NetworkDelete extends DaemonCommand {
  static override summary = "Delete a network that has no VMs.";
  static override examples = ["<%= config.bin %> network delete lan"];
  static override args = { name: networkArgument };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(NetworkDelete);
    const { name } = args;
    const answer = await this.daemon(flags).write((daemon, request, options) =>
      daemon.cluster.deleteNetwork({ request, name }, options),
    );
    await this.print(flags, networkChanged(name, "deleted", answer));
  }
}
