/**
 * Networks: ranges from which the log gives addresses to VMs (row W11). A network is a private Ethernet across all
 * workers, or a pool of addresses on a bridge of the operator. A private one divides its range:
 *
 *     10.100.0.1                      DHCP and DNS, on every worker
 *     10.100.0.2 – 10.100.127.255     VMs
 *     10.100.128.0 – 10.100.255.254   workers, by their numbers from the end
 */

import { ipv4Number, ipv4Text, rangeOf } from "../../../../base/ip-address.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";
import {
  type Check,
  isCount,
  isIpv4,
  isListOf,
  isMessage,
  isName,
  isShape,
  shape,
  type Shape,
} from "../check-value.ts";
import type { BridgeAddress, Name, WorkerOverlay, WorkerRecord } from "../records.ts";
import { isCidr, isDeviceName, isIp } from "./vm-network.ts";

export interface NetworkSettings {
  /** Such as `10.100.0.0/16`. */
  readonly range: string;
  /** Its VMs get no interface on the user network, which provides outbound NAT. */
  readonly internal?: true;
  readonly encrypted?: true;
  /** Only VMs of this project may join. Absent: all VMs. */
  readonly project?: string;
  /** The network is a pool on this bridge. The fields below are only for pools. */
  readonly bridge?: string;
  readonly vlan?: number;
  readonly pool?: { readonly first: string; readonly last: string };
  readonly gateway?: string;
  readonly dns?: readonly string[];
}

export interface NetworkRecord extends NetworkSettings {
  readonly name: Name;
  /** The VXLAN id. It is never used again, so packets of a deleted network reach no other one. */
  readonly number: number;
  /** The search for a free address continues behind this one, so that a released address is used again last. */
  readonly lastAddress?: string;
}

export type NetworkCommand =
  /** Without a range, a private network gets one that is free. */
  | ({ readonly kind: "network-create"; readonly name: Name } & Partial<NetworkSettings>)
  | { readonly kind: "network-delete"; readonly name: Name };

const isTrue: Check = (value) => (value === true ? null : "must be true");

export const networkShapes: ReadonlyMap<string, Shape> = new Map([
  [
    "network-create",
    shape(
      { kind: isMessage, name: isName },
      {
        range: isCidr,
        internal: isTrue,
        encrypted: isTrue,
        project: isName,
        bridge: isDeviceName,
        vlan: isCount(1, 4094),
        pool: isShape(shape({ first: isIpv4, last: isIpv4 })),
        gateway: isIpv4,
        dns: isListOf(isIp, 8),
      },
    ),
  ],
  ["network-delete", shape({ kind: isMessage, name: isName })],
]);

const hasOverlayFields = isShape(shape({}, { address: isIp, problem: isMessage, noEncryption: isMessage }));

export const isWorkerOverlay: Check = (value) => {
  const problem = hasOverlayFields(value);
  if (problem !== null) return problem;
  const overlay = value as WorkerOverlay;
  return (overlay.address === undefined) === (overlay.problem === undefined) ? "needs an address or a problem" : null;
};

export function copyOfOverlay({ address, problem, noEncryption }: WorkerOverlay): WorkerOverlay {
  return {
    ...(address === undefined ? {} : { address }),
    ...(problem === undefined ? {} : { problem }),
    ...(noEncryption === undefined ? {} : { noEncryption }),
  };
}

export function isSameOverlay(one: WorkerOverlay | undefined, other: WorkerOverlay | undefined): boolean {
  return (
    one?.address === other?.address && one?.problem === other?.problem && one?.noEncryption === other?.noEncryption
  );
}

export const bridgeAddressLimit = 256;

const isFilledAddressList = isListOf(isShape(shape({ bridge: isDeviceName, address: isIp })), bridgeAddressLimit);

/** An empty list says that the worker has no such address any more. */
export const isBridgeAddresses: Check = (value) =>
  Array.isArray(value) && value.length === 0 ? null : isFilledAddressList(value);

export function isSameBridgeAddresses(
  one: readonly BridgeAddress[] = [],
  other: readonly BridgeAddress[] = [],
): boolean {
  return (
    one.length === other.length &&
    one.every(({ bridge, address }, at) => bridge === other[at]?.bridge && address === other[at].address)
  );
}

export function addressesOnBridge(worker: WorkerRecord | undefined, bridge: string): readonly string[] {
  return (worker?.bridgeAddresses ?? []).filter((one) => one.bridge === bridge).map(({ address }) => address);
}

export function prefixOf({ range }: Pick<NetworkSettings, "range">): number {
  return rangeOf(range).bits;
}

/** Returns the first and the last address that a VM can get. */
export function vmAddresses({ range, pool }: NetworkSettings): { readonly first: number; readonly last: number } {
  if (pool !== undefined) return { first: ipv4Number(pool.first), last: ipv4Number(pool.last) };
  const { first, size } = rangeOf(range);
  return { first: first + 2, last: first + size / 2 - 1 };
}

/** Returns the address at which every worker answers DHCP and DNS. */
export function serviceAddress({ range }: Pick<NetworkSettings, "range">): string {
  return ipv4Text(rangeOf(range).first + 1);
}

/** Returns the address of the worker in a private network, or null if the range has none for it. */
export function workerAddress({ range }: Pick<NetworkSettings, "range">, { number }: WorkerRecord): string | null {
  const { last, size } = rangeOf(range);
  return number === undefined || number >= size / 2 ? null : ipv4Text(last - number);
}

/** Returns why the worker cannot take part in the network, or null. The text follows the name of the worker. */
export function overlayProblem(worker: WorkerRecord, network: NetworkRecord): Phrase | null {
  const { name, bridge } = network;
  if (bridge !== undefined) return worker.bridges?.includes(bridge) === true ? null : phrase("without-bridge", bridge);
  const { overlay } = worker;
  if (overlay === undefined) return phrase("overlay-unknown");
  if (overlay.problem !== undefined) return phrase("without-overlay", overlay.problem);
  if (network.encrypted === true && overlay.noEncryption !== undefined)
    return phrase("without-encryption", overlay.noEncryption);
  return workerAddress(network, worker) === null ? phrase("without-own-address", name, network.range) : null;
}
