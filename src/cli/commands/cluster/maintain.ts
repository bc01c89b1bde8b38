import { Flags } from "@oclif/core";
import { exitStatus, UserError } from "../../../base/errors.ts";
import { patchCommand } from "../../../client/settings/patch-command.ts";
import { nodeFlag } from "../../flags/arguments.ts";
import { durationFlag } from "../../../client/settings/value-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { confirmAtTerminal, yesFlag } from "../../terminal/confirm.ts";
import { planAnswer, renderPlan, statusAnswer } from "../../views/cluster/maintenance-view.ts";
import { followRound, roundGoesOn } from "../../work/workers/round-following.ts";
import { planMs } from "../../../client/workers/worker-drain.ts";
import { killsSince } from "../../../client/vms/stop-time.ts";

const weekMs = 7 * 86_400_000;
const ofRound = ["run", "reboot", "only", "if-not-live", "step-timeout", "dry-run", "detach"];

export default class ClusterMaintain extends DaemonCommand {
  static override summary = "Run a command on each machine and reboot it, one at a time, while the VMs run on.";
  static override description =
    "For each member in turn, the leader last: waits until the cluster keeps its quorum without it, moves its VMs away live, runs the command, reboots it, waits until it is back and all replicas are in sync, and moves its VMs back. The cluster does this by itself, so the round continues if this command ends. A command that fails, or a machine that does not return, ends the round. The settings of each node must allow --run (`maintenance-run`) and name the command for --reboot (`reboot-command`).";
  static override examples = [
    `<%= config.bin %> cluster maintain --run '${patchCommand}' --reboot --dry-run`,
    `<%= config.bin %> cluster maintain --run '${patchCommand}' --reboot`,
    "<%= config.bin %> cluster maintain --reboot --only n2,n3 --if-not-live restart",
    "<%= config.bin %> cluster maintain --status",
  ];
  static override flags = {
    run: Flags.string({
      description: "Shell command that runs at most once on each machine, as the user of its daemon, usually root.",
      helpValue: "COMMAND",
    }),
    reboot: Flags.boolean({ description: "Reboot each machine, after the command of --run." }),
    only: nodeFlag({ description: "Take only these members, separated by commas.", multiple: true, delimiter: "," }),
    "if-not-live": Flags.option({ options: ["restart", "shutdown", "stop"] as const })({
      description:
        "What happens to a VM or service that cannot move live: it restarts on another worker, shuts down with its machine, or stops the round. [default: stop]",
    }),
    "step-timeout": durationFlag({
      description: "End the round if a step makes no progress for this long. [default: 30m]",
    }),
    "dry-run": Flags.boolean({
      description: "Show the plan, and change nothing. The exit status is 6 if it would be refused.",
    }),
    detach: Flags.boolean({ description: "Return when the round has begun.", exclusive: ["dry-run"] }),
    status: Flags.boolean({ description: "Show the present round, or the last one.", exclusive: [...ofRound, "stop"] }),
    stop: Flags.boolean({
      description: "End the round. A command that has begun runs to its end.",
      exclusive: ofRound,
    }),
    yes: yesFlag,
  };

  override async run(): Promise<number> {
    const { flags } = await this.parse(ClusterMaintain);
    const daemon = this.daemon(flags);
    if (flags.status || flags.stop) {
      const status = flags.stop
        ? await daemon.write((client, request, options) => client.cluster.stopMaintenance({ request }, options))
        : await daemon.read((client, options) => client.cluster.getMaintenance({ withWait: true }, options));
      await this.print(flags, statusAnswer(status));
      return exitStatus.ok;
    }
    const { run, reboot, only = [], "if-not-live": ifNotLive = "stop", "step-timeout": stepMs } = flags;
    if (run?.trim() === "")
      throw new UserError("INVALID_ARGUMENT", "the command of --run is empty", {
        next: "Give one, or leave --run out.",
      });
    if (stepMs !== undefined && (stepMs < 1_000 || stepMs > weekMs))
      throw new UserError("INVALID_ARGUMENT", "--step-timeout is out of range", { next: "Give 1s to 7d." });
    const round = { run: run ?? "", reboot, only: [only].flat(), ifNotLive, stepTimeoutMs: Math.round(stepMs ?? 0) };
    const plan = await daemon.read((client, options) => client.cluster.planMaintenance(round, options), planMs);
    if (flags["dry-run"]) {
      await this.print(flags, planAnswer(plan));
      return plan.problems.length === 0 ? exitStatus.ok : exitStatus.conflict;
    }
    for (const line of renderPlan({ ...plan, problems: [] }, (_, text) => text).split("\n")) this.notify(line);
    if (plan.problems.length === 0) await confirmAtTerminal(flags, "maintain", "The round begins with this plan.");
    const begun = await daemon.write(
      (client, request, options) => client.cluster.startMaintenance({ ...round, request }, options),
      { defaultMs: planMs },
    );
    // The reboot of this machine may end the connection of the operator before the command can say anything.
    if (!flags.detach) this.notify(`If this command ends, or loses its machine in a reboot, ${roundGoesOn}`);
    const status = flags.detach ? begun : await followRound(this.waitingDaemon(flags, weekMs), begun.round);
    const answer = statusAnswer(status);
    const kills = flags.detach ? [] : await killsSince(this.daemon(flags), begun.round);
    await this.print(flags, { ...answer, notes: [...(answer.notes ?? []), ...kills] });
    return exitStatus.ok;
  }
}
