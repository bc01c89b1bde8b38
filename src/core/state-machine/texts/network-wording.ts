/** Texts about networks and addresses of VMs; see `wording.ts`. */

import { flag, withFlags, withHints } from "../../../base/flagged-text.ts";
import { titleOf } from "../../../base/workload-name.ts";
import type { Wording } from "./phrase.ts";
import { stateText } from "./state-text.ts";

export const networkWordings = {
  "vm-without-addresses": (vm: string, observed: string, desired: string) =>
    `${stateText(vm, observed, desired)}; it has no addresses now`,
  "address-taken": (vm: string, address: string, other: string, bridge: string) =>
    `${titleOf(vm)} cannot have the address ${address}: ${titleOf(other)} has it on the bridge ${bridge}, which is one network on all workers`,
  "address-in-network-taken": (vm: string, address: string, other: string, network: string) =>
    withHints(
      `${titleOf(vm)} cannot have the address ${address}: ${titleOf(other)} has it in network ${network}`,
      withFlags`leave the address out, or restore with ${flag("no-address")}, to get a free one`,
    ),
  "address-outside": (address: string, network: string, range: string, first: string, last: string) =>
    `${address} is not an address for VMs in network ${network} (${range}); choose one from ${first} to ${last}, or leave it out`,
  "port-in-cluster-taken": (vm: string, port: string, other: string) =>
    `${titleOf(vm)} cannot publish ${port}: a VM in a network has its ports on every node, and ${titleOf(other)} has this one; choose another port`,
  "network-exists": (name: string) => `network ${name} exists; choose another name`,
  "network-name-reserved": () => "`user` is the name of QEMU's user network; choose another name",
  "network-missing": (name: string) =>
    `there is no network ${name}; \`blixard network list\` shows all, and a bridge of the worker is written bridge=NAME`,
  "too-many-networks": (most: number, ever: number) =>
    `a cluster has at most ${most} networks at a time, and ${ever} in its life`,
  "network-in-use": (name: string, count: number, ...vms: readonly string[]) =>
    `network ${name} is in use by ${count} ${count === 1 ? "VM" : "VMs"} (${vms.join(", ")}${count > vms.length ? ", …" : ""}); give them another network with \`blixard vm set\`, and restart those that run`,
  "network-full": (name: string, count: number) =>
    `network ${name} is full: VMs have all of its ${count} addresses; create a network with a larger range`,
  "network-of-project": (vm: string, name: string, project: string) =>
    `network ${name} is only for VMs of project ${project}; give ${titleOf(vm)} this project, or another network`,
  "project-with-network": (project: string, network: string) =>
    `project ${project} stays while it has the network ${network}; see \`blixard network list\``,
  "network-unencryptable": (name: string, worker: string, reason: string) =>
    `network ${name} cannot be encrypted: on worker ${worker}, ${reason}`,
  "network-range": (range: string) => `range ${range}`,
  "no-free-range": (name: string) =>
    withHints(`no default range is free for network ${name}`, withFlags`give one with ${flag("range")}`),
  "range-overlaps": (range: string, other: string, otherRange: string) =>
    `the range ${range} overlaps ${otherRange} of network ${other}; choose another one`,
  "range-size": (range: string, least: number, most: number) =>
    `the range ${range} must have a prefix length from ${least} to ${most}`,
  "range-misaligned": (range: string, aligned: string) =>
    `${range} is not the beginning of a range; the range around it is ${aligned}`,
  "range-reserved": (range: string, reserved: string) =>
    `the range ${range} overlaps ${reserved}, in which hosts have no addresses; choose one such as 10.100.0.0/16`,
  "range-of-user-network": (range: string, user: string) =>
    `the range ${range} overlaps ${user}, which is the way out of every guest; choose another one`,
  "only-for-pools": (name: string) =>
    withHints(
      withFlags`${flag(name)} is only for a pool on a bridge`,
      withFlags`add ${flag("bridge")}, or leave it out`,
    ),
  "not-for-pools": (name: string) =>
    withHints(withFlags`${flag(name)} is only for private networks`, withFlags`leave it out, or ${flag("bridge")}`),
  "pool-incomplete": () =>
    withFlags`a network on a bridge needs ${flag("range")}, and in ${flag("pool")} the addresses that no other machine uses`,
  "not-a-host": (address: string, range: string) => `${address} is not the address of a host in the range ${range}`,
  "pool-reversed": (first: string, last: string) => `the pool ends before it begins; write ${last}-${first}`,
  "gateway-in-pool": (gateway: string) => `the pool contains the gateway ${gateway}; choose a pool without it`,
  "guest-exception-missing": (exception: string) =>
    `guests have no exception ${exception}; \`blixard cluster guest-access\` lists them`,
  "too-many-guest-exceptions": (most: number) => `guests can have at most ${most} exceptions; use ranges of ports`,
  "data-address-taken": (address: string) => `two nodes would have the data address ${address}; give each its own`,
  "overlay-unknown": () => "has not reported yet whether it can take part in networks",
  "without-overlay": (reason: string) => `cannot take part in networks: ${reason}`,
  "without-encryption": (reason: string) => `cannot take part in encrypted networks: ${reason}`,
  "without-own-address": (network: string, range: string) =>
    `gets no address in network ${network}: the range ${range} is too small for so many workers`,
} as const satisfies Readonly<Record<string, Wording>>;
