import { networkFlags, networkSettingsOf, newNetworkArgument } from "../../../client/settings/network-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { networkChanged } from "../../views/network-view.ts";

export default class NetworkCreate extends DaemonCommand {
  static override summary = "Create a private network across all workers, or a pool of addresses on a bridge.";
  static override description = "VMs join it with --network, and keep their address until they are deleted.";
  static override examples = [
    "<%= config.bin %> network create lan",
    "<%= config.bin %> network create office --bridge br0 --range 10.0.0.0/24 --pool 10.0.0.100-10.0.0.199 --gateway 10.0.0.1",
  ];
  static override args = { name: newNetworkArgument };
  static override flags = networkFlags;

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(NetworkCreate);
    const asked = { name: args.name, settings: networkSettingsOf(flags) };
    const answer = await this.daemon(flags).write((daemon, request, options) =>
      daemon.cluster.createNetwork({ request, ...asked }, options),
    );
    await this.print(flags, networkChanged(args.name, "created", answer));
  }
}
