import { vmArgument } from "../../flags/arguments.ts";
import { periodFlags } from "../../flags/period-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { vmHistory } from "../../views/event-log-view.ts";
import { parsePeriod } from "../../../client/values/period.ts";
import type { HistoryResponse } from "../../../transport/messages.generated.ts";

export default class VmHistory extends DaemonCommand {
  static override summary = "Show the history of a VM: who changed it, when and from where, also after its deletion.";
  static override description =
    "It follows the VM through renames. If several VMs had the name, it shows the last one and lists the others; give a uuid in place of the name to see one of them. Only admins see source addresses.";
  static override examples = [
    "<%= config.bin %> vm history db",
    "<%= config.bin %> vm history db --from 2026-07 --to 2026-09 --json",
  ];
  static override args = { name: vmArgument };
  static override flags = periodFlags;

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmHistory);
    const request = { ...parsePeriod(flags.from, flags.to, Date.now()), vm: args.name };
    const messages: HistoryResponse[] = [];
    for await (const message of this.daemon(flags).stream((daemon, options) =>
      daemon.cluster.history(request, options),
    ))
      messages.push(message);
    await this.print(flags, vmHistory(args.name, messages));
  }
}
