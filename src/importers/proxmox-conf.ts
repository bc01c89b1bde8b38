/**
 * Reads a VM of Proxmox VE, as `/etc/pve/qemu-server/100.conf` describes it. Each setting is carried over, or replaced
 * by what every VM has here, or listed as omitted.
 */

import { UserError } from "../base/errors.ts";
import { diskBuses, nicModels } from "../machine/model/vms/pc-settings.ts";
import { fallBack, tryOr } from "../system/expected-errors.ts";
import {
  bootFirst,
  commonModel,
  type ForeignDisk,
  type ForeignNic,
  type ForeignVm,
  Omissions,
  pcOf,
  reasons,
} from "./foreign-vm.ts";

interface Setting {
  readonly key: string;
  readonly value: string;
  readonly line: number;
}

interface Section {
  /** "" for the present settings; otherwise `PENDING`, `special:…` or the name of a snapshot. */
  readonly name: string;
  readonly line: number;
  readonly settings: readonly Setting[];
  readonly description: string;
}

/** Settings that blixard provides in another form, or does not need. The keys lack their trailing numbers. */
const replaced = new Set([
  "name",
  "description",
  "cores",
  "sockets",
  "vcpus",
  "memory",
  "bios",
  "boot",
  "bootdisk",
  "tags",
  "onboot",
  "net",
  "virtio",
  "scsi",
  "sata",
  "ide",
  "scsihw",
  "agent",
  "ostype",
  "meta",
  "vga",
  "serial",
  "tablet",
  "rng",
  "acpi",
  "hotplug",
  "keyboard",
  "machine",
  "parent",
  "digest",
  "efidisk",
  "tpmstate",
  "localtime",
]);

const cloudInit = "the guest keeps what cloud-init has set up";
const why: Readonly<Record<string, string>> = {
  ...Object.fromEntries(
    ["ciuser", "cipassword", "citype", "ciupgrade", "cicustom", "sshkeys"].map((key) => [key, cloudInit]),
  ),
  ...Object.fromEntries(["ipconfig", "nameserver", "searchdomain"].map((key) => [key, cloudInit])),
  cpu: reasons.processor,
  hostpci: reasons.passthrough,
  usb: reasons.passthrough,
  virtiofs: reasons.folders,
  smbios: "the VM gets a new one",
  vmgenid: "the VM gets a new one",
  unused: "the VM does not use this disk",
  template: "it becomes a VM, which `vm clone` can copy",
  balloon: "the guest gets all of its memory",
  startup: "set the order with `vm set --start-order`, and the time with --stop-timeout",
};

/** Options of a disk that change nothing for the guest. */
const plainDiskOptions = new Set([
  "file",
  "size",
  "format",
  "media",
  "serial",
  "cache",
  "aio",
  "discard",
  "detect_zeroes",
  "iothread",
  "queues",
  "ssd",
  "backup",
  "replicate",
  "werror",
  "rerror",
  "cyls",
  "heads",
  "secs",
  "trans",
  "product",
  "vendor",
  "wwn",
]);

/** Returns the VM. `path` names the file in errors. */
export function proxmoxVm(text: string, path: string): ForeignVm {
  return new Configuration(sectionsIn(text, path), path).vm();
}

/** Returns whether this is the beginning of such a file: comments, then a setting. */
export function isProxmoxConf(text: string): boolean {
  const line = text.split("\n").find((one) => one.trim() !== "" && !one.startsWith("#"));
  return line !== undefined && settingPattern.test(line);
}

const settingPattern = /^([a-z][a-z0-9_-]*):[ \t]*(.*?)\s*$/;

/** Reads the lines. The comments of a section are its description, in which some characters are written as `%3A`. */
export function sectionsIn(text: string, path: string): readonly Section[] {
  const sections: { name: string; line: number; settings: Setting[]; comments: string[] }[] = [
    { name: "", line: 1, settings: [], comments: [] },
  ];
  for (const [at, whole] of text.split("\n").entries()) {
    const line = at + 1;
    const content = whole.trimEnd();
    const section = sections.at(-1);
    const [, name] = /^\[\s*([^\]]*?)\s*\]$/.exec(content) ?? [];
    const [, key, value = ""] = settingPattern.exec(content) ?? [];
    if (content === "") continue;
    else if (content.startsWith("#")) section?.comments.push(decoded(content.slice(1)));
    else if (name !== undefined) sections.push({ name, line, settings: [], comments: [] });
    else if (key === "description") section?.comments.push(decoded(value));
    else if (key !== undefined) section?.settings.push({ key, value, line });
    else
      throw new UserError("INVALID_ARGUMENT", `${path}, line ${line} is not a setting of Proxmox VE: ${content}`, {
        next: "A setting has the form `memory: 2048`.",
      });
  }
  return sections.map(({ comments, ...section }) => ({ ...section, description: comments.join("\n").trim() }));
}

function decoded(text: string): string {
  return tryOr(() => decodeURIComponent(text), fallBack(text, "URIError"));
}

class Configuration {
  readonly #path: string;
  readonly #sections: readonly Section[];
  readonly #present: Section;
  readonly #omissions = new Omissions();

  constructor(sections: readonly Section[], path: string) {
    this.#path = path;
    this.#sections = sections;
    this.#present = sections[0] ?? { name: "", line: 1, settings: [], description: "" };
  }

  vm(): ForeignVm {
    const { settings, description } = this.#present;
    for (const setting of settings) this.#check(setting);
    for (const section of this.#sections.slice(1)) this.#omitSection(section);
    const drives = settings.filter(({ key }) => /^(?:virtio|scsi|sata|ide)\d+$/.test(key));
    const disks = drives.flatMap((drive) => this.#disk(drive) ?? []);
    const order = this.#bootOrder();
    const first = order.find((device) => disks.some((disk) => disk.device === device));
    const ordered = bootFirst(disks, ({ device }) => device === first);
    const nics = settings.filter(({ key }) => /^net\d+$/.test(key));
    const ofDisks = ordered.flatMap(({ device }) => drives.filter(({ key }) => key === device));
    const { pc, nvram } = this.#machine(ofDisks, nics);
    return {
      name: this.#value("name") || `vm-${/(\d+)\.conf$/.exec(this.#path)?.[1] ?? "imported"}`,
      description,
      cpus: this.#number("vcpus") || (this.#number("cores") || 1) * (this.#number("sockets") || 1),
      memoryMib: Number(optionsIn(this.#value("memory"), "current").get("current") ?? 512),
      firmware: this.#value("bios") === "ovmf" ? "uefi" : "bios",
      pc,
      nvram,
      disks: ordered,
      nics: nics.map((setting) => this.#nic(setting)),
      labels: this.#labels(),
      restartsOnFailure: false,
      omitted: this.#omissions.all,
    };
  }

  #machine(disks: readonly Setting[], nics: readonly Setting[]): Pick<ForeignVm, "pc" | "nvram"> {
    const attached = (modelOf: (setting: Setting) => string) => (setting: Setting) => ({
      model: modelOf(setting),
      omit: (reason: string) => this.#omit(setting, reason),
    });
    const hasVirtioScsi = this.#value("scsihw").startsWith("virtio");
    const busOf = ({ key }: Setting): string =>
      key.startsWith("scsi") && !hasVirtioScsi ? "" : key.replace(/\d+$/, "");
    const [efi, tpm] = ["efidisk0", "tpmstate0"].map((key) => optionsIn(this.#value(key), "file"));
    const isUefi = this.#value("bios") === "ovmf";
    const hasTpm = this.#value("tpmstate0") !== "";
    const isWindows = this.#value("ostype").startsWith("w");
    const tpmSetting = this.#present.settings.find(({ key }) => key === "tpmstate0");
    const isTpm2 = tpm?.get("version") === "v2.0";
    if (tpmSetting !== undefined && !isTpm2) this.#omit(tpmSetting, reasons.oldTpm);
    const pc = pcOf({
      firmware: isUefi && (efi?.get("pre-enrolled-keys") === "1" ? "secure" : "uefi"),
      tpm: hasTpm,
      diskBus: commonModel(disks.map(attached(busOf)), diskBuses, "sata"),
      nicModel: commonModel(nics.map(attached(nicModelOf)), nicModels, "e1000"),
      hyperv: isWindows,
      clock: (this.#value("localtime") || (isWindows ? "1" : "0")) === "1" && "local",
    });
    const variables = isUefi ? stateFile("efidisk0", efi) : undefined;
    return { pc, nvram: { variables, tpm: isTpm2 ? stateFile("tpmstate0", tpm) : undefined } };
  }

  #value(key: string): string {
    return this.#present.settings.find((setting) => setting.key === key)?.value ?? "";
  }

  #number(key: string): number {
    return Number(this.#value(key));
  }

  #omit({ line, key, value }: Setting, reason: string): void {
    // Mask the password, because omitted settings are printed.
    this.#omissions.add(line, `${key}: ${key === "cipassword" ? "***" : value}`, reason);
  }

  #check(setting: Setting): void {
    const { key, value } = setting;
    const kind = key.replace(/\d+$/, "");
    const isUsual = ["numa", "kvm", "balloon", "template", "protection", "freeze", "autostart"];
    if (replaced.has(kind) || (isUsual.includes(kind) && value === (kind === "kvm" ? "1" : "0"))) return;
    if (kind === "cpu" && /^(?:cputype=)?host\b/.test(value)) return;
    if (kind === "balloon" && value === this.#value("memory")) return;
    this.#omit(setting, why[kind] ?? reasons.noCounterpart);
  }

  #omitSection({ name, line, settings }: Section): void {
    if (name.startsWith("special:")) return;
    if (name !== "PENDING") return this.#omissions.add(line, `[${name}]`, "snapshots are not carried over");
    for (const setting of settings) this.#omit(setting, "this change waits for the next start of the original");
  }

  #bootOrder(): readonly string[] {
    const boot = this.#value("boot");
    const order = optionsIn(boot, "legacy").get("order");
    return order === undefined ? [this.#value("bootdisk")] : order.split(";");
  }

  #disk(setting: Setting): ForeignDisk | null {
    const { key, value } = setting;
    const options = optionsIn(value, "file");
    const source = options.get("file") ?? "";
    if (options.get("media") === "cdrom") {
      if (source !== "none" && !/cloudinit/.test(source)) this.#omit(setting, reasons.medium);
      return null;
    }
    for (const [name, text] of options) {
      const reason = /^(?:mbps|iops|bps)/.test(name) ? reasons.limit : reasons.noCounterpart;
      if (!plainDiskOptions.has(name) && text !== "0") this.#omit({ ...setting, value: `${name}=${text}` }, reason);
    }
    const serial = options.get("serial");
    const format = options.get("format") ?? /\.(qcow2|vmdk)$/.exec(source)?.[1] ?? "raw";
    const bytes = bytesOf(options.get("size") ?? "");
    return {
      device: key,
      source,
      isRaw: format === "raw",
      ...(format !== "raw" && { format }),
      ...(bytes > 0 && { bytes }),
      ...(serial !== undefined && { serial: decoded(serial) }),
    };
  }

  #nic(setting: Setting): ForeignNic {
    const options = optionsIn(setting.value, "model");
    const omit = (name: string, reason: string): void =>
      this.#omit({ ...setting, value: `${name}=${options.get(name)}` }, reason);
    const model = modelWithMac(options);
    if (options.get("firewall") === "1") omit("firewall", "the firewall of Proxmox VE does not protect this VM here");
    if (options.get("link_down") === "1") omit("link_down", reasons.link);
    if (options.has("rate")) omit("rate", reasons.limit);
    if (options.has("trunks")) omit("trunks", "a network interface has one VLAN");
    const mac = (model?.[1] ?? options.get("macaddr"))?.toLowerCase();
    const bridge = options.get("bridge");
    const vlan = options.get("tag");
    return {
      network: bridge ?? "user",
      isBridge: bridge !== undefined,
      ...(vlan === undefined ? {} : { vlan: Number(vlan) }),
      ...(mac === undefined ? {} : { mac }),
    };
  }

  /** Converts tags to labels. Proxmox VE tags have no values, so each gets the value `yes`. */
  #labels(): readonly string[] {
    const setting = this.#present.settings.find(({ key }) => key === "tags");
    const tags = [...new Set(setting?.value.split(/[;,\s]+/).filter(Boolean))];
    const isKey = (tag: string): boolean => /^[a-z0-9](?:[a-z0-9._-]{0,61}[a-z0-9])?$/i.test(tag);
    const wrong = tags.filter((tag) => !isKey(tag)).join(";");
    if (setting !== undefined && wrong !== "")
      this.#omit({ ...setting, value: wrong }, "labels have a-z, 0-9, '.', '_' and '-'");
    return tags.filter(isKey).map((tag) => `${tag.toLowerCase()}=yes`);
  }
}

/** An interface may begin with `MODEL=MAC`. */
function modelWithMac(options: ReadonlyMap<string, string>): readonly [string, string] | undefined {
  return [...options].find(([name, text]) => /^[0-9A-F]{2}(:[0-9A-F]{2}){5}$/i.test(text) && name !== "macaddr");
}

function nicModelOf({ value }: Setting): string {
  const options = optionsIn(value, "model");
  return modelWithMac(options)?.[0] ?? options.get("model") ?? "virtio";
}

function stateFile(device: string, options: ReadonlyMap<string, string> | undefined): ForeignDisk | undefined {
  const source = options?.get("file");
  return source === undefined ? undefined : { device, source, isRaw: false };
}

/** Reads `32G`, `4.5G` or a number of bytes. Returns 0 for anything else. */
function bytesOf(size: string): number {
  const [, number = "0", unit = ""] = /^(\d+(?:\.\d+)?)([KMGT]?)$/.exec(size) ?? [];
  return Math.floor(Number(number) * 1024 ** ["", "K", "M", "G", "T"].indexOf(unit));
}

/** Splits `local:vm-1,size=4G`. The first part may be without a name, which is then `first`. */
function optionsIn(value: string, first: string): ReadonlyMap<string, string> {
  const parts = value.split(",").filter((part) => part.trim() !== "");
  return new Map(
    parts.map((part, at) => {
      const sign = part.indexOf("=");
      const isNamed = sign > 0 && /^\s*[a-z][a-z0-9_-]*$/i.test(part.slice(0, sign));
      return isNamed
        ? [part.slice(0, sign).trim(), part.slice(sign + 1).trim()]
        : [at === 0 ? first : part.trim(), at === 0 ? part.trim() : "1"];
    }),
  );
}
