/**
 * What guests on the user network reach of the nodes, from level 10 on. Their packets have the address of their worker,
 * so no firewall of another node can tell them from those of a member. Therefore each worker refuses them itself
 * (`node-wall.ts`), and needs the addresses of all members for that.
 */

import { UserError } from "../../../../base/errors.ts";
import { parseIp } from "../../../../base/ip-address.ts";
import { type Check, isIdentifier, isListOf, isMessage, isName, isTrue, type Shape, shape } from "../check-value.ts";
import type { NodeId } from "../names.ts";
import { type PortRange, portRangesIn } from "./port-ranges.ts";

export type Protocol = "tcp" | "udp";

export interface GuestAccessRecord {
  /** The exceptions, as `exceptionIn` reads them. */
  readonly allowed?: readonly string[];
  /** An upgraded cluster only names the connections that it would refuse until this date. */
  readonly trialUntilMs?: number;
}

/** By the id of the node. A node that listens on loopback has no row: all members are on its machine. */
export interface NodeAddressRecord {
  readonly addresses: readonly string[];
  /** The published ports of private networks that another program holds there, such as `tcp 22`. */
  readonly takenPorts?: readonly string[];
}

export type GuestAccessCommand =
  | ({ readonly kind: "node-addresses"; readonly node: NodeId } & NodeAddressRecord)
  | {
      readonly kind: "guest-access";
      readonly allow?: readonly string[];
      readonly remove?: readonly string[];
      /** Ends the trial. */
      readonly enforces?: true;
    };

export const trialMs = 7 * 86_400_000;
export const mostExceptions = 64;
export const mostNodeAddresses = 1_024;

export interface Exception {
  /** Absent: every node. */
  readonly node?: string;
  readonly protocol: Protocol;
  readonly ports: PortRange;
}

/** Ports of these addresses that guests may use. */
export interface Opening {
  readonly addresses: readonly string[];
  readonly protocol: Protocol;
  readonly ports: readonly PortRange[];
}

/** What a worker must enforce. */
export interface WallPlan {
  /** Those of all members. */
  readonly addresses: readonly string[];
  readonly openings: readonly Opening[];
  readonly isEnforced: boolean;
  /** The data addresses among them. They have no openings, and no trial. */
  readonly closed: readonly string[];
}

/** Reads `[NODE:]PORT[-PORT][/udp]`. Returns null if the text is not valid. */
export function exceptionIn(text: string): Exception | null {
  const [, node, range = "", protocol] = /^(?:([^:]+):)?([\d-]+)(?:\/(tcp|udp))?$/.exec(text) ?? [];
  const [ports] = portRangesIn(range) ?? [];
  if (ports === undefined || (node !== undefined && isName(node) !== null)) return null;
  return { ...(node !== undefined && { node }), protocol: protocol === "udp" ? "udp" : "tcp", ports };
}

export function exceptionText({ node, protocol, ports: { first, last } }: Exception): string {
  return `${node === undefined ? "" : `${node}:`}${first}${last === first ? "" : `-${last}`}/${protocol}`;
}

export function parseException(text: string): Exception {
  const exception = exceptionIn(text.trim());
  if (exception !== null) return exception;
  throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(text.slice(0, 80))} is not an exception for guests`, {
    next: "Give [NODE:]PORT[-PORT][/udp], such as n2:445, or 9100 for every node.",
  });
}

export function isOpened({ openings }: WallPlan, address: string, protocol: string, port: number): boolean {
  return openings.some(
    (opening) =>
      opening.protocol === protocol &&
      opening.addresses.includes(address) &&
      opening.ports.some(({ first, last }) => port >= first && port <= last),
  );
}

const isAddress: Check = (value) =>
  typeof value === "string" && parseIp(value) !== null ? null : "must be an IP address";
const isException: Check = (value) => {
  const exception = typeof value === "string" ? exceptionIn(value) : null;
  return exception !== null && exceptionText(exception) === value ? null : "must be such as n2:445/tcp";
};
const areExceptions = isListOf(isException, mostExceptions);

export const guestAccessShapes: readonly (readonly [GuestAccessCommand["kind"], Shape])[] = [
  [
    "node-addresses",
    shape(
      { kind: isMessage, node: isIdentifier, addresses: isListOf(isAddress, mostNodeAddresses) },
      { takenPorts: isListOf(isMessage, mostNodeAddresses) },
    ),
  ],
  ["guest-access", shape({ kind: isMessage }, { allow: areExceptions, remove: areExceptions, enforces: isTrue })],
];
