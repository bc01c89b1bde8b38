import { nodeFlag, serviceArgument, waitFlag } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { serviceChanged } from "../../views/vms/service-view.ts";
import { awaitColdMove, staysInPlace } from "../../../client/vms/vm-wait.ts";

export default class ServiceMigrate extends DaemonCommand {
  static override summary = "Move a service to another worker, with a restart.";
  static override description =
    "The service is stopped on its worker before it starts on the other one. If no other worker has capacity, it is not stopped.";
  static override examples = [
    "<%= config.bin %> service migrate web",
    "<%= config.bin %> service migrate web --to n2 --wait",
  ];
  static override args = { name: serviceArgument };
  static override flags = {
    to: nodeFlag({ description: "The worker to move it to. [default: the best one]" }),
    wait: waitFlag,
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ServiceMigrate);
    const { name } = args;
    const { wait, to = "" } = flags;
    const daemon = this.daemon(flags);
    const changed = await daemon.write((client, request, options) =>
      client.service.migrate({ request, name, to }, options),
    );
    if (staysInPlace(changed, to))
      return this.print(flags, serviceChanged(name, "was not moved, because it is", changed));
    await this.print(
      flags,
      serviceChanged(
        name,
        wait ? "moved" : "will move",
        wait ? await awaitColdMove(daemon, `service/${name}`, changed) : changed,
      ),
    );
  }
}
