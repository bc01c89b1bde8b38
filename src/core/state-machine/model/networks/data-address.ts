/**
 * The data address of a node is a second one, at which other nodes fetch bulk data and write replicas. Only the
 * daemons act on it (`daemon/membership/data-network.ts`): no decision of the log depends on it.
 */

import { isIdentifier, isListOf, isMessage, isName, isShape, isTrue, type Shape, shape } from "../check-value.ts";
import type { Name, NodeId } from "../names.ts";

const mostDataAddresses = 1_024;

interface DataReport {
  /** The nodes with a data address whose data takes the first network. Sorted. */
  readonly detours?: readonly NodeId[];
  /** The daemon cannot listen at the address. */
  readonly isUnbound?: true;
}

/** By the id of the node. */
export interface DataAddressRecord extends DataReport {
  /** An IP address with a port. */
  readonly address: string;
}

export interface DataAddressChange {
  readonly node: NodeId;
  readonly name: Name;
  /** Absent: the node has none from now on. */
  readonly address?: string;
}

export type DataAddressCommand =
  | { readonly kind: "data-addresses"; readonly changes: readonly DataAddressChange[] }
  | ({ readonly kind: "data-report"; readonly node: NodeId } & DataAddressRecord);

const change = shape({ node: isIdentifier, name: isName }, { address: isMessage });

export const dataAddressShapes: readonly (readonly [DataAddressCommand["kind"], Shape])[] = [
  ["data-addresses", shape({ kind: isMessage, changes: isListOf(isShape(change), mostDataAddresses) })],
  [
    "data-report",
    shape(
      { kind: isMessage, node: isIdentifier, address: isMessage },
      { detours: isListOf(isIdentifier, mostDataAddresses), isUnbound: isTrue },
    ),
  ],
];
