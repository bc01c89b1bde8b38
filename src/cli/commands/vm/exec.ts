import { Flags } from "@oclif/core";
import { randomUUID } from "node:crypto";
import { vmArgument, wordsBehind } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { feedInput, isRedirected } from "../../flags/exec-input.ts";
import { relayExec } from "../../work/vms/vm-exec.ts";
import { UserError } from "../../../base/errors.ts";

/** The daemon gets this time to end a command in the guest, and to say so. */
const endMs = 15_000;

export default class VmExec extends DaemonCommand {
  static override summary = "Run a command in the guest of a VM.";
  static override description =
    "The command ends with the exit code of the command in the guest, or 128 + number after a signal. Use --stdin to send input. When --timeout is over or you interrupt, the command in the guest is ended. It runs without a shell.";
  static override examples = [
    "<%= config.bin %> vm exec web -- uname -r",
    "<%= config.bin %> vm exec web --timeout 5s -- sh -c 'df -h | tail -1'",
    "<%= config.bin %> vm exec -i web -- tar x < files.tar",
  ];
  static override usage = "vm exec NAME [-i] [--timeout DURATION] [--json] -- COMMAND [ARGUMENT...]";
  static override flags = {
    stdin: Flags.boolean({
      char: "i",
      allowNo: true,
      description: "Pass stdin on to the command. --no-stdin leaves it unread without a warning.",
    }),
  };
  static override args = { name: vmArgument };
  static override strict = false;

  override async run(): Promise<number> {
    const { args, flags, raw } = await this.parse(VmExec);
    const command = wordsBehind(raw, 1);
    if (command.length === 0) {
      throw new UserError("INVALID_ARGUMENT", "no command is named", {
        next: `For example: blixard vm exec ${args.name} -- uname -r`,
      });
    }
    // Stdin is not read by default: it may belong to a loop of the shell, or never end.
    if (flags.stdin === undefined && isRedirected())
      this.notify("stdin is not passed to the command; add -i to pass it, or --no-stdin to omit this warning");
    const session = flags.stdin ? randomUUID() : "";
    const request = { name: args.name, argv: command, timeoutMs: flags.timeout ?? 0, session };
    const daemon = this.daemon(flags);
    return relayExec(
      daemon.stream((client, options) => client.vm.exec(request, options), { graceMs: endMs }),
      flags.json,
      () => feedInput(daemon, session, process.stdin),
    );
  }
}
