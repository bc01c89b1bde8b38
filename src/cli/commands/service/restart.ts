import { serviceArgument, stopFlags, waitFlag } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { serviceChanged } from "../../views/vms/service-view.ts";
import { changeVm } from "../../../client/vms/vm-wait.ts";

export default class ServiceRestart extends DaemonCommand {
  static override summary = "Restart a service.";
  static override description = "A service that does not run is started.";
  static override examples = [
    "<%= config.bin %> service restart web --wait",
    "<%= config.bin %> service restart web --grace 30s",
  ];
  static override args = { name: serviceArgument };
  static override flags = { ...stopFlags, wait: waitFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ServiceRestart);
    const { name } = args;
    const { force, grace: graceMs = 0, wait } = flags;
    const seen = await changeVm(
      this.daemon(flags),
      `service/${name}`,
      wait ? "running" : null,
      (client, request, options) => client.service.restart({ request, name, force, graceMs }, options),
    );
    await this.print(flags, serviceChanged(name, wait ? "restarted" : "will be restarted", seen));
  }
}
