import { Args } from "@oclif/core";
import { keyArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { kvWritten } from "../../views/kv/kv-view.ts";

export default class KvPut extends DaemonCommand {
  static override summary = "Create or overwrite a key.";
  static override examples = ["<%= config.bin %> kv put /config/limits 42"];
  static override args = { key: keyArgument, value: Args.string({ required: true, description: "The value." }) };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(KvPut);
    const { key, value } = args;
    const written = await this.daemon(flags).write(
      (daemon, request, options) => daemon.kv.put({ request, key, value }, options),
      { keys: [key] },
    );
    await this.print(flags, kvWritten(key, "written", written));
  }
}
