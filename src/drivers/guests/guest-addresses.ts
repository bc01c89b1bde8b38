/** Selects the addresses of a guest that others can use. */

import type { VmSpec } from "../../core/state-machine/model/records.ts";
import { isLocalOnly, parseIp } from "../../base/ip-address.ts";
import { guestNics } from "../../core/state-machine/model/vms/guest-identity.ts";

/** Maximum number of addresses in a report. */
const addressLimit = 16;

/** A network interface as the guest reports it. */
export interface GuestInterface {
  readonly mac: string;
  readonly addresses: readonly string[];
}

/**
 * Returns the addresses on the interfaces of the VM, in their order. A guest has others: for its containers, or valid
 * only on their link.
 */
export function guestAddresses(
  interfaces: readonly GuestInterface[],
  spec: Pick<VmSpec, "driver" | "network" | "nics" | "cloudInit">,
  uuid: string,
): readonly string[] {
  const found = guestNics(spec, uuid).flatMap(({ mac }) =>
    interfaces.filter((one) => one.mac.toLowerCase() === mac).flatMap(({ addresses }) => addresses),
  );
  const usable = found.filter((address) => {
    const ip = parseIp(address);
    return ip !== null && !isLocalOnly(ip);
  });
  return [...new Set(usable)].slice(0, addressLimit);
}
