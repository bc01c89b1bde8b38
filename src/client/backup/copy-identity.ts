/**
 * Decides whether the guest of a clone or a restored VM gets a machine ID of its own.
 *
 * systemd derives its DHCP identity from `/etc/machine-id`, so two guests with one ID get one address. A copy that runs
 * beside its original therefore needs a new ID. A VM that replaces its original keeps the ID, and with it the address.
 */

import { randomUUID } from "node:crypto";
import type { DaemonSession } from "../session/daemon-session.ts";
import { detailsIn } from "../vms/vm-details.ts";
import { listWorkloads } from "../vms/workload-list.ts";
import type { VmSpec } from "../../core/state-machine/model/records.ts";
import { guestIdOf, needsSeed, withMachineId } from "../../core/state-machine/model/vms/guest-identity.ts";
import type { ImageManifest } from "../../core/state-machine/model/vms/image-record.ts";

/** A system on a disk gets settings for cloud-init, or not. Any other guest has its system in its image. */
export type GuestKind = "seeded" | "unseeded" | "stateless";

export type OwnMachineId = "unneeded" | "by-cloud-init" | "impossible";

interface Identified {
  readonly spec: VmSpec;
  readonly machineId: OwnMachineId;
}

/** `archived` is the manifest of the image, if a backup contains it. */
export async function guestOf(daemon: DaemonSession, spec: VmSpec, archived?: ImageManifest): Promise<GuestKind> {
  const manifest = archived ?? (await manifestOf(daemon, spec));
  if (needsSeed(spec, manifest)) return "seeded";
  return (spec.boot ?? manifest?.boot) === undefined ? "stateless" : "unseeded";
}

async function manifestOf(daemon: DaemonSession, { imageDigest }: VmSpec): Promise<ImageManifest | undefined> {
  if (imageDigest === undefined) return undefined;
  const { images } = await daemon.read((client, options) => client.image.list({ read: { consistent: true } }, options));
  const found = images.find(({ digest }) => digest === imageDigest);
  return found && (JSON.parse(found.manifest) as ImageManifest);
}

/** Returns whether the cluster has the VM of a backup, or one that an earlier restore has put in its place. */
export async function hasOriginal(
  daemon: DaemonSession,
  { uuid, spec }: { readonly uuid: string; readonly spec: VmSpec },
): Promise<boolean> {
  const guestId = guestIdOf(spec.cloudInit) ?? uuid;
  const { vms } = await listWorkloads(daemon, "vm", true);
  return vms.some(
    (vm) =>
      vm.uuid === uuid ||
      vm.name === spec.name ||
      (detailsIn<{ readonly guestId?: string }>(vm)?.guestId ?? vm.uuid) === guestId,
  );
}

export function withOwnMachineId(spec: VmSpec, guest: GuestKind): Identified {
  if (guest !== "seeded") return { spec, machineId: guest === "unseeded" ? "impossible" : "unneeded" };
  const cloudInit = withMachineId(spec.cloudInit ?? {}, randomUUID());
  return { spec: { ...spec, cloudInit }, machineId: "by-cloud-init" };
}

export function withSameMachineId(spec: VmSpec): Identified {
  return { spec, machineId: "unneeded" };
}
