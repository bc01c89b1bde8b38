import { nodeArgument } from "../../flags/arguments.ts";
import { usageDescription, usageFlags } from "../../flags/usage-flags.ts";
import { ListCommand } from "../../session/list-command.ts";
import { usageView } from "../../views/vms/usage-view.ts";

export default class WorkerTop extends ListCommand {
  static override summary = "Show a worker's use of processor, memory, disk and network over time.";
  static override description = usageDescription;
  static override examples = ["<%= config.bin %> worker top n2", "<%= config.bin %> worker top n2 --range week --json"];
  static override args = { node: nodeArgument({ required: true, description: "The worker, by name or id." }) };
  static override flags = usageFlags;

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(WorkerTop);
    const daemon = this.daemon(flags);
    const request = { name: args.node, range: flags.range };
    await this.show({ ...flags, watch: !flags.once && !flags.json && process.stdout.isTTY }, async () =>
      usageView(await daemon.read((client, options) => client.worker.usage(request, options)), true),
    );
  }
}
