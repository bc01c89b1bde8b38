import { Args } from "@oclif/core";
import { completionScripts } from "../terminal/completion.ts";
import { LocalCommand } from "../session/command.ts";

const shells = ["bash", "zsh", "fish"] as const satisfies readonly (keyof typeof completionScripts)[];

export default class Completion extends LocalCommand {
  static override summary = "Print a completion script for a shell.";
  static override description =
    "Names of VMs, services, tasks, images and nodes, and the keys of `kv`, come from the daemon that the command would ask. If it does not answer within a second, no names are offered.";
  static override examples = [
    "<%= config.bin %> completion bash > /etc/bash_completion.d/blixard",
    "<%= config.bin %> completion fish | source",
  ];
  static override args = {
    shell: Args.option({ options: shells })({ required: true, description: `The shell: ${shells.join(", ")}.` }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(Completion);
    const script = completionScripts[args.shell];
    await this.print(flags, { json: { shell: args.shell, script }, text: () => script });
  }
}
