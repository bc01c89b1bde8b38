import { Args } from "@oclif/core";
import { keyArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { kvWritten } from "../../views/kv/kv-view.ts";

export default class KvPutIfAbsent extends DaemonCommand {
  static override summary = "Write a value if the key is absent. Of several concurrent writes, one succeeds.";
  static override examples = ["<%= config.bin %> kv put-if-absent /config/limits 42"];
  static override args = { key: keyArgument, value: Args.string({ required: true, description: "The value." }) };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(KvPutIfAbsent);
    const { key, value } = args;
    const written = await this.daemon(flags).write(
      (daemon, request, options) => daemon.kv.putIfAbsent({ request, key, value }, options),
      { keys: [key] },
    );
    await this.print(flags, kvWritten(key, "written", written));
  }
}
