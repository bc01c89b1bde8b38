/**
 * Decides what a tap device of a running guest needs. A reload of the network takes all ports off a bridge that its
 * configuration does not list, or makes the bridge anew. The bridge belongs to the operator, so only the tap changes.
 */

import type { Bridges } from "../../network/bridge-warnings.ts";
import type { TapPort } from "./tap.ts";

export type TapNeed =
  | { readonly kind: "nothing" }
  /** `found` says what is wrong, and follows the name of the device. */
  | { readonly kind: "attach"; readonly found: string }
  | { readonly kind: "operator"; readonly problem: string };

export function tapNeed({ links, ports }: Bridges, { tap, bridge, vlan }: TapPort): TapNeed {
  const own = links.find(({ ifname }) => ifname === tap);
  if (own === undefined) return { kind: "nothing" }; // its VM has just ended
  const operator = (problem: string): TapNeed => ({ kind: "operator", problem });
  const { info_kind: kind, info_data: settings } = links.find(({ ifname }) => ifname === bridge)?.linkinfo ?? {};
  if (kind !== "bridge") return operator(`its worker has no bridge ${bridge}; make it again`);
  if (own.master !== undefined && own.master !== bridge)
    return operator(
      `${tap} is a port of ${own.master}, not of ${bridge}; run on its worker: ip link set ${tap} nomaster`,
    );
  // Without the filter, the guest would get the frames of all VLANs.
  if (vlan !== undefined && settings?.vlan_filtering !== 1)
    return operator(
      `${bridge} does not separate VLANs; run on its worker: ip link set ${bridge} type bridge vlan_filtering 1`,
    );
  if (own.master === undefined) return { kind: "attach", found: `was taken off ${bridge}` };
  if (own.flags?.includes("UP") !== true) return { kind: "attach", found: "was down" };
  const vlans = ports.find(({ ifname }) => ifname === tap)?.vlans ?? [];
  const hasVlan = vlan === undefined || vlans.some((one) => one.vlan <= vlan && vlan <= (one.vlanEnd ?? one.vlan));
  return hasVlan ? { kind: "nothing" } : { kind: "attach", found: `had lost VLAN ${vlan}` };
}
