import { Flags } from "@oclif/core";
import { parseWholeNumber } from "../../../client/values/name.ts";
import { DaemonCommand } from "../../session/command.ts";
import { balanceAnswer } from "../../views/vms/move-plan-view.ts";
import { awaitMoved } from "../../../client/vms/vm-wait.ts";
import { planMs } from "../../../client/workers/worker-drain.ts";
import { failedMigrationAdvice } from "../../session/advice.ts";

/** The wait is long, because live migrations also send disks. A migration without progress ends by itself. */
const movesMs = 86_400_000;

export default class ClusterBalance extends DaemonCommand {
  static override summary = "Balance the memory use of the workers by live migrations.";
  static override description =
    "Moves running VMs from the workers with the largest share of reserved memory to those with the smallest, one after the other, until the shares differ by at most 10 percentage points. No VM restarts, and no move breaks a rule or a preference of placement. The command ends at the first move that fails. The cluster never balances by itself.";
  static override examples = ["<%= config.bin %> cluster balance --dry-run", "<%= config.bin %> cluster balance"];
  static override flags = {
    "dry-run": Flags.boolean({ description: "Only show the planned migrations." }),
    "max-moves": Flags.custom<number>({ parse: async (text) => parseWholeNumber(text, "a number of moves", 1, 1_000) })(
      {
        description: "Maximum number of migrations.",
        helpValue: "N",
        default: 10,
      },
    ),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(ClusterBalance);
    const daemon = this.daemon(flags);
    const mostMoves = flags["max-moves"];
    const plan = await daemon.read((client, options) => client.worker.planBalance({ mostMoves }, options), planMs);
    for (const [at, { name, from, to }] of flags["dry-run"] ? [] : plan.moves.entries()) {
      this.notify(`move ${at + 1} of ${plan.moves.length}: VM ${name} from ${from} to ${to}`);
      const begun = await daemon.write((client, request, options) =>
        client.vm.migrate({ request, name, to, live: true }, options),
      );
      await awaitMoved(this.waitingDaemon(flags, movesMs), name, begun, failedMigrationAdvice);
    }
    await this.print(flags, balanceAnswer(plan, !flags["dry-run"]));
  }
}
