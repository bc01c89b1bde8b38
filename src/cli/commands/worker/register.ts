import { Flags } from "@oclif/core";
import { nodeFlag } from "../../flags/arguments.ts";
import { labelFlag } from "../../../client/settings/value-flags.ts";
import { DaemonCommand } from "../../session/command.ts";
import { defaultWaitMs } from "../../../client/session/daemon-session.ts";
import { parseWholeNumber } from "../../../client/values/name.ts";
import { diskBounds, memoryBounds, parseMebibytes } from "../../../client/values/size.ts";
import { workerRegistered } from "../../views/cluster/worker-view.ts";

export default class WorkerRegister extends DaemonCommand {
  static override summary = "Register a node as a worker, which can run VMs.";
  static override description =
    "By default the worker offers four virtual CPUs for each processor, three quarters of the memory, and the free disk space. Run the command again to change sizes or labels; those that are not given stay as they are.";
  static override examples = [
    "<%= config.bin %> worker register",
    "<%= config.bin %> worker register --node n2 --cpus 4 --memory 8GiB --label zone=a",
  ];
  static override flags = {
    node: nodeFlag({ description: "The node, by name or id. [default: the node of --addr]" }),
    cpus: Flags.custom<number>({ parse: async (text) => parseWholeNumber(text, "a number of CPUs", 1, 4096) })({
      description: "Virtual CPUs for VMs. They may be more than the processors.",
      helpValue: "N",
    }),
    memory: Flags.custom<number>({ parse: async (text) => parseMebibytes(text, memoryBounds) })({
      description: "Memory for VMs, in MiB.",
      helpValue: "SIZE",
    }),
    disk: Flags.custom<number>({ parse: async (text) => parseMebibytes(text, diskBounds) })({
      description: "Disk for VMs, in MiB.",
      helpValue: "SIZE",
    }),
    reset: Flags.boolean({ description: "Detect the sizes that are not given again." }),
    label: labelFlag({
      description: "Label of the worker, for the placement of VMs. Can be repeated. [default: unchanged]",
    }),
    "no-labels": Flags.boolean({ description: "Remove all labels.", exclusive: ["label"] }),
  };

  override async run(): Promise<void> {
    const { flags } = await this.parse(WorkerRegister);
    const { node, reset, cpus, memory: memoryMib, disk: diskMib, label: labels, "no-labels": clearLabels } = flags;
    const registered = await this.daemon(flags).write(
      (daemon, request, options) =>
        daemon.worker.register({ request, node, cpus, memoryMib, diskMib, reset, labels, clearLabels }, options),
      // The daemon examines its QEMU first, which may take half a minute on a busy machine.
      { defaultMs: defaultWaitMs },
    );
    await this.print(flags, workerRegistered(registered));
  }
}
