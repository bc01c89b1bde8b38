import { serviceArgument, stopFlags, waitFlag } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { serviceChanged } from "../../views/vms/service-view.ts";
import { changeVm } from "../../../client/vms/vm-wait.ts";

export default class ServiceStop extends DaemonCommand {
  static override summary = "Stop a service: SIGTERM to all of its processes, SIGKILL after the grace period.";
  static override description = "The service stays stopped and keeps its worker until you start it.";
  static override examples = [
    "<%= config.bin %> service stop web --wait",
    "<%= config.bin %> service stop web --grace 30s",
  ];
  static override args = { name: serviceArgument };
  static override flags = { ...stopFlags, wait: waitFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ServiceStop);
    const { name } = args;
    const { force, grace: graceMs = 0, wait } = flags;
    const seen = await changeVm(
      this.daemon(flags),
      `service/${name}`,
      wait ? "stopped" : null,
      (client, request, options) => client.service.stop({ request, name, force, graceMs }, options),
    );
    const done = wait ? "stopped" : "will stop";
    await this.print(flags, serviceChanged(name, seen.isUnchanged ? "is stopped" : done, seen));
  }
}
