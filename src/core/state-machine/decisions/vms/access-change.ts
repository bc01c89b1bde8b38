/**
 * Decides which changes of its access a running guest gets at once, and records their confirmation (`not-in-force.ts`).
 * Whatever narrows the access does. An interface cannot leave a running machine, so its link goes down until the next
 * start. The replacement of an interface waits, because the guest would otherwise have neither of the two.
 */

import { accept, type Decision, refuse } from "../../model/decision.ts";
import { isOnUserNetwork, listedNics, portNic } from "../../model/networks/nic.ts";
import type { Nic, PublishedPort, VmRecord, VmSpec } from "../../model/records.ts";
import { type AccessReport, accessSettings } from "../../model/vms/not-in-force.ts";
import { differingSettings, type SettingName } from "../../model/vms/vm-settings.ts";
import { withNextSettings } from "../../model/vms/vm-size.ts";
import { recordVmEvent } from "../../state/events.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";
import { answerFor, noSuchVm } from "./vm-answer.ts";

/** A confined QEMU gets the right to listen below this port only at its launch. */
const firstUnprivilegedPort = 1_024;

const isSame = (one: unknown, other: unknown): boolean => JSON.stringify(one) === JSON.stringify(other);

/** Returns the published ports of `wanted` that a process with `spec` can have. */
export function portsAtOnce(spec: VmSpec, wanted: VmSpec): readonly PublishedPort[] {
  const { publish: present = [] } = spec;
  const way = portWayOf(spec);
  const isLow = ({ port }: PublishedPort): boolean => port < firstUnprivilegedPort;
  const canOpen = (port: PublishedPort): boolean =>
    way !== undefined && way === portWayOf(wanted) && (way !== "" || !isLow(port) || present.some(isLow));
  return (wanted.publish ?? []).filter((port) => canOpen(port) || present.some((other) => isSame(port, other)));
}

/** Returns the private network through which published ports lead, or "" for the user network. */
function portWayOf(spec: VmSpec): string | undefined {
  return portNic(spec)?.network ?? (listedNics(spec).some(isOnUserNetwork) ? "" : undefined);
}

/**
 * Returns the indexes of the interfaces of `spec` that `wanted` has removed. Those in `known` are without a link
 * already, and get none back for being replaced.
 */
export function removedInterfaces(spec: VmSpec, wanted: VmSpec, known: readonly number[] = []): readonly number[] {
  const present = listedNics(spec);
  const lost = new Set(present.keys());
  let added = listedNics(wanted);
  const isOnSameNetwork = (one: Nic, other: Nic): boolean =>
    one.bridge === other.bridge && one.vlan === other.vlan && one.network === other.network;
  for (const matches of [isSame, isOnSameNetwork])
    added = added.filter((nic) => {
      const index = [...lost].find((one) => matches(present[one] ?? {}, nic));
      return index === undefined || !lost.delete(index);
    });
  const replaced = [...lost].filter((index) => !known.includes(index)).slice(0, added.length);
  return [...lost].filter((index) => !replaced.includes(index));
}

/** Returns the settings whose access differs for the present process. */
function changedAccess(before: VmRecord, after: VmRecord): readonly SettingName[] {
  const ofLinks = differingSettings(withNextSettings(before).spec, withNextSettings(after).spec).filter(
    (name) => (name === "network" || name === "offline") && !isSame(before.next?.unplugged, after.next?.unplugged),
  );
  return [...differingSettings(before.spec, after.spec), ...ofLinks].filter((name) => accessSettings.includes(name));
}

/** Marks what the entry `index` changes in the access of a running guest. Only QEMU's guests have these settings. */
export function withUnconfirmed(before: VmRecord, after: VmRecord, index: number): VmRecord {
  const changed = after.spec.driver === "qemu" ? changedAccess(before, after) : [];
  if (changed.length === 0) return after;
  const all = [...(before.unconfirmed?.settings ?? []), ...changed];
  return { ...after, unconfirmed: { index, settings: accessSettings.filter((name) => all.includes(name)) } };
}

export function decideAccessReport(state: ReplicatedState, report: AccessReport): Decision {
  const vm = state.vms.get(report.name);
  if (vm === undefined) return noSuchVm(report.name);
  const { name } = vm.spec;
  if (report.uuid !== vm.uuid) return refuse("CONFLICT", "report-uuid-differs", name, vm.uuid, report.uuid);
  if (report.node !== vm.owner) return refuse("CONFLICT", "report-owner-differs", name, vm.owner, report.node);
  const { unconfirmed, ...record } = vm;
  if (unconfirmed?.index !== report.index) return accept(answerFor(vm, false));
  const event = recordVmEvent(state, vm, "changed", phrase("access-confirmed", unconfirmed.settings.join(", ")));
  return accept(answerFor(record, true), { table: "vm", key: name, record }, event);
}
