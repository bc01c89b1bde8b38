/**
 * The attributes that only the cluster knows of a VM, and which changes make them unknown in a plan. An unknown value
 * updates or replaces every resource that uses it, so each one stays unless the apply itself can change it. The next
 * refresh finds what a failover or the guest has changed meanwhile.
 */

import { parseNic } from "../../client/settings/network.ts";
import { flagsOf } from "../../client/settings/setting-forms.ts";
import { settingNames, vmSettings } from "../../core/state-machine/model/vms/vm-settings.ts";
import { type Attribute, type Change, computed, textList } from "./attributes.ts";
import { textIn, type Values } from "./values.ts";

/** Attributes whose changes may wait for the next start. A health check waits if the change of its port does. */
const mayWait = settingNames
  .filter((setting) => vmSettings[setting].needs === "next-start" || setting === "health")
  .flatMap(flagsOf)
  .map((flag) => flag.replaceAll("-", "_"));

const ofAddresses = ["network", "offline"];

const listIn = (values: Values, name: string): readonly string[] => (values[name] ?? []) as readonly string[];

function isStopped(state: Values): boolean {
  return state["start"] === false && ["pending", "stopped", "failed"].includes(textIn(state, "state"));
}

/** Whether the change starts or stops the VM. A rename does, because a running VM must be stopped for it. */
function startsOrStops({ prior, changed }: Change): boolean {
  return changed.includes("start") || (changed.includes("name") && !isStopped(prior));
}

function mayGetOtherAddresses(change: Change): boolean {
  const { prior, changed } = change;
  const hasOtherNetwork = [...changed, ...listIn(prior, "pending")].some((name) => ofAddresses.includes(name));
  if (startsOrStops(change)) return hasOtherNetwork || !hasOnlyFixedAddresses(prior);
  // A running guest keeps its interfaces until its next start.
  return hasOtherNetwork && isStopped(prior);
}

/** Whether all addresses of the VM follow from its settings, and none is reported by the running guest. */
function hasOnlyFixedAddresses(state: Values): boolean {
  if (state["offline"] === true) return true;
  const given = listIn(state, "network");
  const nics = (given.length === 0 ? ["user"] : given).map(parseNic);
  if (nics.some(({ bridge, addresses }) => bridge !== undefined && addresses === undefined)) return false;
  const inNetworks = nics.filter(({ network }) => network !== undefined);
  const onBridges = nics.flatMap(({ bridge, addresses = [] }) => (bridge === undefined ? [] : addresses));
  // The address on the user network is not listed if the VM also has one in a cluster network.
  const others = inNetworks.length > 0 ? inNetworks : nics.filter(({ bridge }) => bridge === undefined);
  return listIn(state, "addresses").length === others.length + onBridges.length;
}

export const statusAttributes: readonly Attribute[] = [
  computed("id", "string", "The uuid of the VM, by which the provider finds it."),
  computed(
    "worker",
    "string",
    "Worker that has the VM. A migration or a failover changes it.",
    (change) => startsOrStops(change) && change.planned["start"] !== false,
  ),
  computed("state", "string", "State as `vm status` shows it, such as running or stopped.", ({ changed }) =>
    changed.some((name) => name === "start" || name === "name"),
  ),
  computed("addresses", textList, "IP addresses of the guest, as far as they are known.", mayGetOtherAddresses),
  computed(
    "pending",
    textList,
    "Settings that wait for the next start.",
    (change) =>
      (startsOrStops(change) && listIn(change.prior, "pending").length > 0) ||
      (!isStopped(change.prior) && change.changed.some((name) => mayWait.includes(name))),
  ),
];
