/** The addresses and published ports that a VM in networks holds exclusively in the cluster, in trace format. */

import { hostOf } from "../../../../base/ip-address.ts";
import { portNic } from "./nic.ts";
import type { PublishedPort, VmRecord, VmSpec } from "../records.ts";
import { reservedSpecs } from "../vms/vm-size.ts";

export interface Claims {
  /** `ending`: only the present process has the address. */
  readonly addresses: readonly { readonly network: string; readonly address: string; readonly ending?: true }[];
  readonly ports: readonly Omit<PublishedPort, "guestPort">[];
}

/** Returns undefined if the VM is in no network. */
export function claimsOf(vm: VmRecord): Claims | undefined {
  if (vm.spec.nics === undefined && vm.next?.settings?.nics == null) return undefined;
  const specs = reservedSpecs(vm);
  const [present = [], wanted = present] = specs.map(addressesIn);
  const ending = present.filter((one) => !wanted.some((other) => JSON.stringify(one) === JSON.stringify(other)));
  const addresses = [...wanted, ...ending.map((one) => ({ ...one, ending: true as const }))];
  if (addresses.length === 0) return undefined;
  const published = specs.flatMap((spec) => (portNic(spec) === undefined ? [] : (spec.publish ?? [])));
  const ports = published.map(({ protocol, address, port }) => ({ protocol, address, port }));
  return { addresses, ports: [...new Map(ports.map((port) => [JSON.stringify(port), port])).values()] };
}

function addressesIn({ nics = [] }: VmSpec): Claims["addresses"] {
  return nics.flatMap(({ network, addresses = [] }) =>
    network === undefined ? [] : addresses.map((address) => ({ network, address: hostOf(address) })),
  );
}
