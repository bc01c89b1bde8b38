import { consistentFlag, serviceArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { serviceStatus } from "../../views/vms/service-view.ts";

export default class ServiceStatus extends DaemonCommand {
  static override summary = "Show a service: state, desired state, worker, program.";
  static override description = "The state is running, stopped, failed or migrating.";
  static override examples = ["<%= config.bin %> service status web"];
  static override args = { name: serviceArgument };
  static override flags = { consistent: consistentFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ServiceStatus);
    const { consistent } = flags;
    await this.print(
      flags,
      serviceStatus(
        await this.daemon(flags).read((daemon, options) =>
          daemon.service.get({ name: args.name, read: { consistent } }, options),
        ),
      ),
    );
  }
}
