/**
 * Published ports of workers. Two VMs on a worker cannot have the same port, whether they run or not. A VM in a private
 * network has its ports on every node.
 */

import { present } from "../../../base/assert.ts";
import { levelOf, takeoverLevel } from "../model/level.ts";
import type { NodeId, PublishedPort, VmRecord, VmSpec } from "../model/records.ts";
import type { ReplicatedState } from "./state.ts";
import type { Phrase } from "../texts/phrase.ts";
import { phrase } from "../texts/wording.ts";
import { reservedSpecs } from "../model/vms/vm-size.ts";

/** The wildcard node for `portKey`. It cannot collide with a node id, which has no spaces. */
export const everyNode = "every node";

/** Returns why the ports of `spec` are not available on `node`, or null. The text follows the name of the worker. */
export function portsTaken(state: ReplicatedState, node: NodeId, spec: VmSpec): Phrase | null {
  const taken = takenPort(state, [node, everyNode], spec);
  return taken && phrase("port-taken", taken.port.protocol, taken.port.address, taken.port.port, taken.vm);
}

/** Like `portsTaken`, for the ports that VMs need on `node` when their replicas there take over. */
export function portsKept(state: ReplicatedState, node: NodeId, spec: VmSpec): Phrase | null {
  if (spec.publish === undefined || levelOf(state) < takeoverLevel) return null;
  const taken = takenPort(state, state.workers.keys(), spec, ({ uuid }) => state.replicaHolders.get(uuid) === node);
  return taken && phrase("port-kept", portText(taken.port), taken.vm);
}

/** Returns a port of `spec` that another VM has on one of these nodes, or null. */
export function takenPort(
  state: ReplicatedState,
  nodes: readonly NodeId[],
  { name, publish = [] }: VmSpec,
  counts: (vm: VmRecord) => boolean = () => true,
): { readonly port: PublishedPort; readonly vm: string } | null {
  for (const port of publish) {
    for (const vm of nodes.flatMap((node) => [...(state.publishing.get(portKey(node, port)) ?? [])]).sort()) {
      const record = present(state.vms.get(vm), "a name of a view has a record");
      const specs = vm !== name && counts(record) ? reservedSpecs(record) : [];
      if (specs.some((spec) => spec.publish?.some((other) => collide(port, other)))) return { port, vm };
    }
  }
  return null;
}

/**
 * Returns the key of a port in the view `publishing`. It does not include the address; `collide` compares the
 * addresses.
 */
export function portKey(node: NodeId, { protocol, port }: PublishedPort): string {
  return `${node} ${protocol} ${port}`;
}

/** Returns whether the list contains the same port twice. */
export function collidesWithin(publish: readonly PublishedPort[]): boolean {
  return publish.some((one, index) => publish.slice(index + 1).some((other) => collide(one, other)));
}

/** Returns a text such as `tcp 127.0.0.1:8080`. */
export function portText({ protocol, address, port }: PublishedPort): string {
  return `${protocol} ${address}:${port}`;
}

/** Returns whether two ports collide. 0.0.0.0 includes all addresses of the worker. */
function collide(one: PublishedPort, other: PublishedPort): boolean {
  if (one.protocol !== other.protocol || one.port !== other.port) return false;
  return one.address === other.address || one.address === "0.0.0.0" || other.address === "0.0.0.0";
}
