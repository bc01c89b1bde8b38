import { serviceArgument, waitFlag, wordsBehind } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { yesFlag } from "../../terminal/confirm.ts";
import { confirmRemoval, namesToRemove, removeWorkloads } from "../../work/vms/removal.ts";
import { serviceChanged } from "../../views/vms/service-view.ts";

export default class ServiceRemove extends DaemonCommand {
  static override summary = "Stop services and remove them, with their logs.";
  static override description =
    "Asks for confirmation at a terminal, not in scripts. If one of several services does not exist, none is removed.";
  static override examples = ["<%= config.bin %> service remove web --wait"];
  static override usage = "service remove NAME... [FLAGS]";
  static override args = { name: serviceArgument };
  static override strict = false;
  static override flags = { wait: waitFlag, yes: yesFlag };

  override async run(): Promise<void> {
    const { flags, raw } = await this.parse(ServiceRemove);
    const names = namesToRemove("service", wordsBehind(raw, 0));
    await confirmRemoval(
      names,
      flags,
      names.length === 1
        ? `Service ${names[0]} and its log are lost.`
        : `${names.length} services and their logs are lost.`,
    );
    const answer = (name: string, seen: Parameters<typeof serviceChanged>[2]) =>
      serviceChanged(name, flags.wait ? "removed" : "will be removed", seen);
    await this.print(
      flags,
      await removeWorkloads(this.daemon(flags), { kind: "service", names, wait: flags.wait, answer }),
    );
  }
}
