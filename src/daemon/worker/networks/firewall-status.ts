/** Reads back which firewall rules are in force for a running guest, on each of its networks. */

import { within } from "../../../base/time-limits.ts";
import {
  type Allow,
  allowAll,
  allowNone,
  closedPorts,
  copyOfAllow,
} from "../../../core/state-machine/model/networks/firewall.ts";
import { isOverlay, nicsOf, portNic, tapOf } from "../../../core/state-machine/model/networks/nic.ts";
import type { PublishedPort, VmSpec } from "../../../core/state-machine/model/records.ts";
import { fallBack } from "../../../base/os/expected-errors.ts";
import type { TracedRules } from "../../../trace/lines/traced-observation.ts";
import type { RunDir, VmHandle } from "../../../drivers/driver.ts";
import { allowIn, type FoundFilter } from "../../../drivers/network/firewall-listing.ts";
import { machineFirewall } from "../../../drivers/network/tap-firewall.ts";
import { tapPortsOf } from "../../../drivers/qemu/network/tap.ts";
import type { LocalNetworks } from "./local-networks.ts";

export interface NetworkFirewall {
  /** For people, such as `bridge br0`. */
  readonly network: string;
  /** What is in force. Empty: that is unknown, or all frames are dropped. */
  readonly allow: Allow;
  /** Why these are not the rules of the VM. Absent: they are. */
  readonly problem?: string;
}

export interface FirewallHere {
  /** The rules of the VM in the state of its worker. */
  readonly wanted: Allow;
  readonly networks: readonly NetworkFirewall[];
}

export interface FirewallSources {
  readonly handle: Pick<VmHandle, "identity" | "forwards">;
  readonly dir: RunDir;
  readonly networks: Pick<LocalNetworks, "readFilter">;
  /** Why the worker has failed to set the rules. */
  readonly problem: string | undefined;
}

/** Another daemon waits three seconds for the whole status of a VM. */
const readMs = 1_500;
const userNetwork = "user network";
const notYet = "its worker has not set the rules yet";
const notRead = "its worker could not read the rules back";

export async function firewallHere(spec: VmSpec, sources: FirewallSources): Promise<FirewallHere> {
  const { handle, dir, networks, problem = notYet } = sources;
  const wanted = spec.allow ?? [allowAll];
  const ofTap = async (network: string, reading: Promise<FoundFilter | undefined>): Promise<NetworkFirewall> =>
    filterStatus(network, await within(readMs, reading, undefined), wanted, problem);
  const onBridges = (await tapPortsOf(dir, nicsOf(spec))).map(({ tap, bridge }) =>
    ofTap(
      `bridge ${bridge}`,
      machineFirewall.read([tap]).then((filters) => filters.get(tap)),
    ),
  );
  const inNetworks = nicsOf(spec)
    .filter(isOverlay)
    .map((nic) =>
      ofTap(`network ${nic.network}`, networks.readFilter(nic.network ?? "", tapOf(nic, handle.identity.uuid))),
    );
  const forwarded = spec.publish === undefined || portNic(spec) !== undefined ? undefined : handle.forwards?.list();
  const onUserNetwork = (forwarded === undefined ? [] : [forwarded]).map(async (reading) =>
    forwardStatus(spec, await within(readMs, reading.catch(fallBack(undefined, "UserError")), undefined), problem),
  );
  return { wanted, networks: await Promise.all([...onBridges, ...inNetworks, ...onUserNetwork]) };
}

/** Returns the rules in force beside those of the state, so that another program can compare them. */
export async function rulesHere(spec: VmSpec, sources: FirewallSources): Promise<readonly TracedRules[]> {
  const { wanted, networks } = await firewallHere(spec, sources);
  return networks.map(({ network, allow }) => ({
    network,
    wanted: network === userNetwork ? rulesFor(openPorts(spec)) : wanted,
    found: allow,
  }));
}

function openPorts(spec: VmSpec): readonly PublishedPort[] {
  const closed = closedPorts(spec);
  return (spec.publish ?? []).filter((port) => !closed.includes(port));
}

function filterStatus(network: string, found: FoundFilter | undefined, wanted: Allow, reason: string): NetworkFirewall {
  if (found?.isKnown !== true) return { network, allow: [], problem: reason === notYet ? notRead : reason };
  const allow = allowIn(found);
  if (allow === null) return { network, allow: [], problem: `all inbound traffic is dropped; ${reason}` };
  const isWhole = allow.join() === wanted.join() && (found.listing === null || found.hasMarkFilter);
  return { network, allow, ...(!isWhole && { problem: reason }) };
}

/** Only published ports enter there, so the rules in force are the ports of the guest to which QEMU forwards. */
function forwardStatus(spec: VmSpec, forwards: readonly PublishedPort[] | undefined, reason: string): NetworkFirewall {
  const network = userNetwork;
  if (forwards === undefined) return { network, allow: [], problem: notRead };
  const open = openPorts(spec);
  const allow = rulesFor(forwards);
  const isWhole = forwards.length === open.length && allow.join() === rulesFor(open).join();
  return { network, allow, ...(!isWhole && { problem: reason }) };
}

function rulesFor(ports: readonly PublishedPort[]): Allow {
  return ports.length === 0 ? [allowNone] : copyOfAllow(ports.map((port) => `${port.protocol}:${port.guestPort}`));
}
