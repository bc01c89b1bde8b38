import { logsFlags, serviceArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { writeLogs } from "../../views/vms/vm-logs.ts";

export default class ServiceLogs extends DaemonCommand {
  static override summary = "Print the output of a service since its last start.";
  static override description =
    "Ends with the log. With --follow it continues, also on another worker, until the service is removed. With --json, prints one object for each line.";
  static override examples = ["<%= config.bin %> service logs web --tail 20", "<%= config.bin %> service logs web -f"];
  static override args = { name: serviceArgument };
  static override flags = logsFlags;

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ServiceLogs);
    const { follow, tail = 0, json } = flags;
    await writeLogs(
      this.daemon(flags).stream((daemon, options) => daemon.service.logs({ name: args.name, tail, follow }, options)),
      json,
    );
  }
}
