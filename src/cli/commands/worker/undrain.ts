import { Flags } from "@oclif/core";
import { nodeArgument } from "../../flags/arguments.ts";
import { DaemonCommand } from "../../session/command.ts";
import { returnNotes, workerChanged } from "../../views/cluster/worker-view.ts";
import { startWaitMs } from "../../../client/vms/vm-wait.ts";
import { awaitReturned } from "../../../client/workers/worker-drain.ts";

export default class WorkerUndrain extends DaemonCommand {
  static override summary = "Allow new VMs on a worker again.";
  static override description =
    "VMs that have moved away come back only with --return: running VMs live, stopped ones with their disks. No guest is restarted for that. A VM that cannot move live stays where it is, and `worker status` says why.";
  static override examples = [
    "<%= config.bin %> worker undrain n2",
    "<%= config.bin %> worker undrain n2 --return --monitor",
  ];
  static override args = { node: nodeArgument({ required: true, description: "The worker, by name or id." }) };
  static override flags = {
    return: Flags.boolean({ description: "Move the VMs back that have left the worker in its last drain." }),
    monitor: Flags.boolean({ description: "Wait until each VM has returned, or cannot.", dependsOn: ["return"] }),
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(WorkerUndrain);
    const { node } = args;
    const changed = await this.daemon(flags).write((client, request, options) =>
      client.worker.setAdmin({ request, node, admin: "active", returnVms: flags.return }, options),
    );
    const seen = flags.monitor ? await awaitReturned(this.waitingDaemon(flags, startWaitMs()), node) : changed;
    const answer = workerChanged(node, "takes VMs again", seen);
    const isIdle = changed.worker?.drain?.away === 0;
    const notes = isIdle ? [`no VM returns: none is away from ${changed.worker?.name}`] : returnNotes(seen);
    await this.print(flags, flags.return ? { ...answer, notes } : answer);
  }
}
