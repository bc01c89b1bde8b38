/**
 * A VM as another program describes it, reduced to what a VM can have here. The modules that read descriptions
 * (`libvirt-domain.ts`, `proxmox-conf.ts`) return it, together with a list of everything else in the description.
 */

import { UserError } from "../../base/errors.ts";
import { fallBack, tryOr } from "../../base/os/expected-errors.ts";
import type { VmSpec } from "../../core/state-machine/model/records.ts";
import { machineTypes, type PcSettings } from "../../core/state-machine/model/vms/pc-settings.ts";

export interface ForeignVm {
  /** As the other program has it; `nameFrom` makes a valid name of it. */
  readonly name: string;
  readonly description: string;
  readonly cpus: number;
  readonly memoryMib: number;
  readonly firmware: "bios" | "uefi";
  /** Only the settings that differ from their defaults. */
  readonly pc: PcSettings;
  /** The files with the variables of UEFI and with the state of the TPM. */
  readonly nvram: { readonly variables?: ForeignDisk | undefined; readonly tpm?: ForeignDisk | undefined };
  /** The disk from which the VM boots is the first one. */
  readonly disks: readonly ForeignDisk[];
  readonly nics: readonly ForeignNic[];
  /** The VM may have firewall rules, which the description lacks. */
  readonly isFiltered?: boolean;
  /** Such as `env=prod`. */
  readonly labels: readonly string[];
  readonly restartsOnFailure: boolean;
  readonly operation?: Pick<VmSpec, "protect" | "startOrder" | "stopTimeoutMs">;
  readonly omitted: readonly Omitted[];
}

export interface ForeignDisk {
  /** How the description calls it: `vda`, `scsi0`. */
  readonly device: string;
  /** A path, or a name in a storage, such as `local-lvm:vm-100-disk-0`. */
  readonly source: string;
  /** Whether the content is a raw disk, whatever its first bytes are: a guest may have written them. */
  readonly isRaw: boolean;
  /** The format of a file that is not raw, such as `qcow2`. */
  readonly format?: string;
  /** The size that the guest sees. */
  readonly bytes?: number;
  /** The size of the file that `source` names. */
  readonly fileBytes?: number;
  /** An archive has the file in parts, whose names end in nine digits. */
  readonly isInChunks?: true;
  /** The disk has no content and no file. It has `bytes`. */
  readonly isEmpty?: true;
  /** The serial number that the guest sees. */
  readonly serial?: string;
}

export interface ForeignNic {
  /** A bridge or a network of the other program. */
  readonly network: string;
  /** For a VM that runs, libvirt names both the network and its bridge. This is the other name. */
  readonly otherName?: string;
  /** False for a network that is no bridge of the machine. */
  readonly isBridge: boolean;
  readonly vlan?: number;
  readonly mac?: string;
}

/** A setting that is not carried over. */
export interface Omitted {
  readonly line: number;
  /** The setting as the description has it. */
  readonly what: string;
  readonly why: string;
}

/** Collects what is not carried over, in the order of the lines. */
export class Omissions {
  readonly #found: Omitted[] = [];
  readonly #minor = new Set<string>();

  /** Names a device or a tuning that every VM has here in its own form. They are listed together. */
  addMinor(name: string): void {
    this.#minor.add(name.slice(0, 60));
  }

  add(line: number, what: string, why: string): void {
    const text = what.replaceAll(/\s+/g, " ").trim();
    this.#found.push({ line, what: text.length > 60 ? `${text.slice(0, 59)}…` : text, why });
  }

  get all(): readonly Omitted[] {
    const found = this.#found.toSorted((one, other) => one.line - other.line);
    if (this.#minor.size === 0) return found;
    const why = `the VM gets the usual devices and tuning instead of: ${[...this.#minor].join(", ")}`;
    return [...found, { line: 0, what: "other settings", why }];
  }
}

/** Reasons that several formats need. */
export const reasons = {
  becomes: (model: string) => `becomes ${model}, for which the guest needs a driver`,
  oldTpm: "the VM gets a new TPM 2.0",
  processor: "the guest sees the processor of its worker",
  noCounterpart: "has no counterpart here",
  passthrough: "devices of the other machine are not carried over",
  folders: "folders of the other machine are not carried over",
  limit: "disks and networks have no limits of speed",
  topology: "the guest sees each CPU in a socket of its own",
  link: "an interface without a link is left out",
  machine: "the VM gets a Q35 machine, on which its devices have other addresses",
  medium: "removable media are not carried over",
} as const;

/** Real VMs have fewer. The limit keeps the time for a file with very many devices short. */
const mostDevices = 64;

/** Must be called before the devices are read. */
export function requireFewDevices(
  path: string,
  counts: Readonly<Record<"disks" | "network interfaces", number>>,
): void {
  for (const [kind, count] of Object.entries(counts))
    if (count > mostDevices)
      throw new UserError("INVALID_ARGUMENT", `${path} has ${count} ${kind}, and \`vm import\` reads ${mostDevices}`, {
        next: "Check that it is the description of one VM.",
      });
}

/** OVF names a file by a URL, so a blank is `%20`. Not all programs obey that, so the name itself is tried first. */
export function namesOfFile(source: string): readonly string[] {
  return source === "" ? [] : [...new Set([source, percentDecoded(source)])];
}

export function percentDecoded(text: string): string {
  return tryOr(() => decodeURIComponent(text), fallBack(text, "URIError"));
}

/** Returns a valid name for a VM: `Web_01.example` becomes `web-01-example`. It is empty if nothing is left. */
export function nameFrom(text: string): string {
  const name = text.toLowerCase().replaceAll(/[^a-z0-9]+/g, "-");
  return name.replace(/^-/, "").slice(0, 63).replace(/-$/, "");
}

/** Returns the disks with the one from which the VM boots first. The others keep their order. */
export function bootFirst<T>(disks: readonly T[], boots: (disk: T) => boolean): readonly T[] {
  const first = disks.find(boots) ?? disks[0];
  return first === undefined ? [] : [first, ...disks.filter((disk) => disk !== first)];
}

/** A disk or a network interface, and its bus or model in the words of the description. */
export interface Attachment {
  readonly model: string;
  /** Lists the device as changed. */
  readonly omit: (reason: string) => void;
}

/**
 * Returns the one bus or model that all these devices get: that of the first, or `fallback` if a VM cannot have it.
 * Lists the devices that get another one.
 */
export function commonModel<Model extends string>(
  devices: readonly Attachment[],
  known: readonly Model[],
  fallback: Model,
): Model | undefined {
  const [first] = devices;
  const common = first && (known.find((model) => model === first.model) ?? fallback);
  for (const { model, omit } of devices) if (model !== common) omit(reasons.becomes(`${common}`));
  return common === "virtio" ? undefined : common;
}

/** Returns the version of Q35 that another program names, as in `pc-q35-8.1+pve0`. Any other machine has none here. */
export function machineTypeIn(name: string): string | undefined {
  const type = name.replace(/\+pve\d+$/, "");
  return machineTypes.pattern.test(type) ? type : undefined;
}

/** Returns the settings without those that have their defaults. */
export function pcOf(settings: {
  readonly [Field in keyof PcSettings]: PcSettings[Field] | undefined | false;
}): PcSettings {
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => value));
}
