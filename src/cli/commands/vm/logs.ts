import { logsFlags, vmArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { writeLogs } from "../../views/vms/vm-logs.ts";

export default class VmLogs extends DaemonCommand {
  static override summary = "Print the console of a VM.";
  static override description =
    "Ends with the log. With --follow it continues, also on another worker, until the VM is deleted. With --json, prints one object for each line.";
  static override examples = ["<%= config.bin %> vm logs web --tail 20", "<%= config.bin %> vm logs web -f"];
  static override args = { name: vmArgument };
  static override flags = logsFlags;

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmLogs);
    const { follow, tail = 0, json } = flags;
    await writeLogs(
      this.daemon(flags).stream((daemon, options) => daemon.vm.logs({ name: args.name, tail, follow }, options)),
      json,
    );
  }
}
