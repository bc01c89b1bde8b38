import { consistentFlag, keyArgument, maxLagFlag } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { kvItem } from "../../views/kv/kv-view.ts";

export default class KvGet extends DaemonCommand {
  static override summary = "Print the value of a key.";
  static override examples = [
    "<%= config.bin %> kv get /config/limits",
    "<%= config.bin %> kv get /config/limits --consistent --json",
  ];
  static override args = { key: keyArgument };
  static override flags = { consistent: consistentFlag, "max-lag": maxLagFlag };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(KvGet);
    const { consistent, "max-lag": maxAgeMs = 0 } = flags;
    const found = await this.daemon(flags).read((daemon, options) =>
      daemon.kv.get({ key: args.key, read: { consistent, maxAgeMs } }, options),
    );
    await this.print(flags, kvItem(args.key, found));
  }
}
