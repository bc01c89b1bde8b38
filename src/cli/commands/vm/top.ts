import { vmArgument } from "../../flags/arguments.ts";
import { usageDescription, usageFlags } from "../../flags/usage-flags.ts";
import { ListCommand } from "../../session/list-command.ts";
import { usageView } from "../../views/vms/usage-view.ts";

export default class VmTop extends ListCommand {
  static override summary = "Show a VM's use of processor, memory, disk and network over time.";
  static override description = usageDescription;
  static override examples = ["<%= config.bin %> vm top web", "<%= config.bin %> vm top web --range week --json"];
  static override args = { name: vmArgument };
  static override flags = usageFlags;

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmTop);
    const daemon = this.daemon(flags);
    const request = { name: args.name, range: flags.range };
    await this.show({ ...flags, watch: !flags.once && !flags.json && process.stdout.isTTY }, async () =>
      usageView(await daemon.read((client, options) => client.vm.usage(request, options)), false),
    );
  }
}
