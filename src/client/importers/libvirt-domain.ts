/**
 * Reads a VM of libvirt, as `virsh dumpxml` writes it. Each element is carried over, or replaced by what every VM has
 * here, or listed as omitted. Unknown elements are listed, too.
 */

import { UserError } from "../../base/errors.ts";
import { diskBuses, nicModels } from "../../core/state-machine/model/vms/pc-settings.ts";
import {
  type Attachment,
  bootFirst,
  commonModel,
  type ForeignDisk,
  type ForeignNic,
  type ForeignVm,
  machineTypeIn,
  Omissions,
  pcOf,
  reasons,
  requireFewDevices,
} from "./foreign-vm.ts";
import type { XmlElement } from "./xml-file.ts";
import { listLeftovers } from "./xml-leftovers.ts";

/** Elements that blixard provides in another form, or does not need. What is not read of them is listed in one row. */
const replaced: Readonly<Record<string, readonly string[]>> = {
  domain: ["devices", "name", "title", "description", "vcpu", "memory", "pm", "resource", "seclabel"],
  os: ["boot", "bootmenu", "bios", "type", "firmware", "nvram"],
  features: ["acpi", "apic", "pae", "smm", "vmport", "hyperv"],
  devices: ["emulator", "controller", "video", "console", "serial", "rng", "memballoon", "disk", "interface", "tpm"],
  disk: ["driver", "source", "target", "boot", "serial", "address", "alias", "backingStore", "mirror"],
  interface: ["mac", "source", "target", "model", "vlan", "address", "alias", "boot", "rom", "driver"],
};

/** libvirt writes these itself, for a VM that runs. */
const notSettings: ReadonlySet<string> = new Set(["alias", "index", "id"]);

const why: Readonly<Record<string, string>> = {
  uuid: "the VM gets a new one",
  genid: "the VM gets a new one",
  kernel: "the VM starts with the boot loader of its disk",
  initrd: "the VM starts with the boot loader of its disk",
  cmdline: "the VM starts with the boot loader of its disk",
  hostdev: reasons.passthrough,
  redirdev: reasons.passthrough,
  filesystem: reasons.folders,
  iotune: reasons.limit,
  bandwidth: reasons.limit,
  shareable: "a disk belongs to one VM",
  readonly: "the VM can write to its disks",
  transient: "what the VM writes is kept",
  encryption: "disks are not encrypted",
};

const unitMib: Readonly<Record<string, number>> = {
  b: 1 / 2 ** 20,
  bytes: 1 / 2 ** 20,
  kb: 1e3 / 2 ** 20,
  k: 1 / 2 ** 10,
  kib: 1 / 2 ** 10,
  mb: 1e6 / 2 ** 20,
  m: 1,
  mib: 1,
  gb: 1e9 / 2 ** 20,
  g: 2 ** 10,
  gib: 2 ** 10,
  tb: 1e12 / 2 ** 20,
  t: 2 ** 20,
  tib: 2 ** 20,
};

/** Returns the VM. `path` names the file in errors. */
export function libvirtVm(root: XmlElement, path: string): ForeignVm {
  if (root.name === "domstatus") return libvirtVm(root.child("domain") ?? root, path);
  if (root.name !== "domain")
    throw new UserError("INVALID_ARGUMENT", `${path} describes no VM of libvirt: it begins with ${root.tag}`, {
      next: "Write the file with `virsh dumpxml NAME`.",
    });
  return new Domain(root, path).vm();
}

class Domain {
  readonly #root: XmlElement;
  readonly #path: string;
  readonly #omissions = new Omissions();

  constructor(root: XmlElement, path: string) {
    this.#root = root;
    this.#path = path;
  }

  vm(): ForeignVm {
    this.#refuseOther();
    const devices = this.#root.child("devices");
    const count = (name: string): number => devices?.all(name).length ?? 0;
    requireFewDevices(this.#path, { disks: count("disk"), "network interfaces": count("interface") });
    for (const element of this.#root.children) this.#readSetting(element);
    for (const element of devices?.children ?? []) this.#readDevice(element);
    const disks = (devices?.all("disk") ?? []).filter((disk) => this.#isDisk(disk));
    const nics = (devices?.all("interface") ?? []).map((nic) => this.#nic(nic));
    const orderOf = (disk: XmlElement): string => disk.child("boot")?.attribute("order") ?? "";
    const [earliest] = disks
      .map(orderOf)
      .filter(Boolean)
      .sort((one, other) => Number(one) - Number(other));
    const ordered = bootFirst(disks, (disk) => orderOf(disk) === earliest);
    const machine = this.#machine(ordered, devices);
    const vm = {
      name: this.#textOf("name"),
      description: [this.#textOf("title"), this.#textOf("description")].filter(Boolean).join("\n"),
      cpus: this.#cpus(),
      memoryMib: this.#memoryMib(),
      firmware: this.#firmware(),
      ...machine,
      disks: ordered.map((disk) => this.#disk(disk)),
      nics: nics.filter((nic) => nic !== null),
      ...(devices?.all("interface").some((nic) => nic.child("filterref") !== undefined) && { isFiltered: true }),
      labels: [],
      restartsOnFailure: this.#textOf("on_crash") === "restart",
    };
    listLeftovers(this.#root, this.#omissions, { notSettings });
    return { ...vm, omitted: this.#omissions.all };
  }

  #textOf(name: string): string {
    return this.#root.child(name)?.text ?? "";
  }

  #omit(element: XmlElement, reason?: string): void {
    const value = element.children.length === 0 && element.text !== "" ? element.text : "";
    this.#omissions.add(element.line, `${element.tag}${value}`, reason ?? why[element.name] ?? reasons.noCounterpart);
    element.markListed();
  }

  /** Lists the children that are neither carried over nor replaced. */
  #omitOthers(parent: XmlElement, known = replaced[parent.name] ?? []): void {
    for (const child of parent.children) if (!known.includes(child.name)) this.#omit(child);
  }

  #refuseOther(): void {
    const type = this.#root.child("os")?.child("type");
    const arch = type?.attribute("arch") ?? "";
    const machine = type?.attribute("machine") ?? "";
    if (!["", "q35"].includes(machine) && machineTypeIn(machine) === undefined)
      this.#omissions.add(type?.line ?? 0, `machine='${machine}'`, reasons.machine);
    const isForeign = arch !== "" && arch !== "x86_64" && arch !== "i686";
    if (!isForeign && (type === undefined || type.text === "hvm")) return;
    const what = isForeign ? `a VM for the processor ${arch}` : `no VM with a machine of its own (${type?.text})`;
    throw new UserError("INVALID_ARGUMENT", `${this.#path}, line ${type?.line}: ${this.#textOf("name")} is ${what}`, {
      next: "VMs here have x86-64 processors, and boot from a disk.",
    });
  }

  #readSetting(element: XmlElement): void {
    const { name, text } = element;
    if (name === "os" || name === "features") return this.#omitOthers(element, [...(replaced[name] ?? []), "loader"]);
    if (name === "metadata") {
      const own = element.children.filter(({ prefix }) => prefix !== "libosinfo");
      return own.forEach((child) => this.#omit(child));
    }
    if (name === "clock") {
      if (!["utc", "localtime"].includes(element.attribute("offset")))
        this.#omit(element, "the clock of the guest begins with UTC");
      return;
    }
    if (name === "cpu") return this.#readProcessor(element);
    if (name === "currentMemory") {
      if (mebibytesOf(element) !== this.#memoryMib()) this.#omit(element, "the guest gets all of its memory");
      return;
    }
    const usual = { on_poweroff: ["destroy"], on_reboot: ["restart"], on_crash: ["destroy", "restart"] };
    if (usual[name as keyof typeof usual]?.includes(text) === true) return;
    if (replaced["domain"]?.includes(name) !== true || element.prefix !== "") this.#omit(element);
  }

  #readProcessor(element: XmlElement): void {
    const mode = element.attribute("mode");
    if (mode !== "" && !mode.startsWith("host-")) return this.#omit(element, reasons.processor);
    for (const child of element.children) {
      const [sockets, dies, ...others] = ["sockets", "dies", "cores", "threads"].map((key) => child.attribute(key));
      const isFlat = child.name === "topology" && [dies, ...others].every((count) => count === "" || count === "1");
      if (isFlat && sockets !== undefined) continue;
      this.#omit(child, child.name === "topology" ? reasons.topology : reasons.processor);
    }
  }

  #readDevice(element: XmlElement): void {
    const { name } = element;
    const type = element.attribute("type");
    if (name === "input" && type !== "evdev" && type !== "passthrough") return;
    if (name === "graphics" && type === "vnc") return;
    if (name === "graphics") return this.#omit(element, "`vm vnc` shows the screen of a VM");
    if (name === "audio" && type === "none") return;
    const target = element.child("target")?.attribute("name") ?? "";
    if (name === "channel" && (target === "org.qemu.guest_agent.0" || type === "spicevmc")) return;
    if (replaced["devices"]?.includes(name) !== true) this.#omit(element);
  }

  #cpus(): number {
    const count = this.#root.child("vcpu");
    return Math.max(1, Number(count?.attribute("current") || count?.text || 1));
  }

  #memoryMib(): number {
    const memory = this.#root.child("memory") ?? this.#root.child("currentMemory");
    const mib = memory === undefined ? Number.NaN : mebibytesOf(memory);
    if (mib > 0) return mib;
    throw new UserError("INVALID_ARGUMENT", `${this.#path}: the VM ${this.#textOf("name")} has no valid <memory>`);
  }

  #firmware(): "bios" | "uefi" {
    const os = this.#root.child("os");
    const loader = os?.child("loader");
    return os?.attribute("firmware") === "efi" || loader?.attribute("type") === "pflash" ? "uefi" : "bios";
  }

  #machine(disks: readonly XmlElement[], devices: XmlElement | undefined): Pick<ForeignVm, "pc" | "nvram"> {
    const attached = (element: XmlElement | undefined, model: string): Attachment => ({
      model: model.startsWith("virtio") || model === "" ? "virtio" : model,
      omit: (reason) => element && this.#omit(element, reason),
    });
    const hasVirtioScsi = devices?.all("controller").some((one) => one.attribute("model").startsWith("virtio-scsi"));
    const buses = disks.map((disk) => {
      const target = disk.child("target");
      const bus = disk.child("target")?.attribute("bus") ?? "";
      return attached(target, bus === "scsi" && hasVirtioScsi !== true ? "other" : bus);
    });
    const models = (devices?.all("interface") ?? []).map((nic) => nic.child("model"));
    const tpm = devices?.child("tpm");
    const backend = tpm?.child("backend");
    const isTpm2 = backend?.attribute("type") === "emulator" && backend.attribute("version") !== "1.2";
    if (tpm !== undefined && !isTpm2) this.#omit(tpm, reasons.oldTpm);
    const isUefi = this.#firmware() === "uefi";
    const pc = pcOf({
      firmware: isUefi && (this.#hasSecureBoot() ? "secure" : "uefi"),
      tpm: tpm !== undefined,
      machineType: machineTypeIn(this.#root.child("os")?.child("type")?.attribute("machine") ?? ""),
      diskBus: commonModel(buses, diskBuses, "sata"),
      nicModel: commonModel(
        models.map((model) => attached(model, model?.attribute("type") ?? "")),
        nicModels,
        "e1000",
      ),
      hyperv: this.#root.child("features")?.child("hyperv") !== undefined,
      clock: this.#root.child("clock")?.attribute("offset") === "localtime" && "local",
    });
    const stored = this.#root.child("os")?.child("nvram");
    const source = stored === undefined ? "" : stored.text || sourceOf(stored);
    const state = `/var/lib/libvirt/swtpm/${this.#textOf("uuid")}/tpm2/tpm2-00.permall`;
    const variables = isUefi && source !== "" ? { device: "nvram", source, isRaw: false } : undefined;
    return { pc, nvram: { variables, tpm: isTpm2 ? { device: "tpm", source: state, isRaw: false } : undefined } };
  }

  /** A firmware that can enforce Secure Boot does so only if it has keys. */
  #hasSecureBoot(): boolean {
    const os = this.#root.child("os");
    const features = os?.child("firmware")?.all("feature") ?? [];
    const keys = features.find((feature) => feature.attribute("name") === "enrolled-keys");
    return keys === undefined
      ? os?.child("loader")?.attribute("secure") === "yes"
      : keys.attribute("enabled") === "yes";
  }

  /** Whether it is a hard disk. Lists other drives with a medium. */
  #isDisk(disk: XmlElement): boolean {
    const device = disk.attribute("device") || "disk";
    if (device === "disk" || device === "lun") return true;
    if (sourceOf(disk) !== "") this.#omit(disk, `${reasons.medium}: ${sourceOf(disk)}`);
    return false;
  }

  #disk(disk: XmlElement): ForeignDisk {
    this.#omitOthers(disk);
    const target = disk.child("target");
    const serial = disk.child("serial")?.text;
    const format = disk.child("driver")?.attribute("type") ?? "";
    return {
      device: target?.attribute("dev") ?? "",
      source: sourceOf(disk),
      isRaw: format === "raw",
      // A VHD of a fixed size is a raw disk with a footer.
      ...(!["", "raw", "vpc"].includes(format) && { format }),
      ...(serial === undefined ? {} : { serial }),
    };
  }

  #nic(nic: XmlElement): ForeignNic | null {
    const type = nic.attribute("type");
    const source = nic.child("source");
    if (type === "hostdev" || type === "vdpa") {
      this.#omit(nic, reasons.passthrough);
      return null;
    }
    if (nic.child("link")?.attribute("state") === "down") {
      this.#omit(nic, reasons.link);
      return null;
    }
    const keys = type === "network" ? ["network", "bridge"] : ["bridge", "network", "dev"];
    const [network = type, otherName] = keys.map((key) => source?.attribute(key) ?? "").filter(Boolean);
    this.#omitOthers(nic, [...(replaced["interface"] ?? []), "link"]);
    const address = nic.child("address");
    if (address !== undefined) this.#omit(address, "the interface gets another PCI address");
    const mac = nic.child("mac")?.attribute("address").toLowerCase();
    return {
      network,
      ...(otherName === undefined ? {} : { otherName }),
      isBridge: type === "bridge",
      ...this.#vlan(nic.child("vlan")),
      ...(mac === undefined || mac === "" ? {} : { mac }),
    };
  }

  #vlan(vlan: XmlElement | undefined): { readonly vlan?: number } {
    const [tag, ...others] = vlan?.all("tag") ?? [];
    if (vlan === undefined || tag === undefined) return {};
    const id = Number(tag.attribute("id"));
    if (others.length === 0 && vlan.attribute("trunk") !== "yes") return id === 0 ? {} : { vlan: id };
    this.#omit(vlan, "a network interface has one VLAN");
    return {};
  }
}

/** Returns the location of a disk's content: a path, `POOL:VOLUME` or `PROTOCOL:NAME`. */
function sourceOf(disk: XmlElement): string {
  const source = disk.child("source");
  const pool = source?.attribute("pool") ?? "";
  if (pool !== "") return `${pool}:${source?.attribute("volume")}`;
  const protocol = source?.attribute("protocol") ?? "";
  if (protocol !== "") return `${protocol}:${source?.attribute("name")}`;
  return ["file", "dev", "dir"].map((key) => source?.attribute(key) ?? "").find(Boolean) ?? "";
}

/** Returns a size of memory, rounded up. The default unit is KiB. */
function mebibytesOf(element: XmlElement): number {
  const unit = unitMib[element.attribute("unit").toLowerCase() || "kib"] ?? Number.NaN;
  return Math.ceil(Number(element.text || Number.NaN) * unit);
}
