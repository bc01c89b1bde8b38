/**
 * What the state asks of one worker for one network. It is derived (`core/worker/networks.ts`), never stored. Data
 * only.
 */

import type { NodeId, PublishedPort } from "../records.ts";

export interface NetworkPlan {
  readonly name: string;
  /** Id of the VXLAN. */
  readonly number: number;
  readonly isEncrypted: boolean;
  /** UDP port of the VXLAN on all machines. */
  readonly port: number;
  readonly range: string;
  /** The half of the range in which workers have their addresses. */
  readonly workerRange: string;
  /** Where guests find DHCP and DNS, on whichever worker they run. */
  readonly serviceAddress: string;
  readonly self: NetworkMember;
  /** The other workers in the network. They get the packets whose receiver the kernel does not know. */
  readonly peers: readonly NetworkMember[];
  /** The guests that may run on this worker. */
  readonly guests: readonly LocalGuest[];
  /** The host of each VM, by its MAC address. It is used only to delete stale forwarding entries. */
  readonly places: Readonly<Record<string, string>>;
  /** Addresses by the names of network and VM: of this network, and of the others that the guests here are in. */
  readonly names: Readonly<Record<string, Readonly<Record<string, string>>>>;
  readonly ports: readonly NetworkPort[];
}

/** A worker in a network. */
export interface NetworkMember {
  readonly node: NodeId;
  /** Address of its machine. */
  readonly host: string;
  /** Its addresses inside the network. */
  readonly address: string;
  readonly mac: string;
}

export interface LocalGuest {
  readonly name: string;
  readonly uuid: string;
  readonly tap: string;
  readonly mac: string;
  readonly address: string;
  /** All networks of the guest, whose names it may resolve. */
  readonly networks: readonly string[];
  /** Whether the guest may also resolve external names. */
  readonly hasWayOut: boolean;
  /** Its firewall rules. Absent: it is open. */
  readonly allow?: readonly string[];
}

export interface NetworkPort extends PublishedPort {
  readonly vm: string;
  readonly guestAddress: string;
}

/** What a worker has measured about the network path to another worker. */
export interface PeerProbe {
  readonly node: NodeId;
  /** An ARP packet of the other worker has arrived. It has no checksum. */
  readonly hasArp: boolean;
  /** Size of the largest UDP packet that the other worker has confirmed; 0: none. */
  readonly largestBytes: number;
  readonly hasTcp: boolean;
  /** The largest packet that needs no fragments, if the kernel knows of a limit; otherwise 0. */
  readonly pathMtu: number;
}

/** A published port on which a worker cannot listen. `error` is a code such as EADDRINUSE. */
export interface ClosedPort extends NetworkPort {
  readonly error: string;
}
