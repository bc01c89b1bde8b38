/**
 * Reads a VM in the Open Virtualization Format, as VMware, VirtualBox and others export it. Its devices are items with
 * a number for their kind. Unsupported settings are listed.
 */

import { UserError } from "../../base/errors.ts";
import { diskBuses, nicModels, type PcSettings } from "../../core/state-machine/model/vms/pc-settings.ts";
import {
  type Attachment,
  bootFirst,
  commonModel,
  type ForeignDisk,
  type ForeignNic,
  type ForeignVm,
  Omissions,
  pcOf,
  reasons,
  requireFewDevices,
} from "./foreign-vm.ts";
import type { XmlElement } from "./xml-file.ts";
import { listLeftovers } from "./xml-leftovers.ts";

/** Kinds of items (CIM_ResourceAllocationSettingData). */
const kinds = { cpu: "3", memory: "4", network: "10", disk: "17" } as const;
/** Controllers, drives without a medium, screens and ports, which every VM has here in another form. */
const replaced = new Set(["1", "5", "6", "14", "15", "16", "20", "21", "22", "24"]);

/** Explanations, and what connects the elements. */
const notSettings: ReadonlySet<string> = new Set([
  "Info",
  "Caption",
  "Description",
  "ElementName",
  "Label",
  "Strings",
  "NetworkSection",
  "System",
  "InstanceID",
  "Parent",
  "AddressOnParent",
  "AllocationUnits",
  "required",
  "version",
  "id",
  "lang",
  "buildId",
]);

const namespaceOfDraft = "http://www.vmware.com/schema/ovf/1/envelope";

/** Returns the VM. `path` names the file in errors. */
export function ovfVm(root: XmlElement, path: string): ForeignVm {
  const systems = [
    ...root.all("VirtualSystem"),
    ...(root.child("VirtualSystemCollection")?.all("VirtualSystem") ?? []),
  ];
  const [system] = systems;
  if (system === undefined && (root.namespace === namespaceOfDraft || root.attribute("version") === "0.9"))
    throw new UserError(
      "INVALID_ARGUMENT",
      `${path} has version 0.9 of OVF, and \`vm import\` reads versions 1 and 2`,
      {
        next: "Export the VM as OVF 1.0 or 2.0, or import its disk with `blixard image import`.",
      },
    );
  if (system === undefined || systems.length > 1)
    throw new UserError("INVALID_ARGUMENT", `${path} describes ${systems.length} VMs, and \`vm import\` takes one`);
  return new Envelope(root, system, path).vm();
}

class Envelope {
  readonly #root: XmlElement;
  readonly #system: XmlElement;
  readonly #hardware: XmlElement | undefined;
  readonly #path: string;
  /** The profiles of an appliance that has several sizes, and the one that counts. */
  readonly #profiles: readonly XmlElement[];
  readonly #profile: XmlElement | undefined;
  readonly #omissions = new Omissions();

  constructor(root: XmlElement, system: XmlElement, path: string) {
    this.#root = root;
    this.#system = system;
    this.#hardware = system.child("VirtualHardwareSection");
    this.#path = path;
    this.#profiles = root.child("DeploymentOptionSection")?.all("Configuration") ?? [];
    this.#profile = this.#profiles.find((one) => ["true", "1"].includes(one.attribute("default"))) ?? this.#profiles[0];
  }

  vm(): ForeignVm {
    const count = (kind: string): number =>
      this.#hardware?.children.filter((one) => textOf([one], "ResourceType") === kind).length ?? 0;
    const profiles = Math.max(1, this.#profiles.length);
    requireFewDevices(this.#path, {
      disks: Math.ceil(count(kinds.disk) / profiles),
      "network interfaces": Math.ceil(count(kinds.network) / profiles),
    });
    const items = this.#items();
    const of = (kind: string): readonly Item[] => items.filter((item) => textOf(item, "ResourceType") === kind);
    for (const other of this.#profiles.filter((one) => one !== this.#profile)) {
      const why = `the VM has the default profile, ${this.#profile?.attribute("id")}`;
      this.#omissions.add(other.line, `profile ${other.attribute("id")}`, why);
      other.markListed();
    }
    const known = new Set<string>([...Object.values(kinds), ...replaced]);
    for (const item of items) {
      const kind = textOf(item, "ResourceType");
      if (isTpm(item)) this.#omit(item, reasons.oldTpm);
      else if (!known.has(kind)) this.#omit(item, reasons.noCounterpart);
      else if ((kind === "15" || kind === "16") && textOf(item, "HostResource") !== "")
        this.#omit(item, reasons.medium);
      else if (replaced.has(kind)) this.#omitAsMinor(item);
    }
    const [memory] = of(kinds.memory);
    const unit = memory && (textOf(memory, "VirtualQuantityUnits") || textOf(memory, "AllocationUnits"));
    const memoryMib = Math.ceil((Number(memory && textOf(memory, "VirtualQuantity")) * (unitBytes(unit) ?? mib)) / mib);
    if (!(memoryMib > 0))
      throw new UserError("INVALID_ARGUMENT", `${this.#path} does not say how much memory the VM has`);
    const [cpus] = of(kinds.cpu);
    const adapters = this.#virtualBox?.child("Network")?.all("Adapter") ?? [];
    const enabled = adapters.filter((adapter) => adapter.attribute("enabled") === "true");
    const vm = {
      name: this.#system.child("Name")?.text || this.#system.attribute("id"),
      description: this.#system.child("AnnotationSection")?.child("Annotation")?.text ?? "",
      cpus: Math.max(1, Number((cpus && textOf(cpus, "VirtualQuantity")) || 1)),
      memoryMib,
      firmware: this.#firmware(),
      pc: this.#machine(items),
      nvram: {},
      disks: bootFirst(
        of(kinds.disk).map((item) => this.#disk(item)),
        ({ isEmpty }) => isEmpty !== true,
      ),
      nics: of(kinds.network).map((item, at) => nicOf(item, enabled[at])),
      labels: [],
      restartsOnFailure: false,
    };
    const isMajor = ({ name }: XmlElement): boolean => name === "Envelope" || name === "VirtualSystem";
    listLeftovers(this.#root, this.#omissions, { notSettings, isMajor });
    return { ...vm, omitted: this.#omissions.all };
  }

  /** VirtualBox adds the whole description of its machine. */
  get #virtualBox(): XmlElement | undefined {
    return this.#system.child("Machine")?.child("Hardware");
  }

  /** Leaves out the items of other profiles, and those that only give the ends of a range. */
  #items(): readonly Item[] {
    const items: [XmlElement, ...XmlElement[]][] = [];
    for (const element of this.#hardware?.children ?? []) {
      if (!element.name.endsWith("Item")) continue;
      if (!this.#isInProfile(element) || ["min", "max"].includes(element.attribute("bound"))) {
        element.markListed();
        continue;
      }
      const same = items.find((item) => refines(element, item));
      if (same === undefined) items.push([element]);
      else same.push(element);
    }
    return items;
  }

  #isInProfile(element: XmlElement): boolean {
    const names = element.attribute("configuration");
    if (names === "" || this.#profile === undefined) return true;
    return names.split(/\s+/).includes(this.#profile.attribute("id"));
  }

  #omit(item: Item, reason: string): void {
    const [{ line, tag }] = item;
    this.#omissions.add(line, textOf(item, "ElementName") || textOf(item, "Description") || tag, reason);
    for (const element of item) element.markListed();
  }

  #omitAsMinor(item: Item): void {
    this.#omissions.addMinor(
      textOf(item, "ElementName") || textOf(item, "Caption") || textOf(item, "Description") || "Item",
    );
    for (const element of item) element.markListed();
  }

  #machine(items: readonly Item[]): PcSettings {
    const of = (kind: string): readonly Item[] => items.filter((item) => textOf(item, "ResourceType") === kind);
    const attached = (item: Item, model: string): Attachment => ({ model, omit: (why) => this.#omit(item, why) });
    const buses = of(kinds.disk).map((disk) => {
      const parent = textOf(disk, "Parent");
      const controller = items.find((item) => parent !== "" && textOf(item, "InstanceID") === parent);
      return attached(disk, controller === undefined ? "virtio" : busOf(controller));
    });
    const models = of(kinds.network).map((nic) => attached(nic, subtypeOf(nic).replace(/^(virtio.*)?$/, "virtio")));
    const isSecure = this.#hardware
      ?.all("Config")
      .some((one) => /secureBoot\.?enabled$/i.test(one.attribute("key")) && one.attribute("value") === "true");
    const tpm = this.#virtualBox?.child("TrustedPlatformModule");
    const hasTpm = tpm !== undefined && tpm.attribute("type") !== "None";
    if (hasTpm) this.#omissions.add(tpm.line, tpm.tag, reasons.oldTpm);
    return pcOf({
      firmware: this.#firmware() === "uefi" && (isSecure === true ? "secure" : "uefi"),
      tpm: items.some(isTpm) || hasTpm,
      clock: this.#virtualBox?.child("RTC")?.attribute("localOrUTC") === "local" && "local",
      diskBus: commonModel(buses, diskBuses, "sata"),
      nicModel: commonModel(models, nicModels, "e1000"),
    });
  }

  /** VMware writes it as a setting of its own, VirtualBox in the description of its machine. */
  #firmware(): "bios" | "uefi" {
    const isSet = this.#hardware
      ?.all("Config")
      .some((config) => config.attribute("key") === "firmware" && config.attribute("value") === "efi");
    const machine = this.#virtualBox?.child("Firmware")?.attribute("type") ?? "";
    return isSet === true || machine.startsWith("EFI") ? "uefi" : "bios";
  }

  /** An item names a disk, which names a file; or it names the file itself. */
  #disk(item: Item): ForeignDisk {
    const [device = "", section] = textOf(item, "HostResource").split("/").reverse();
    const disks = section === "file" ? [] : (this.#root.child("DiskSection")?.all("Disk") ?? []);
    const disk = disks.find((one) => one.attribute("diskId") === device);
    const fileId = disk?.attribute("fileRef") ?? device;
    const bytes = disk === undefined ? 0 : this.#capacityOf(disk);
    if (disk?.attribute("parentRef"))
      throw new UserError(
        "INVALID_ARGUMENT",
        `${this.#path}, line ${disk.line}: disk ${device} builds on another disk`,
        {
          next: "Export the VM without snapshots and linked clones.",
        },
      );
    if (fileId === "" && bytes > 0) return { device, source: "", isRaw: false, bytes, isEmpty: true };
    const files = this.#root.child("References")?.all("File") ?? [];
    const file = files.find((one) => one.attribute("id") === fileId);
    const fileBytes = Number(file?.attribute("size"));
    const [format] = /vmdk|qcow/.exec(disk?.attribute("format") ?? "") ?? [];
    return {
      device,
      source: file?.attribute("href") ?? "",
      isRaw: false,
      ...(format !== undefined && { format }),
      ...(bytes > 0 && { bytes }),
      ...(fileBytes > 0 && { fileBytes }),
      ...(Number(file?.attribute("chunkSize")) > 0 && { isInChunks: true }),
    };
  }

  /** The capacity is a number, or `${KEY}` of a property. Returns 0 if it is not known. */
  #capacityOf(disk: XmlElement): number {
    const capacity = disk.attribute("capacity");
    const property = this.#system
      .all("ProductSection")
      .flatMap((section) => section.all("Property"))
      .find((one) => capacity === `\${${one.attribute("key")}}`);
    const value = property?.all("Value").findLast((one) => this.#isInProfile(one)) ?? property;
    const unit = unitBytes(disk.attribute("capacityAllocationUnits") || "byte") ?? 0;
    const bytes = Number(value?.attribute("value") ?? capacity) * unit;
    return Number.isSafeInteger(bytes) ? bytes : 0;
  }
}

/** The elements that describe one device. The values of later ones replace those of earlier ones. */
type Item = readonly [XmlElement, ...XmlElement[]];

/** Whether `element` is the part of a device that differs between profiles. */
function refines(element: XmlElement, item: Item): boolean {
  const isSame = ["InstanceID", "ResourceType"].every((child) => textOf([element], child) === textOf(item, child));
  const hasProfile = [element, ...item].some((one) => one.attribute("configuration") !== "");
  return isSame && hasProfile && textOf(item, "InstanceID") !== "";
}

function textOf(item: Item, child: string): string {
  return item.findLast((element) => element.child(child) !== undefined)?.child(child)?.text ?? "";
}

const subtypeOf = (item: Item): string => textOf(item, "ResourceSubType").toLowerCase();
const isTpm = (item: Item): boolean => subtypeOf(item) === "vmware.vtpm";

/** Returns "" for a controller that no VM here can have. */
function busOf(controller: Item): string {
  const subtype = subtypeOf(controller);
  return /virtio/.test(subtype) ? "scsi" : /ahci|sata/.test(subtype) ? "sata" : "";
}

/** `adapter` is the same interface as VirtualBox describes it, with an address that has no colons. */
function nicOf(item: Item, adapter: XmlElement | undefined): ForeignNic {
  const digits = (textOf(item, "Address") || adapter?.attribute("MACAddress") || "").replaceAll(/[:-]/g, "");
  const mac = /^[0-9a-f]{12}$/i.test(digits) ? digits.toLowerCase().replaceAll(/..(?!$)/g, "$&:") : undefined;
  return { network: textOf(item, "Connection") || "user", isBridge: false, ...(mac === undefined ? {} : { mac }) };
}

const mib = 2 ** 20;

/** Reads a unit such as `byte * 2^20` or `MegaBytes`. Returns undefined for any other text. */
function unitBytes(unit = ""): number | undefined {
  const [name = "", ...factors] = unit.toLowerCase().replaceAll(/\s/g, "").split("*");
  const prefix = [/^bytes?$/, /^k(?:ilo|i?b$)/, /^m(?:ega|i?b$)/, /^g(?:iga|i?b$)/].findIndex((it) => it.test(name));
  const bytes = factors.reduce((product, factor) => {
    const [base, power = 1] = factor.split("^").map(Number);
    return product * (base ?? Number.NaN) ** power;
  }, 1024 ** prefix);
  return prefix >= 0 && bytes >= 1 ? bytes : undefined;
}
