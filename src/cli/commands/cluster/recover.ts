import { resolve } from "node:path";
import { Flags, type Interfaces } from "@oclif/core";
import { DaemonCommand } from "../../session/command.ts";
import { defaultWaitMs } from "../../../client/session/daemon-session.ts";
import { confirmByTyping, inCluster } from "../../terminal/confirm.ts";
import { writeLine } from "../../terminal/output.ts";
import { paintFor } from "../../terminal/paint.ts";
import { compared, evidenceText, founded, requireLostQuorum } from "../../views/cluster/recovery-view.ts";
import { shardRecovered, survivorsText } from "../../views/kv/shard-recovery-view.ts";
import { beginShardRecovery, planShardRecovery, waitForShard } from "../../../client/cluster/shard-recovery.ts";
import { UserError } from "../../../base/errors.ts";

type Given = Interfaces.InferredFlags<typeof ClusterRecover.flags & typeof ClusterRecover.baseFlags>;

const directories = (given: readonly string[] = []): readonly string[] => [
  ...new Set(given.map((one) => resolve(one))),
];

export default class ClusterRecover extends DaemonCommand {
  static override summary = "Recover a cluster, or one shard, that has lost its quorum permanently.";
  static override description =
    "The command shows the data and what may be lost, and asks for confirmation. With --data-dir it works offline: no daemon may run on the directory. Then the node is the only member of the cluster in a new epoch, which refuses members of the former epoch, and has the key-value data of all shards. With several directories it only compares them and recommends one. With --group it recreates one shard from the member with the latest log, while the cluster runs.";
  static override examples = [
    "<%= config.bin %> cluster recover --data-dir ./n1 --data-dir ./n3",
    "<%= config.bin %> cluster recover --data-dir ./n3",
    "<%= config.bin %> cluster recover --data-dir ./n3 --shards-from ./n5",
    "<%= config.bin %> cluster recover --group shard-1",
  ];
  static override flags = {
    "data-dir": Flags.string({
      description: "Data directory of a node. Can be repeated.",
      multiple: true,
      helpValue: "DIR",
    }),
    "shards-from": Flags.string({
      description: "Data directory of another node, which may have shards. Can be repeated.",
      multiple: true,
      exclusive: ["group"],
      helpValue: "DIR",
    }),
    "without-shard": Flags.string({
      description: "Discard the key-value data of this shard, if no directory has it. Can be repeated.",
      multiple: true,
      exclusive: ["group"],
      helpValue: "SHARD",
    }),
    "accept-outdated": Flags.boolean({
      description: "Take a shard from a node that has left it, if no directory of a member is named.",
      exclusive: ["group"],
    }),
    "assume-lost": Flags.string({
      description: "Count this voter as lost, although a program at its address could not be asked. Can be repeated.",
      multiple: true,
      exclusive: ["group"],
      helpValue: "NODE",
    }),
    group: Flags.string({
      description: "Recover only this shard, through a running daemon.",
      exclusive: ["data-dir"],
      helpValue: "SHARD",
    }),
    empty: Flags.boolean({
      description: "Recreate the shard empty, if no member has its data.",
      dependsOn: ["group"],
    }),
    yes: Flags.boolean({ description: "Do not ask for confirmation." }),
  };

  protected override mayConnect({ flags }: { readonly flags: Record<string, unknown> }): boolean {
    return flags["group"] !== undefined;
  }

  override async run(): Promise<void> {
    const { flags } = await this.parse(ClusterRecover);
    await (flags.group === undefined ? this.#recoverCluster(flags) : this.#recoverShard(flags, flags.group));
  }

  async #recoverCluster(flags: Given): Promise<void> {
    const offline = await import("../../../daemon/host/offline.ts");
    const all = [];
    for (const dataDir of directories(flags["data-dir"])) all.push(await offline.readEvidence(dataDir));
    const [evidence] = all;
    const best = offline.bestOf(all);
    if (evidence === undefined || best === undefined)
      throw new UserError("INVALID_ARGUMENT", "neither a directory nor a shard was named", {
        next: "Give --data-dir to recover the cluster, or --group to recover one shard.",
      });
    if (all.length > 1) return this.print(flags, compared(all, best));
    const { dataDir, name } = evidence;
    const from = directories(flags["shards-from"]);
    const choice = { from, without: flags["without-shard"], acceptsOutdated: flags["accept-outdated"] };
    const shards = await offline.readShardSources(evidence, from);
    const others = await offline.askOthers(evidence);
    if (!flags.json)
      await writeLine(`${evidenceText(evidence, others, shards, await paintFor(process.stdout, process.env))}\n`);
    requireLostQuorum(evidence, others, flags["assume-lost"]);
    offline.requireShards(shards, choice);
    if (!flags.yes) await confirmByTyping(name, "The other members are given up for ever.");
    await this.print(flags, founded(await offline.recoverIn(dataDir, Date.now(), choice), "recovered", evidence));
  }

  async #recoverShard(flags: Given, group: string): Promise<void> {
    if (group === "meta")
      throw new UserError("INVALID_ARGUMENT", "meta is not a shard, and is recovered offline", {
        next: "Stop all daemons, and give --data-dir.",
      });
    const lost = { group, empty: flags.empty === true };
    const plan = await planShardRecovery(this.daemon(flags), lost);
    if (!flags.json) await writeLine(`${survivorsText(group, plan, await paintFor(process.stdout, process.env))}\n`);
    if (!flags.yes) await confirmByTyping(group, inCluster(flags, "What only the lost members have is given up."));
    const begun = await beginShardRecovery(this.daemon(flags), lost);
    const opened = await waitForShard(this.waitingDaemon(flags, defaultWaitMs), group, begun.founderId);
    await this.print(flags, shardRecovered(group, begun, opened));
  }
}
