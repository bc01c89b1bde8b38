/** The flags of the settings of a VM (`vm-settings.ts`), and the request that they stand for. */

import { Flags, type Interfaces } from "@oclif/core";

import { UserError } from "../../base/errors.ts";
import { storedRule } from "../../core/state-machine/model/networks/firewall.ts";
import type { Nic, PublishedPort, VmSpec } from "../../core/state-machine/model/records.ts";
import type { NewDisk } from "../../core/state-machine/model/disks/vm-disks.ts";
import type { VmCreateRequest } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import {
  type FieldOf,
  type PlainName,
  type PlainSetting,
  plainSettings,
} from "../../core/state-machine/model/vms/vm-settings.ts";
import { durationFlag } from "./value-flags.ts";
import { cloudInitFlags, cloudInitOf, type TextSource } from "./cloud-init-flags.ts";
import { completes } from "./completes.ts";
import { type ImageReference, parseImage } from "../values/image-reference.ts";
import { lifeFlags, lifeOf, restartFlag } from "./life-flags.ts";
import { parseWholeNumber, parseName } from "../values/name.ts";
import { networkFields, parseNic } from "./network.ts";
import { parseNewDisk } from "./new-disk.ts";
import { pairFlag } from "./pair.ts";
import { placementFlags, placementOf } from "./placement-flags.ts";
import { parsePublishedPort } from "../values/published-port.ts";
import { diskBounds, memoryBounds, parseMebibytes } from "../values/size.ts";
import { listOptions } from "./list-flag.ts";

type PlainFlags = { readonly [Name in PlainName]: Interfaces.OptionFlag<VmSpec[FieldOf<Name>]> };

function plainFlag({ name, type, help: description }: PlainSetting): object {
  switch (type.kind) {
    case "count": {
      const parse = async (text: string): Promise<number> => parseWholeNumber(text, type.what, 0, type.most);
      return Flags.custom<number>({ parse })({ description, helpValue: "N" });
    }
    case "duration":
      return durationFlag({ description });
    case "switch":
      return Flags.boolean({ description });
    case "name": {
      const parse = async (text: string): Promise<string> => text && parseName(text, name);
      return Flags.custom<string>({ parse })({ description, helpValue: "NAME" });
    }
    case "word": {
      const parse = async (text: string): Promise<string> => {
        if (text === "" || type.pattern.test(text)) return text;
        throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(text)} is not ${type.what}, such as ${type.example}`);
      };
      return Flags.custom<string>({ parse })({ description, helpValue: "NAME" });
    }
    case "choice":
      return Flags.string({ description, options: [...type.options] });
    case "text":
      return Flags.string({ description, helpValue: "TEXT" });
    case "rules":
      return Flags.custom<string>({ parse: async (text) => storedRule(text) })({
        ...listOptions(description, "all"),
        helpValue: "tcp:PORTS|udp:PORTS|ping|proto:N[,from=SUBNET]|none|all",
      });
  }
}

export const settingFlags = {
  driver: Flags.option({ options: ["qemu", "runner", "process"] as const })({
    description:
      "Driver of the VM. For runner, --image NAME means runners/NAME in the data directory of the worker, which must contain bin/microvm-run.",
    default: "qemu",
  }),
  cpus: Flags.custom<number>({ parse: async (text) => parseWholeNumber(text, "a number of CPUs", 1, 255) })({
    description: "Virtual CPUs.",
    default: 1,
    helpValue: "N",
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
    ...listOptions("Additional disk (a volume). The guest sees its name as serial number."),
    helpValue: "NAME=SIZE",
  }),
  image: completes(
    "image",
    Flags.custom<ImageReference>({ parse: async (text) => parseImage(text) })({
      description:
        "Image to boot: an imported one, or one of the catalogue, such as debian:13, which is downloaded if the cluster lacks it. [default: the built-in image]",
      helpValue: "NAME[@sha256:DIGEST]",
    }),
  ),
  publish: Flags.custom<PublishedPort>({ parse: async (text) => parsePublishedPort(text) })({
    ...listOptions("Forward a port of the worker to a port of the guest."),
    helpValue: "[udp:][ADDRESS:]PORT:GUEST-PORT",
  }),
  network: completes(
    "network",
    Flags.custom<Nic>({ parse: async (text) => parseNic(text) })({
      ...listOptions(
        "Network interface of the VM: the name of a network; `user`, which can be reached only through published ports; or a bridge of the worker, with fixed addresses if they are given.",
        "user",
      ),
      helpValue:
        "NETWORK[,address=ADDRESS]|user|bridge=NAME[,vlan=N][,mac=MAC][,address=ADDRESS/BITS][,gateway=ADDRESS][,dns=ADDRESS]",
    }),
  ),
  share: pairFlag({
    ...listOptions(
      "Folder of the worker that the guest can mount: `mount -t virtiofs NAME /mnt`. The VM then cannot move live.",
    ),
    helpValue: "NAME=PATH",
    example: "data=/srv/data",
  }),
  device: Flags.string({
    ...listOptions("PCI device of the worker that the guest controls. The VM then cannot move live."),
    helpValue: "ADDRESS",
  }),
  restart: restartFlag({ description: "Restart policy.", default: "never" }),
  ...lifeFlags,
  ...placementFlags,
  ...cloudInitFlags,
  ...(Object.fromEntries(plainSettings.map((setting) => [setting.name, plainFlag(setting)])) as PlainFlags),
};

export type SettingFlags = Omit<Interfaces.InferredFlags<typeof settingFlags>, "json">;

/** Returns the fields of a request to create. Throws `INVALID_ARGUMENT` for flags that contradict each other. */
export function settingsOf(
  flags: SettingFlags & { readonly node?: string | undefined },
  texts?: TextSource,
): Init<VmCreateRequest> {
  const { driver, cpus, memory: memoryMib = 0, disk: diskMib, publish, volume: disks, device: devices } = flags;
  const { image = "default", imageDigest = "" } = flags.image ?? {};
  return {
    driver,
    cpus,
    memoryMib,
    diskMib,
    image,
    imageDigest,
    publish,
    disks,
    devices,
    ...networkFields(flags.network),
    folders: flags.share.map(([name, path]) => ({ name, path })),
    cloudInit: cloudInitOf(flags, texts),
    ...lifeOf(flags),
    ...placementOf(flags),
    ...Object.fromEntries(plainSettings.map(({ name, field }) => [field, flags[name]])),
  };
}
