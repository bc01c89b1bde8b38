import { networkArgument } from "../../../client/settings/network-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { networkStatusAnswer } from "../../views/network-status-view.ts";

/** Time limit of the request. A worker waits several seconds before it counts its probe packets as lost. */
const probesMs = 20_000;

export default class NetworkStatus extends DaemonCommand {
  static override summary = "Test a private network between its workers, and report its problems.";
  static override description =
    "Finds a closed UDP port, a small MTU, wrong checksums, and published ports that another program has. The exit status is 1 if it has found a problem.";
  static override examples = ["<%= config.bin %> network status lan"];
  static override args = { name: networkArgument };

  override async run(): Promise<number> {
    const { args, flags } = await this.parse(NetworkStatus);
    const status = await this.daemon(flags).read(
      (daemon, options) => daemon.cluster.networkStatus({ name: args.name }, options),
      probesMs,
    );
    const { answer, exit } = networkStatusAnswer(args.name, status);
    await this.print(flags, answer);
    return exit;
  }
}
