import { Flags, type Interfaces } from "@oclif/core";
import { nodeFlag, vmArgument, waitFlag, durationFlag } from "../../cli/flags/arguments.ts";
import { cloudInitFlags, cloudInitOf } from "../../cli/flags/cloud-init-flags.ts";
import { completes } from "../../cli/flags/completes.ts";
import { DaemonCommand } from "../../cli/session/command.ts";
import { type ImageReference, parseImage } from "../../cli/flags/image-reference.ts";
import { lifeFlags, lifeOf, restartFlag } from "../../cli/flags/life-flags.ts";
import { parseWholeNumber } from "../../cli/flags/name.ts";
import { placementFlags, placementOf } from "../../cli/flags/placement-flags.ts";
import { networkFields, parseNic } from "../../cli/flags/network.ts";
import { pairFlag } from "../../cli/flags/pair.ts";
import { parsePublishedPort } from "../../cli/flags/published-port.ts";
import { diskBounds, memoryBounds, parseMebibytes } from "../../cli/flags/size.ts";
import { vmChanged } from "../../cli/views/vm-view.ts";
import { startWaitMs, waitForVm } from "../../cli/work/vm-wait.ts";
import { parseNewDisk } from "../../cli/flags/new-disk.ts";
import type { NewDisk } from "../../machine/model/vm-disks.ts";
import type { Nic, PublishedPort } from "../../machine/model/records.ts";
import type { VmCreateRequest } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";

export default class VmCreate extends DaemonCommand {
  static override summary = "Create a VM, place it on a worker and start it.";
  static override description =
    "By default the VM runs on the worker with the most free memory; `vm plan` shows which one. Sizes are in MiB, or have a unit, such as 2GiB.";
  static override examples = [
    "<%= config.bin %> vm create web --wait",
    "<%= config.bin %> vm create db --driver qemu --cpus 2 --memory 512 --node n2 --no-start",
    "<%= config.bin %> vm create www --publish 127.0.0.1:8080:80 --restart on-failure --restart-limit 5",
    "<%= config.bin %> vm create api --publish 8080:80 --health http:80/ready --restart always",
    "<%= config.bin %> vm create web --image debian --memory 512 --ssh-key ~/.ssh/id_ed25519.pub --publish 2222:22 --wait",
    "<%= config.bin %> vm create urgent --priority 10 --preempt",
    "<%= config.bin %> vm create db1 --label app=db --apart app=db --spread zone",
  ];
  static override args = { name: vmArgument };
  static override flags = {
    driver: Flags.option({ options: ["qemu", "runner", "process"] as const })({
      description: "Driver of the VM. For runner, --image is a directory on the worker that contains bin/microvm-run.",
      default: "qemu",
    }),
    cpus: Flags.custom<number>({ parse: async (text) => parseWholeNumber(text, "a number of CPUs", 1, 255) })({
      description: "Virtual CPUs.",
      default: 1,
      helpValue: "N",
    }),
    cpu: Flags.option({ options: ["host"] as const })({
      description:
        "Give the guest all features of the processor of its worker. It then moves live only to workers that have them, too. [default: a model that all workers have]",
    }),
    memory: Flags.custom<number>({ parse: async (text) => parseMebibytes(text, memoryBounds) })({
      description: "Memory in MiB. [default: what the image needs, at least 128]",
      helpValue: "SIZE",
    }),
    disk: Flags.custom<number>({ parse: async (text) => parseMebibytes(text, diskBounds) })({
      description: "Disk in MiB; 0: none.",
      default: 0,
      helpValue: "SIZE",
    }),
    volume: Flags.custom<NewDisk>({ parse: async (text) => parseNewDisk(text) })({
      description: "Further disk. The guest sees its name as serial number. Can be repeated.",
      helpValue: "NAME=SIZE",
      multiple: true,
      multipleNonGreedy: true,
      default: [],
    }),
    image: completes(
      "image",
      Flags.custom<ImageReference>({ parse: async (text) => parseImage(text) })({
        description: "Image to boot, by name or as NAME@sha256:DIGEST. [default: the built-in image]",
        helpValue: "NAME[@sha256:DIGEST]",
      }),
    ),
    node: nodeFlag({ description: "Worker to place it on, by name or id." }),
    publish: Flags.custom<PublishedPort>({ parse: async (text) => parsePublishedPort(text) })({
      description: "Forward a port of the worker to a port of the guest. Can be repeated.",
      helpValue: "[udp:][ADDRESS:]PORT:GUEST-PORT",
      multiple: true,
      multipleNonGreedy: true,
      default: [],
    }),
    network: Flags.custom<Nic>({ parse: async (text) => parseNic(text) })({
      description:
        "Network interface of the VM: `user`, which can be reached only through published ports, or a bridge of the worker, with fixed addresses if they are given. Can be repeated. [default: user]",
      helpValue: "user|bridge=NAME[,vlan=N][,mac=MAC][,address=ADDRESS/BITS][,gateway=ADDRESS][,dns=ADDRESS]",
      multiple: true,
      multipleNonGreedy: true,
      default: [],
    }),
    share: pairFlag({
      description:
        "Folder of the worker that the guest can mount: `mount -t virtiofs NAME /mnt`. The VM then cannot move live. Can be repeated.",
      helpValue: "NAME=PATH",
      example: "data=/srv/data",
    }),
    device: Flags.string({
      description: "PCI device of the worker that the guest controls. The VM then cannot move live. Can be repeated.",
      helpValue: "ADDRESS",
      multiple: true,
      multipleNonGreedy: true,
      default: [],
    }),
    restart: restartFlag({ description: "Restart policy.", default: "never" }),
    ...lifeFlags,
    "boot-deadline": durationFlag({ description: "Time limit for the boot of the guest. [default: 90s]" }),
    ...placementFlags,
    priority: Flags.custom<number>({ parse: async (text) => parseWholeNumber(text, "a priority", 0, 1_000) })({
      description: "Priority of the VM. Higher numbers are more important.",
      default: 0,
      helpValue: "N",
    }),
    preempt: Flags.boolean({
      description: "If there is no room, stop VMs of lower priority. They start on another worker or wait.",
    }),
    "start-within": durationFlag({
      description:
        "If the worker has not confirmed the start after this time, the VM is started on another worker. [default: 5m]",
    }),
    ...cloudInitFlags,
    start: Flags.boolean({ description: "Start the VM now.", default: true, allowNo: true }),
    wait: waitFlag,
  };

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(VmCreate);
    const daemon = this.daemon(flags);
    const spec = specOf(args.name, flags);
    const created = await daemon.write((asked, request, options) => asked.vm.create({ ...spec, request }, options));
    const waits = flags.wait && flags.start;
    await this.print(
      flags,
      vmChanged(
        args.name,
        "created",
        waits
          ? await waitForVm(
              this.waitingDaemon(flags, startWaitMs(flags["boot-deadline"])),
              args.name,
              "running",
              created,
            )
          : created,
      ),
    );
  }
}

export type VmFlags = Omit<Interfaces.InferredFlags<typeof VmCreate.flags>, "wait">;

/** Builds the request from the flags. */
export function specOf(name: string, flags: VmFlags): Init<VmCreateRequest> {
  const {
    driver,
    cpus,
    memory: memoryMib = 0,
    disk: diskMib,
    image = { image: "default", imageDigest: "" },
    node = "",
    start,
    publish,
    volume: disks,
    network,
    share,
    device: devices,
    "boot-deadline": bootDeadlineMs = 0,
  } = flags;
  return {
    name,
    driver,
    cpus,
    memoryMib,
    diskMib,
    ...image,
    node,
    start,
    publish,
    disks,
    ...networkFields(network),
    folders: share.map(([folder, path]) => ({ name: folder, path })),
    devices,
    cpu: flags.cpu ?? "",
    bootDeadlineMs,
    cloudInit: cloudInitOf(flags),
    ...lifeOf(flags),
    ...placementOf(flags),
    ...importanceOf(flags),
  };
}

function importanceOf({
  priority,
  preempt,
  "start-within": startWithinMs = 0,
}: VmFlags): Pick<VmCreateRequest, "priority" | "preempt" | "startWithinMs"> {
  return { priority, preempt, startWithinMs };
}
