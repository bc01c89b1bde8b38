import { Flags } from "@oclif/core";
import { nodeArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { assertedBy, monitorDrain, planMs } from "../../../client/workers/worker-drain.ts";
import { confirmOff } from "../../work/workers/off-confirmation.ts";
import { parseAssertion } from "../../../client/settings/assertion.ts";
import { drainPlan } from "../../views/vms/move-plan-view.ts";
import { workerChanged } from "../../views/cluster/worker-view.ts";

export default class WorkerDrain extends DaemonCommand {
  static override summary = "Move all VMs of a worker to other workers, and allow no new ones.";
  static override description =
    "Moves each running VM live if it can. Other VMs and services restart on another worker, and do not run while their disks are copied; --dry-run names them, with the reason. The worker is drained when none is left. A VM that fits on no other worker, or is paused, stays. Running tasks are not moved: the drain waits until they end. Snapshots follow their VMs; the command names those that stay. With --dead, VMs that have no disk and are not pinned to the worker start elsewhere at once, without waiting for the machine: only your statement then guarantees that no VM runs twice.";
  static override examples = [
    "<%= config.bin %> worker drain n2 --dry-run",
    "<%= config.bin %> worker drain n2 --monitor",
    '<%= config.bin %> worker drain n2 --dead --assert "powered off, checked by hand" --yes',
  ];
  static override args = { node: nodeArgument({ required: true, description: "The worker, by name or id." }) };
  static override flags = {
    monitor: Flags.boolean({ description: "Print each VM that moves, and return when the worker is drained." }),
    "dry-run": Flags.boolean({
      description: "Show which VMs would move live, which would restart or stay, and why. Change nothing.",
      exclusive: ["monitor", "dead"],
    }),
    restart: Flags.boolean({ description: "Move no VM live: stop each one, and start it on another worker." }),
    dead: Flags.boolean({
      description:
        "State that the machine is off. Its VMs start on other workers at once, without waiting for its lease. A VM whose disk has no replica in sync, and is not in Ceph, waits until the machine is back. Refused while the worker answers.",
      dependsOn: ["assert"],
    }),
    assert: Flags.custom<string>({ parse: async (text) => parseAssertion(text) })({
      description: "How you know that the machine is off. The text is stored with your name and shown by `events`.",
      helpValue: "TEXT",
      dependsOn: ["dead"],
    }),
    yes: Flags.boolean({
      char: "y",
      description: "Do not ask for confirmation, which only --dead does. VMs that are pinned to the worker then stay.",
    }),
    confirm: Flags.string({
      description:
        "The name of the worker, instead of typing it. VMs that are pinned to the worker may then leave, too.",
      helpValue: "NODE",
      dependsOn: ["dead"],
    }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(WorkerDrain);
    const daemon = this.daemon(flags);
    const { node } = args;
    const live = !flags.restart && !flags.dead;
    if (flags["dry-run"]) {
      const plan = await daemon.read((client, options) => client.worker.planDrain({ node, live }, options), planMs);
      return this.print(flags, drainPlan(node, plan));
    }
    const { releasesBound, notes } = flags.dead ? await confirmOff(daemon, args.node, flags) : { notes: [] };
    const asserted = flags.assert === undefined ? "" : assertedBy(flags.assert);
    const changed = await daemon.write((client, request, options) =>
      client.worker.setAdmin({ request, node, admin: "draining", asserted, releasesBound, live }, options),
    );
    const { seen, warnings } = flags.monitor
      ? await monitorDrain(daemon, node, changed)
      : { seen: changed, warnings: [] };
    const answer = workerChanged(args.node, flags.monitor ? "is drained" : "is being drained", seen);
    await this.print(flags, {
      ...answer,
      notes: [...notes, ...warnings, ...(answer.notes ?? [])],
    });
  }
}
