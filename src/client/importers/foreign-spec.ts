/** Makes the specification of a VM from the description of another program. All functions are pure. */

import { UserError } from "../../base/errors.ts";
import { flag, withFlags } from "../../base/flagged-text.ts";
import type { DiskBoot } from "../../core/state-machine/model/vms/image-record.ts";
import { needsNvram } from "../../core/state-machine/model/vms/pc-settings.ts";
import { type Allow, allowNone, copyOfAllow, isFiltered } from "../../core/state-machine/model/networks/firewall.ts";
import { withNvramFirst } from "../../core/state-machine/model/disks/volume-layout.ts";
import type { Nic, VmDisk, VmSpec } from "../../core/state-machine/model/records.ts";
import { type ForeignDisk, type ForeignNic, type ForeignVm, nameFrom, type Omitted } from "./foreign-vm.ts";

export interface Mapping {
  readonly name?: string | undefined;
  /** The bridge here for each network of the description; `user` is QEMU's user network. */
  readonly networks: ReadonlyMap<string, string>;
  /** The firewall rules. Default: none, or all ports closed if the original may have rules. */
  readonly allow?: Allow | undefined;
  /** For each worker with QEMU, the machine types that it has. */
  readonly machineTypes?: readonly (readonly string[])[] | undefined;
}

export interface Mapped {
  readonly spec: VmSpec;
  readonly omitted: readonly Omitted[];
}

/** Sizes of the disks in the order of the description, and how the first one boots. */
export interface FoundDisks {
  readonly sizesMib: readonly number[];
  readonly boot: DiskBoot;
}

const userNetwork = "user";

export function specFrom(vm: ForeignVm, { sizesMib, boot }: FoundDisks, mapping: Mapping): Mapped {
  const omitted: Omitted[] = [];
  const name = mapping.name ?? nameFrom(vm.name);
  if (name === "")
    throw new UserError("INVALID_ARGUMENT", `the name ${JSON.stringify(vm.name)} has no letter from a to z`, {
      next: withFlags`Give a name with ${flag("name")}.`,
    });
  if (mapping.name === undefined && name !== vm.name)
    omitted.push({ line: 0, what: `name ${vm.name}`, why: `names have a-z, 0-9 and '-', so the VM is called ${name}` });
  const { nics, omitted: networks } = nicsFrom(vm.nics, mapping.networks);
  const disks = disksFrom(vm.disks, sizesMib);
  const spec: VmSpec = {
    name: name as VmSpec["name"],
    driver: "qemu",
    cpus: vm.cpus,
    memoryMib: vm.memoryMib,
    diskMib: sizesMib.reduce((sum, mib) => sum + mib, 0),
    image: "default" as VmSpec["image"],
    boot,
    ...(disks.length > 1 ? { disks } : {}),
    ...(nics.length === 0 ? {} : { nics }),
    ...(vm.labels.length === 0 ? {} : { labels: [...vm.labels].sort() }),
    ...(vm.restartsOnFailure ? { restart: { when: "on-failure", limit: 0, backoffMs: 1_000 } } : {}),
    ...(vm.description === "" ? {} : { description: shortened(vm.description) }),
  };
  const firmware = boot.firmware === "uefi" ? { firmware: "uefi" as const } : {};
  const access = accessOf(vm, nics, mapping);
  const { pc, omitted: ofMachine } = pcFor(vm, boot, mapping);
  const whole = { ...spec, ...firmware, ...pc, ...vm.operation, ...access.settings };
  const ofNetworks = [...networks, ...access.omitted, ...renamedInterfaces(nics)];
  const all = [...omitted, ...ofNetworks, ...lostSerials(vm.disks, spec), ...ofMachine, ...vm.omitted];
  return { spec: needsNvram(whole) ? withNvramFirst(whole) : whole, omitted: [...all] };
}

/** The VM keeps its machine type only if it can then run on every worker. */
function pcFor({ pc }: ForeignVm, boot: DiskBoot, { machineTypes = [] }: Mapping) {
  const { machineType, ...others } = pc;
  if (machineType === undefined || machineTypes.every((types) => types.includes(machineType)))
    return { pc, omitted: [] };
  const why = `the QEMU of a worker lacks it, so the VM gets ${boot.machine}; \`vm set --machine-type\` changes that`;
  return { pc: others, omitted: [{ line: 0, what: `machine type ${machineType}`, why }] };
}

/** The VM gets no more access than the original. */
function accessOf(vm: ForeignVm, nics: readonly Nic[], { allow }: Mapping) {
  const isClosed = allow === undefined && vm.isFiltered === true;
  const rules = isClosed ? [allowNone] : allow && copyOfAllow(allow);
  const why = "the file lacks them, so all ports are closed; `vm set --allow` opens some";
  return {
    settings: { ...(nics.length === 0 && { offline: true }), ...(isFiltered(rules) && { allow: rules }) },
    omitted: isClosed ? [{ line: 0, what: "firewall rules", why }] : [],
  };
}

/** Linux names an interface by its PCI address, and no address of another program can be kept. */
function renamedInterfaces(nics: readonly Nic[]): readonly Omitted[] {
  const why =
    "Linux gives them other names here, such as enp0s4 for ens18, and may start without a network. " +
    "In the guest, match each interface by its MAC address, or write the new name into its network configuration";
  return nics.length === 0 ? [] : [{ line: 0, what: "names of the network interfaces", why }];
}

/** The serial number of a disk is its name. */
function lostSerials(found: readonly ForeignDisk[], { disks }: VmSpec): readonly Omitted[] {
  return found.flatMap(({ device, serial = "" }, index) => {
    const name = disks?.[index]?.name ?? "root";
    const why = `the guest sees the serial number ${name}, so its path in /dev/disk/by-id changes`;
    return serial === "" || serial === name ? [] : [{ line: 0, what: `${device}: serial ${serial.slice(0, 40)}`, why }];
  });
}

const descriptionBytes = 4_096;

/** Truncates `text` to `descriptionBytes` without splitting a character. */
function shortened(text: string): string {
  const bytes = Buffer.from(text);
  return bytes.length <= descriptionBytes
    ? text
    : bytes
        .subarray(0, descriptionBytes)
        .toString()
        .replace(/\ufffd$/, "");
}

/** The names that libvirt, VirtualBox and VMware give to their networks with outbound NAT. */
const natNetwork = /^(?:user|default|nat)$/i;

/**
 * Only one interface can be on the user network. It takes the place of a network with NAT. Any other network that is no
 * bridge may be isolated, so its interface is left out.
 */
function nicsFrom(
  found: readonly ForeignNic[],
  networks: ReadonlyMap<string, string>,
): { readonly nics: readonly Nic[]; readonly omitted: readonly Omitted[] } {
  const omitted: Omitted[] = [];
  const nics: Nic[] = [];
  for (const { network, otherName = network, isBridge, vlan, mac } of found) {
    const given = networks.get(network) ?? networks.get(otherName);
    const bridge = given ?? (isBridge ? network : natNetwork.test(network) ? userNetwork : undefined);
    const own = mac === undefined ? {} : { mac };
    const omit = (why: string): void =>
      void omitted.push({
        line: 0,
        what: `network ${network}`,
        why: `${why}; give a bridge with --bridge ${network}=NAME`,
      });
    if (bridge === undefined) omit("it may be isolated, so the interface is left out");
    else if (bridge !== userNetwork) nics.push({ bridge, ...(vlan === undefined ? {} : { vlan }), ...own });
    else if (nics.some((nic) => nic.bridge === undefined)) omit("a VM is on the user network once");
    else {
      nics.push(own);
      if (network !== userNetwork && given === undefined) omit("the VM is on QEMU's user network");
    }
  }
  return { nics, omitted };
}

const diskName = /^[a-z0-9]([a-z0-9-]{0,18}[a-z0-9])?$/;

/** Each disk keeps the serial number that the guest knows, if possible. */
function disksFrom(found: readonly ForeignDisk[], sizesMib: readonly number[]): readonly VmDisk[] {
  const names = new Set<string>();
  let offsetMib = 0;
  return found.map(({ device, serial = "" }, index) => {
    const wanted = [serial, index === 0 ? "root" : device.toLowerCase(), `disk${index}`];
    const name = wanted.find((one) => diskName.test(one) && one !== "seed" && !names.has(one)) ?? `disk-${index}`;
    names.add(name);
    const diskMib = sizesMib[index] ?? 0;
    offsetMib += diskMib;
    return { name, port: index, offsetMib: offsetMib - diskMib, diskMib };
  });
}
