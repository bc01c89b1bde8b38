/**
 * The slot of a network interface is its identity. It decides the default MAC address and the place on the bus, by
 * which guests configure their interfaces. Users give only a list, so a change of the list must find out which
 * interfaces stay. Without `nicSlots`, the slot of an interface is its position in the list.
 */

import type { Nic, VmSpec } from "../records.ts";
import { nicsOf } from "./nic.ts";
import { linkOf, nicCopy, nicLimit } from "./vm-network.ts";

type Slotted = Nic & { readonly slot: number };

/** The signs that an interface is a former one, the strongest first. */
const signs: readonly ((nic: Nic) => string | undefined)[] = [
  (nic) => JSON.stringify(nicCopy(nic)),
  ({ mac }) => mac,
  (nic) => nic.addresses && `${linkOf(nic)} ${nic.addresses[0]}`,
  linkOf,
];

function slottedNics(spec: VmSpec): readonly Slotted[] {
  return nicsOf({ ...spec, offline: false }).map((nic, index) => ({ ...nic, slot: nic.slot ?? index }));
}

/**
 * Returns `wanted` with the slots that its interfaces have in `before`, or else in the process that still runs with
 * `present`. An unknown interface in the position of one that leaves replaces it. Others get a slot that was free.
 */
export function withKeptSlots(wanted: VmSpec, before: VmSpec, present: VmSpec): VmSpec {
  const { nicSlots: _, ...plain } = wanted;
  const nics = slottedNics(plain);
  const former = slottedNics(before);
  const known = [...former, ...slottedNics(present)];
  const slots: (number | undefined)[] = nics.map(() => undefined);
  const assign = (candidatesOf: (nic: Nic, index: number) => readonly Pick<Slotted, "slot">[]): void => {
    for (const [index, nic] of nics.entries())
      slots[index] ??= candidatesOf(nic, index).find(({ slot }) => !slots.includes(slot))?.slot;
  };
  for (const sign of signs) assign((nic) => known.filter((one) => sign(nic) !== undefined && sign(one) === sign(nic)));
  assign((_nic, index) => former.slice(index, index + 1));
  const all = Array.from({ length: nicLimit }, (_item, slot) => ({ slot }));
  assign(() => [...all.filter(({ slot }) => known.every((one) => one.slot !== slot)), ...all]);
  return slots.every((slot, index) => slot === index) ? plain : { ...plain, nicSlots: slots as number[] };
}
