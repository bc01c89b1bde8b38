/**
 * The identity of a guest for cloud-init, which repeats the first boot when the instance id changes. By default, this
 * id is the uuid of the VM. A restored VM has a new uuid, so its metadata names the original VM. The metadata is a part
 * of the specification, so it follows the VM to each worker and backup.
 *
 * The metadata of a clone, and of a VM that is restored beside its original, also has a machine ID for the guest.
 */

import type { CloudInit } from "./cloud-init.ts";
import { isOnUserNetwork, isOverlay, macOf, nicsOf } from "../networks/nic.ts";
import type { Nic, VmSpec } from "../records.ts";

/** The VM in which the guest had its first boot. */
export interface Origin {
  readonly uuid: string;
  /** The MAC addresses for which cloud-init has configured the network there. */
  readonly macs: readonly string[];
}

type Guest = Pick<VmSpec, "driver" | "network" | "nics" | "nicSlots" | "offline" | "cloudInit">;
type MetaData = Readonly<Record<string, unknown>>;

const originKey = "blixard-origin";
const idKey = "instance-id";
const machineIdKey = "blixard-machine-id";

export function metaDataOf(cloudInit: CloudInit | undefined): MetaData {
  return JSON.parse(cloudInit?.metaData ?? "{}") as MetaData;
}

function withMetaData(cloudInit: CloudInit, data: MetaData): CloudInit {
  const { metaData: _, ...others } = cloudInit;
  return Object.keys(data).length === 0 ? others : { ...others, metaData: JSON.stringify(data) };
}

/** Returns the origin of a restored VM. Users can write any metadata, so it is checked. */
export function originOf(cloudInit: CloudInit | undefined): Origin | undefined {
  const { uuid, macs } = (metaDataOf(cloudInit)[originKey] ?? {}) as Partial<Record<keyof Origin, unknown>>;
  const isMac = (mac: unknown): mac is string => typeof mac === "string" && /^[0-9a-f:]{17}$/.test(mac);
  const isValid = typeof uuid === "string" && /^[0-9a-f-]{36}$/.test(uuid) && Array.isArray(macs) && macs.every(isMac);
  return isValid ? { uuid, macs } : undefined;
}

/** Returns the origin of the VMs that are restored from a backup of this VM. */
export function originFor(spec: Guest, uuid: string): Origin {
  return originOf(spec.cloudInit) ?? { uuid, macs: guestNics(spec, uuid).map(({ mac }) => mac) };
}

/** An id that the user has given has precedence, as it had in the original. */
export function withOrigin(cloudInit: CloudInit, origin: Origin): CloudInit {
  return withMetaData(cloudInit, { [idKey]: origin.uuid, ...metaDataOf(cloudInit), [originKey]: origin });
}

/** Returns the machine ID that the guest of a copy gets. It is checked, because it becomes a part of a script. */
export function machineIdOf(cloudInit: CloudInit | undefined): string | undefined {
  const id = metaDataOf(cloudInit)[machineIdKey];
  return typeof id === "string" && /^[0-9a-f]{32}$/.test(id) ? id : undefined;
}

/** Returns settings with which the guest makes its machine ID of this uuid, as systemd does on a new VM. */
export function withMachineId(cloudInit: CloudInit, uuid: string): CloudInit {
  return withMetaData(cloudInit, { ...metaDataOf(cloudInit), [machineIdKey]: uuid.replaceAll("-", "") });
}

/** Returns a text that two VMs share if their guests have the same machine ID. Undefined means the uuid of the VM. */
export function guestIdOf(cloudInit: CloudInit | undefined): string | undefined {
  return machineIdOf(cloudInit) ?? originOf(cloudInit)?.uuid;
}

/** Returns the settings as the user has given them. */
export function withoutOrigin(cloudInit: CloudInit): CloudInit {
  if (guestIdOf(cloudInit) === undefined) return cloudInit;
  const { [originKey]: _, [machineIdKey]: __, ...data } = metaDataOf(cloudInit);
  const { [idKey]: id, ...others } = data;
  return withMetaData(cloudInit, id === originOf(cloudInit)?.uuid ? others : data);
}

/** Returns the settings that the user has given, with the origin and the machine ID of `present`, in the same order. */
export function withIdentityOf(present: CloudInit | undefined, given: CloudInit): CloudInit {
  if (guestIdOf(present) === undefined) return given;
  const origin = originOf(present);
  const identity = Object.entries(metaDataOf(present)).filter(([key]) => key === originKey || key === machineIdKey);
  return withMetaData(given, {
    ...(origin && { [idKey]: origin.uuid }),
    ...metaDataOf(given),
    ...Object.fromEntries(identity),
  });
}

/** Returns the settings without the metadata that names one machine. */
export function withoutIdentity(cloudInit: CloudInit): CloudInit {
  const { [originKey]: _, [idKey]: __, "local-hostname": ___, ...data } = metaDataOf(cloudInit);
  return withMetaData(cloudInit, data);
}

export function instanceIdOf({ cloudInit }: Guest, uuid: string): string {
  return String(metaDataOf(cloudInit)[idKey] ?? uuid);
}

/**
 * Returns the interfaces of a VM with their MAC addresses. Each VM has a user network of its own, so there a restored
 * VM has the address of its origin.
 */
export function guestNics(spec: Guest, uuid: string): readonly (Nic & { readonly mac: string })[] {
  const first = originOf(spec.cloudInit)?.uuid ?? uuid;
  return nicsOf(spec).map((nic, index) => ({ ...nic, mac: macOf(nic, index, isOnUserNetwork(nic) ? first : uuid) }));
}

/**
 * Returns whether the guest gets settings for its first boot. A system that was set up elsewhere, or is installed from
 * an ISO image, would take them for those of a new machine, and change its keys and its name. So it gets only what the
 * user defines.
 */
export function needsSeed(
  { boot, cloudInit, nics = [] }: VmSpec,
  image: { readonly boot?: unknown; readonly iso?: unknown } = {},
): boolean {
  if ((boot ?? image.boot) === undefined) return false;
  return (
    (boot === undefined && image.iso === undefined) ||
    cloudInit !== undefined ||
    nics.some((nic) => nic.addresses !== undefined && !isOverlay(nic))
  );
}
