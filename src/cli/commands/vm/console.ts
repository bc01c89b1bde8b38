import { Flags } from "@oclif/core";
import { vmArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { attachConsole, openTyping } from "../../work/consoles/vm-console.ts";

export default class VmConsole extends DaemonCommand {
  static override summary = "Open the serial console of a VM.";
  static override description =
    "Press Ctrl-] to leave. Piped input is typed into the console; the command then waits until the guest writes nothing more. The built-in guest starts a shell when you press Enter.";
  static override examples = [
    "<%= config.bin %> vm console web",
    "<%= config.bin %> vm console web --show-log",
    "<%= config.bin %> vm console web < commands.txt",
  ];
  static override args = { name: vmArgument };
  static override flags = {
    "show-log": Flags.boolean({ description: "First print the last 100 lines of the console." }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmConsole);
    await attachConsole(this.daemon(flags), args.name, flags["show-log"] ? 100 : 0, openTyping());
  }
}
