/**
 * Reads a VM of Proxmox VE, as `/etc/pve/qemu-server/100.conf` describes it. At the end, every setting and
 * every option that was not read is listed.
 */

import { UserError } from "../../base/errors.ts";
import { diskBuses, nicModels } from "../../core/state-machine/model/vms/pc-settings.ts";
import {
  bootFirst,
  commonModel,
  type ForeignDisk,
  type ForeignNic,
  type ForeignVm,
  machineTypeIn,
  Omissions,
  pcOf,
  percentDecoded,
  reasons,
  requireFewDevices,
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

/** If such a setting is not read, it is only named. The keys lack their trailing numbers. */
const minorSettings = new Set(
  "onboot scsihw agent meta vga serial tablet rng acpi hotplug keyboard parent digest bootdisk efidisk".split(" "),
);

/** These values mean the same as a VM without the setting. */
const usualValues: Readonly<Record<string, string>> = {
  ...Object.fromEntries(["numa", "balloon", "template", "freeze", "autostart"].map((key) => [key, "0"])),
  kvm: "1",
};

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
};

/** Options that only tune a device. */
const minorOptions = new Set(
  "cache aio discard detect_zeroes iothread queues ssd replicate werror rerror cyls heads secs trans efitype size".split(
    " ",
  ),
);

const whyOfOption: Readonly<Record<string, string>> = {
  backup: "a backup has all disks of a VM",
  wwn: "the guest must find the disk by its serial number, or by the UUID of its file system",
  mtu: "set the MTU in the guest",
  rate: reasons.limit,
  trunks: "a network interface has one VLAN",
  up: "the next VM starts as soon as this one is up",
};

/** The options of a setting. It remembers which of them are read. */
class Options {
  readonly #unread: Map<string, string>;
  readonly #all: ReadonlyMap<string, string>;

  constructor(all: ReadonlyMap<string, string>) {
    this.#all = all;
    this.#unread = new Map(all);
  }

  get(name: string): string | undefined {
    this.#unread.delete(name);
    return this.#all.get(name);
  }

  get unread(): readonly (readonly [string, string])[] {
    return [...this.#unread];
  }

  /** An interface may begin with `MODEL=MAC`. */
  get modelWithMac(): { readonly model: string; readonly mac: string } | undefined {
    const isMac = ([name, text]: readonly [string, string]): boolean =>
      /^[0-9A-F]{2}(:[0-9A-F]{2}){5}$/i.test(text) && name !== "macaddr";
    const [model, mac] = [...this.#all].find(isMac) ?? [];
    return model === undefined ? undefined : { model, mac: this.get(model) ?? mac ?? "" };
  }
}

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
    else if (content.startsWith("#")) section?.comments.push(percentDecoded(content.slice(1)));
    else if (name !== undefined) sections.push({ name, line, settings: [], comments: [] });
    else if (key === "description") section?.comments.push(percentDecoded(value));
    else if (key !== undefined) section?.settings.push({ key, value, line });
    else
      throw new UserError("INVALID_ARGUMENT", `${path}, line ${line} is not a setting of Proxmox VE: ${content}`, {
        next: "A setting has the form `memory: 2048`.",
      });
  }
  return sections.map(({ comments, ...section }) => ({ ...section, description: comments.join("\n").trim() }));
}

class Configuration {
  readonly #path: string;
  readonly #sections: readonly Section[];
  readonly #present: Section;
  readonly #omissions = new Omissions();
  /** The settings that are read, with their options if these are. */
  readonly #read = new Map<Setting, Options | null>();

  constructor(sections: readonly Section[], path: string) {
    this.#path = path;
    this.#sections = sections;
    this.#present = sections[0] ?? { name: "", line: 1, settings: [], description: "" };
  }

  vm(): ForeignVm {
    const { settings, description } = this.#present;
    for (const section of this.#sections.slice(1)) this.#omitSection(section);
    const drives = settings.filter(({ key }) => /^(?:virtio|scsi|sata|ide)\d+$/.test(key));
    const nics = settings.filter(({ key }) => /^net\d+$/.test(key));
    requireFewDevices(this.#path, { disks: drives.length, "network interfaces": nics.length });
    const disks = drives.flatMap((drive) => this.#disk(drive) ?? []);
    const order = this.#bootOrder();
    const first = order.find((device) => disks.some((disk) => disk.device === device));
    const ordered = bootFirst(disks, ({ device }) => device === first);
    const ofDisks = ordered.flatMap(({ device }) => drives.filter(({ key }) => key === device));
    const { pc, nvram } = this.#machine(ofDisks, nics);
    const cores = this.#number("cores") || 1;
    const sockets = this.#number("sockets") || 1;
    const vm = {
      name: this.#value("name") || `vm-${/(\d+)\.conf$/.exec(this.#path)?.[1] ?? "imported"}`,
      description,
      cpus: this.#number("vcpus") || cores * sockets,
      memoryMib: Number(this.#optionsOf("memory", "current")?.get("current") ?? 512),
      firmware: this.#value("bios") === "ovmf" ? ("uefi" as const) : ("bios" as const),
      pc,
      nvram,
      disks: ordered,
      nics: nics.flatMap((setting) => this.#nic(setting) ?? []),
      ...(nics.filter((nic) => this.#isOn(nic, "firewall")).length > 0 && { isFiltered: true }),
      labels: this.#labels(),
      restartsOnFailure: false,
      operation: this.#operation(),
    };
    for (const setting of settings) this.#listUnread(setting);
    return { ...vm, omitted: this.#omissions.all };
  }

  #operation(): NonNullable<ForeignVm["operation"]> {
    const startup = this.#optionsOf("startup", "order");
    const order = Number(startup?.get("order"));
    const down = Number(startup?.get("down"));
    return {
      ...(this.#value("protection") === "1" && { protect: true }),
      // Proxmox VE starts order 0 first, and here 0 means last.
      ...(Number.isInteger(order) && order >= 0 && { startOrder: Math.min(Math.max(order, 1), 1_000) }),
      ...(Number.isInteger(down) && down > 0 && { stopTimeoutMs: Math.min(down, 86_400) * 1_000 }),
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
    const [efi, tpm] = ["efidisk0", "tpmstate0"].map((key) => this.#optionsOf(key, "file"));
    const isUefi = this.#value("bios") === "ovmf";
    const hasTpm = this.#value("tpmstate0") !== "";
    const isWindows = this.#value("ostype").startsWith("w");
    const tpmSetting = this.#present.settings.find(({ key }) => key === "tpmstate0");
    const isTpm2 = tpm?.get("version") === "v2.0";
    if (tpmSetting !== undefined && !isTpm2) this.#omitWhole(tpmSetting, reasons.oldTpm);
    if (!isUefi)
      for (const setting of this.#present.settings) if (setting.key === "efidisk0") this.#read.delete(setting);
    const pc = pcOf({
      firmware: isUefi && (efi?.get("pre-enrolled-keys") === "1" ? "secure" : "uefi"),
      tpm: hasTpm,
      diskBus: commonModel(disks.map(attached(busOf)), diskBuses, "sata"),
      nicModel: commonModel(nics.map(attached((nic) => this.#nicModel(nic))), nicModels, "e1000"),
      hyperv: isWindows,
      clock: (this.#value("localtime") || (isWindows ? "1" : "0")) === "1" && "local",
      machineType: this.#machineType(),
    });
    const variables = isUefi ? stateFile("efidisk0", efi) : undefined;
    return { pc, nvram: { variables, tpm: isTpm2 ? stateFile("tpmstate0", tpm) : undefined } };
  }

  /** `q35` without a version is the newest one, so the guest depends on none. */
  #machineType(): string | undefined {
    const setting = this.#present.settings.find(({ key }) => key === "machine");
    const name = (setting && this.#options(setting, "type").get("type")) ?? "";
    const type = machineTypeIn(name);
    if (setting !== undefined && type === undefined && name !== "q35") this.#omitWhole(setting, reasons.machine);
    return type;
  }

  #value(key: string): string {
    const setting = this.#present.settings.find((one) => one.key === key);
    if (setting !== undefined && !this.#read.has(setting)) this.#read.set(setting, null);
    return setting?.value ?? "";
  }

  /** `first` is the name of the first option, which the file may leave out. */
  #options(setting: Setting, first: string): Options {
    const options = this.#read.get(setting) ?? new Options(optionsIn(setting.value, first));
    this.#read.set(setting, options);
    return options;
  }

  #optionsOf(key: string, first: string): Options | undefined {
    const setting = this.#present.settings.find((one) => one.key === key);
    return setting && this.#options(setting, first);
  }

  #number(key: string): number {
    return Number(this.#value(key));
  }

  #omit({ line, key, value }: Setting, reason: string): void {
    // Mask the password, because omitted settings are printed.
    this.#omissions.add(line, `${key}: ${key === "cipassword" ? "***" : value}`, reason);
  }

  #omitWhole(setting: Setting, reason: string): void {
    this.#read.set(setting, null);
    this.#omit(setting, reason);
  }

  #listUnread(setting: Setting): void {
    const { key, value } = setting;
    const options = this.#read.get(setting);
    for (const [name, text] of options?.unread ?? []) this.#listOption(setting, name, text);
    if (options !== undefined) return;
    const kind = key.replace(/\d+$/, "");
    if (usualValues[kind] === value || (kind === "cpu" && /^(?:cputype=)?host$/.test(value))) return;
    if (kind === "balloon" && value === this.#value("memory")) return;
    if (minorSettings.has(kind)) this.#omissions.addMinor(key);
    else this.#omit(setting, why[kind] ?? reasons.noCounterpart);
  }

  #listOption(setting: Setting, name: string, text: string): void {
    if (minorOptions.has(name)) return this.#omissions.addMinor(name);
    if (text === (name === "backup" ? "1" : "0")) return;
    const reason = /^(?:mbps|iops|bps)/.test(name) ? reasons.limit : whyOfOption[name];
    this.#omit({ ...setting, value: `${name}=${text}` }, reason ?? reasons.noCounterpart);
  }

  #omitSection({ name, line, settings }: Section): void {
    if (name.startsWith("special:")) return;
    if (name !== "PENDING") return this.#omissions.add(line, `[${name}]`, "snapshots are not carried over");
    for (const setting of settings) this.#omit(setting, "this change waits for the next start of the original");
  }

  #bootOrder(): readonly string[] {
    const boot = this.#optionsOf("boot", "legacy");
    const order = boot?.get("order");
    if (boot?.get("legacy") !== undefined) this.#omissions.addMinor("boot");
    return order === undefined ? [this.#value("bootdisk")] : order.split(";");
  }

  #disk(setting: Setting): ForeignDisk | null {
    const { key } = setting;
    const options = this.#options(setting, "file");
    const source = options.get("file") ?? "";
    if (options.get("media") === "cdrom") {
      if (source !== "none" && !/cloudinit/.test(source)) this.#omitWhole(setting, reasons.medium);
      else this.#omissions.addMinor(key);
      return null;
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
      ...(serial !== undefined && { serial: percentDecoded(serial) }),
    };
  }

  #isOn(nic: Setting, option: string): boolean {
    return !/^(?:0|no|off|false)$/i.test(this.#options(nic, "model").get(option) ?? "0");
  }

  #nic(setting: Setting): ForeignNic | null {
    const options = this.#options(setting, "model");
    if (this.#isOn(setting, "link_down")) {
      for (const [name] of options.unread) options.get(name);
      this.#omit(setting, reasons.link);
      return null;
    }
    const mac = (options.modelWithMac?.mac ?? options.get("macaddr"))?.toLowerCase();
    const bridge = options.get("bridge");
    const vlan = options.get("tag");
    return {
      network: bridge ?? "user",
      isBridge: bridge !== undefined,
      ...(vlan === undefined ? {} : { vlan: Number(vlan) }),
      ...(mac === undefined ? {} : { mac }),
    };
  }

  #nicModel(setting: Setting): string {
    const options = this.#options(setting, "model");
    return options.modelWithMac?.model ?? options.get("model") ?? "virtio";
  }

  /** Converts tags to labels. Proxmox VE tags have no values, so each gets the value `yes`. */
  #labels(): readonly string[] {
    const setting = this.#present.settings.find(({ key }) => key === "tags");
    const tags = [
      ...new Set(
        this.#value("tags")
          .split(/[;,\s]+/)
          .filter(Boolean),
      ),
    ];
    const isKey = (tag: string): boolean => /^[a-z0-9](?:[a-z0-9._-]{0,61}[a-z0-9])?$/i.test(tag);
    const wrong = tags.filter((tag) => !isKey(tag)).join(";");
    if (setting !== undefined && wrong !== "")
      this.#omit({ ...setting, value: wrong }, "labels have a-z, 0-9, '.', '_' and '-'");
    return tags.filter(isKey).map((tag) => `${tag.toLowerCase()}=yes`);
  }
}

function stateFile(device: string, options: Options | undefined): ForeignDisk | undefined {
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
