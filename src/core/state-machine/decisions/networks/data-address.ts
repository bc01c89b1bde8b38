/** Decisions about the data addresses of nodes (`model/networks/data-address.ts`). */

import type { WorkerAnswered } from "../../model/commands.ts";
import { accept, type Decision, refuse, type Write } from "../../model/decision.ts";
import type { NodeId } from "../../model/names.ts";
import type { DataAddressChange, DataAddressCommand } from "../../model/networks/data-address.ts";
import { recordEvent } from "../../state/events.ts";
import type { ReplicatedState } from "../../state/state.ts";

export function decideDataAddress(state: ReplicatedState, command: DataAddressCommand): Decision {
  if (command.kind === "data-addresses") return decideChanges(state, command.changes);
  const { node, address, detours, isUnbound } = command;
  if (state.dataAddresses.get(node)?.address !== address) return accept({ changed: false } satisfies WorkerAnswered);
  const record = { address, ...(detours && { detours }), ...(isUnbound && { isUnbound }) };
  return accept({ changed: true } satisfies WorkerAnswered, { table: "data-address", key: node, record });
}

function decideChanges({ dataAddresses, former }: ReplicatedState, asked: readonly DataAddressChange[]): Decision {
  const changes = asked.filter(
    ({ node, address }) => !former.has(node) && dataAddresses.get(node)?.address !== address,
  );
  const after = new Map(dataAddresses.keys().map((node) => [node, dataAddresses.get(node)?.address]));
  for (const { node, address } of changes) after.set(node, address);
  const taken = [...after.values()].find((address, at, all) => address !== undefined && all.indexOf(address) < at);
  if (taken !== undefined) return refuse("CONFLICT", "data-address-taken", taken);
  const writes = changes.flatMap(({ node, name, address }): Write[] => [
    { table: "data-address", key: node, record: address === undefined ? null : { address } },
    recordEvent({ kind: "member", what: "data-address-changed", subject: name, node, text: "" }),
  ]);
  return accept({ changed: changes.length > 0 } satisfies WorkerAnswered, ...writes);
}

/**
 * Returns the detours for which this node may be the cause. If the link of one node fails, all others report a detour
 * to it, and it reports more than each of them.
 */
export function ownDetours({ dataAddresses }: ReplicatedState, node: NodeId): readonly NodeId[] {
  const { detours = [] } = dataAddresses.get(node) ?? {};
  return detours.filter((peer) => {
    const other = dataAddresses.get(peer);
    return other !== undefined && other.isUnbound !== true && (other.detours?.length ?? 0) <= detours.length;
  });
}
