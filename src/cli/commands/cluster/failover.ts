import { Flags } from "@oclif/core";
import { UserError } from "../../../base/errors.ts";
import { durationFlag } from "../../../client/settings/value-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { failoverAnswer, failoverPlanAnswer } from "../../views/cluster/failover-view.ts";
import { leaseLossActions } from "../../../core/state-machine/model/cluster/cluster-settings.ts";

/** Longer than the lease of a daemon that has just restarted. */
const waitMs = 360_000;

export default class ClusterFailover extends DaemonCommand {
  static override summary =
    "Show or set the failover timeout, after which the VMs of an unreachable worker start elsewhere.";
  static override description =
    "The timeout applies to the whole cluster, and can be changed while VMs run. Two thirds of it are the lease: a worker that has no daemon or no quorum for so long freezes or kills its VMs. Frozen ones continue if the lease comes back before a failover. A shorter timeout applies to a worker when its previous lease has expired. --what-if shows what would start where if a worker failed now, and changes nothing.";
  static override examples = [
    "<%= config.bin %> cluster failover",
    "<%= config.bin %> cluster failover --after 10s --wait",
    "<%= config.bin %> cluster failover --default",
    "<%= config.bin %> cluster failover --on-lease-loss freeze",
    "<%= config.bin %> cluster failover --what-if n2",
  ];
  static override flags = {
    after: durationFlag({ description: "The failover time, from 5s to 1h." }),
    default: Flags.boolean({ description: "Use the setting of each node again.", exclusive: ["after"] }),
    "on-lease-loss": Flags.option({
      options: leaseLossActions,
      description: "What happens to a VM at the end of its lease. Only VMs that start afterwards can be frozen.",
    })(),
    wait: Flags.boolean({ description: "Wait until the timeout applies to all workers that have a lease." }),
    "what-if": Flags.string({
      description: "Show what would happen to the VMs of this worker if it failed now.",
      helpValue: "WORKER",
      exclusive: ["after", "default", "on-lease-loss", "wait"],
    }),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(ClusterFailover);
    const daemon = this.daemon(flags);
    const node = flags["what-if"];
    if (node !== undefined) {
      const plan = await daemon.read((client, options) => client.worker.planFailover({ node }, options));
      return this.print(flags, failoverPlanAnswer(plan));
    }
    if (flags.after !== undefined && (flags.after < 5_000 || flags.after > 3_600_000))
      throw new UserError("INVALID_ARGUMENT", "--after is out of range", { next: "Give 5s to 1h." });
    const afterMs = flags.default ? 0 : flags.after && Math.round(flags.after);
    const onLeaseLoss = flags["on-lease-loss"];
    if (onLeaseLoss !== undefined)
      await daemon.write((client, request, options) => client.cluster.setFailover({ request, onLeaseLoss }, options));
    const times =
      afterMs === undefined
        ? await daemon.read((client, options) => client.cluster.getFailover({}, options))
        : await daemon.write((client, request, options) => client.cluster.setFailover({ request, afterMs }, options));
    if (!flags.wait) return this.print(flags, failoverAnswer(times));
    const settled = await this.waitingDaemon(flags, waitMs).wait(async (client, options) => {
      const value = await client.cluster.getFailover({}, options);
      const open = value.workers.filter(({ isSettled }) => !isSettled);
      if (open.length === 0) return { done: true, value };
      // A shorter timeout applies only when the former lease has expired.
      const extraMs = Math.max(...open.map(({ leaseMs }) => leaseMs));
      return { done: false, state: `waiting for ${open.map(({ name }) => name).join(", ")}`, extraMs };
    }, "all workers to confirm their leases");
    if (settled.workers.length === 0) this.notify("no worker has a lease, so there was nothing to wait for");
    await this.print(flags, failoverAnswer(settled));
  }
}
