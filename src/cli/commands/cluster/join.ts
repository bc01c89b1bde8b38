import { Args, Flags } from "@oclif/core";
import { DaemonCommand, readAddress } from "../../session/command.ts";
import { setOwnDataAddress } from "../../../client/cluster/data-addresses.ts";
import { dataAddressFlag } from "../../flags/data-address.ts";
import { keepDisksFlag } from "../../flags/keep-disks.ts";
import { joined } from "../../views/cluster/membership-view.ts";
import { broughtNotes, joinCluster } from "../../../client/cluster/cluster-join.ts";
import { regionWarnings } from "../../../client/cluster/region-warnings.ts";
import { fallBack } from "../../../base/os/expected-errors.ts";

export default class ClusterJoin extends DaemonCommand {
  static override summary = "Join a cluster with this daemon, which must be new or a former member.";
  static override description =
    "The node joins as a learner and becomes a voter when it has caught up. With --learner it stays a learner. SEED is any member of the cluster.";
  static override examples = ["<%= config.bin %> cluster join 127.0.0.1:7100 --token TOKEN --addr 127.0.0.1:7101"];
  static override args = {
    seed: Args.custom<string>({ parse: readAddress })({
      required: true,
      description: "Address of a member of the cluster.",
    }),
  };
  static override flags = {
    learner: Flags.boolean({
      description:
        "Stay a learner, which receives all entries and does not vote, until `cluster replace` or `cluster promote`.",
    }),
    "data-address": dataAddressFlag,
    "keep-disks": keepDisksFlag,
    token: Flags.string({
      description: "The token from `cluster token`.",
      required: true,
      env: "BLIXARD_TOKEN",
      helpValue: "TOKEN",
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(ClusterJoin);
    const { token, learner: standby = false, "keep-disks": keepDisks = false } = flags;
    const answer = await joinCluster(this.daemon(flags), { seedAddress: args.seed, token, standby, keepDisks });
    await setOwnDataAddress(this.daemon(flags), flags["data-address"]);
    const disks = keepDisks ? await broughtNotes(this.daemon(flags), answer.nodeId) : [];
    const status = await this.daemon(flags)
      .once((daemon, options) => daemon.cluster.clusterStatus({}, options))
      .catch(fallBack(null, "UserError")); // the node has joined all the same
    const shown = joined(answer, standby);
    // The new member has no region before it registers as a worker.
    const group = status?.group && {
      ...status.group,
      members: status.group.members.filter(({ id }) => id !== answer.nodeId),
    };
    const warnings = regionWarnings(group).map((text) => `warning: ${text}`);
    await this.print(flags, { ...shown, notes: [...(shown.notes ?? []), ...disks, ...warnings] });
  }
}
