/**
 * Reads a VM in the Open Virtualization Format, as VMware, VirtualBox and others export it. Its devices are items with
 * a number for their kind. What is not carried over is listed.
 */

import { UserError } from "../base/errors.ts";
import { bootFirst, type ForeignDisk, type ForeignNic, type ForeignVm, Omissions, reasons } from "./foreign-vm.ts";
import type { XmlElement } from "./xml-file.ts";

/** Kinds of items (CIM_ResourceAllocationSettingData). */
const kinds = { cpu: "3", memory: "4", network: "10", disk: "17" } as const;
/** Controllers, drives without a medium, screens and ports, which every VM has here in another form. */
const replaced = new Set(["1", "5", "6", "14", "15", "16", "20", "21", "22", "24"]);

/** Returns the VM. `path` names the file in errors. */
export function ovfVm(root: XmlElement, path: string): ForeignVm {
  const systems = [
    ...root.all("VirtualSystem"),
    ...(root.child("VirtualSystemCollection")?.all("VirtualSystem") ?? []),
  ];
  const [system] = systems;
  if (system === undefined || systems.length > 1)
    throw new UserError("INVALID_ARGUMENT", `${path} describes ${systems.length} VMs, and \`vm import\` takes one`);
  return new Envelope(root, system, path).vm();
}

class Envelope {
  readonly #root: XmlElement;
  readonly #system: XmlElement;
  readonly #hardware: XmlElement | undefined;
  readonly #path: string;
  readonly #omissions = new Omissions();

  constructor(root: XmlElement, system: XmlElement, path: string) {
    this.#root = root;
    this.#system = system;
    this.#hardware = system.child("VirtualHardwareSection");
    this.#path = path;
  }

  vm(): ForeignVm {
    const items = (this.#hardware?.children ?? []).filter(({ name }) => name.endsWith("Item"));
    const of = (kind: string): readonly XmlElement[] => items.filter((item) => textOf(item, "ResourceType") === kind);
    const known = new Set<string>([...Object.values(kinds), ...replaced]);
    for (const item of items) {
      const kind = textOf(item, "ResourceType");
      if (!known.has(kind)) this.#omit(item, reasons.noCounterpart);
      else if ((kind === "15" || kind === "16") && textOf(item, "HostResource") !== "")
        this.#omit(item, reasons.medium);
    }
    const [memory] = of(kinds.memory);
    const memoryMib = Math.ceil(
      Number(memory && textOf(memory, "VirtualQuantity")) * unitMib(memory && textOf(memory, "AllocationUnits")),
    );
    if (!(memoryMib > 0))
      throw new UserError("INVALID_ARGUMENT", `${this.#path} does not say how much memory the VM has`);
    const [cpus] = of(kinds.cpu);
    return {
      name: textOf(this.#system, "Name") || this.#system.attribute("id"),
      description: this.#system.child("AnnotationSection")?.child("Annotation")?.text ?? "",
      cpus: Math.max(1, Number((cpus && textOf(cpus, "VirtualQuantity")) || 1)),
      memoryMib,
      firmware: this.#firmware(),
      disks: bootFirst(
        of(kinds.disk).map((item) => this.#disk(item)),
        () => true,
      ),
      nics: of(kinds.network).map(nicOf),
      labels: [],
      restartsOnFailure: false,
      omitted: this.#omissions.all,
    };
  }

  #omit(item: XmlElement, reason: string): void {
    this.#omissions.add(item.line, textOf(item, "ElementName") || textOf(item, "Description") || item.tag, reason);
  }

  /** VMware writes it as a setting of its own, VirtualBox in the description of its machine. */
  #firmware(): "bios" | "uefi" {
    const isSet = this.#hardware
      ?.all("Config")
      .some((config) => config.attribute("key") === "firmware" && config.attribute("value") === "efi");
    const machine = this.#system.child("Machine")?.child("Hardware")?.child("Firmware")?.attribute("type") ?? "";
    return isSet === true || machine.startsWith("EFI") ? "uefi" : "bios";
  }

  /** An item names a disk, which names a file. */
  #disk(item: XmlElement): ForeignDisk {
    const id = textOf(item, "HostResource").split("/").at(-1) ?? "";
    const disk = this.#root
      .child("DiskSection")
      ?.all("Disk")
      .find((one) => one.attribute("diskId") === id);
    const file = this.#root
      .child("References")
      ?.all("File")
      .find((one) => one.attribute("id") === disk?.attribute("fileRef"));
    return { device: id, source: file?.attribute("href") ?? "", isRaw: false };
  }
}

function textOf(element: XmlElement, child: string): string {
  return element.child(child)?.text ?? "";
}

function nicOf(item: XmlElement): ForeignNic {
  const mac = textOf(item, "Address").toLowerCase();
  const isMac = /^([0-9a-f]{2}:){5}[0-9a-f]{2}$/.test(mac);
  return { network: textOf(item, "Connection") || "user", isBridge: false, ...(isMac ? { mac } : {}) };
}

/** Reads a unit such as `byte * 2^20` or `MegaBytes`. */
function unitMib(unit = ""): number {
  const [, power] = /2\s*\^\s*(\d+)/.exec(unit) ?? [];
  if (power !== undefined) return 2 ** (Number(power) - 20);
  return /^giga/i.test(unit) ? 1_024 : /^kilo/i.test(unit) ? 1 / 1_024 : 1;
}
