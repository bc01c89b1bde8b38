/** Checks at the end of a run that the network plans of the workers connect every two guests of a network. */

import type { NetworkPlan } from "../../core/state-machine/model/networks/network-plan.ts";
import type { VmRecord } from "../../core/state-machine/model/records.ts";
import { listVms } from "../../core/state-machine/state/query.ts";
import { isOverlay, macOf, overlayAddress } from "../../core/state-machine/model/networks/nic.ts";
import { networkPlans } from "../../core/worker/networks.ts";
import type { SimulatedNode } from "../node/node.ts";

/** An interface of a process that runs, with the plan that its worker derives from its own state. */
interface Guest {
  readonly vm: VmRecord;
  readonly network: string;
  readonly address: string;
  readonly mac: string;
  readonly plan: NetworkPlan | undefined;
}

export function networkProblems(nodes: readonly SimulatedNode[]): readonly string[] {
  const guests = nodes.flatMap(guestsOn);
  return guests.flatMap((one) =>
    guests.flatMap((other) => {
      const obstacle = one.network === other.network ? obstacleBetween(one, other) : null;
      return obstacle === null ? [] : `${one.vm.spec.name} cannot meet ${other.vm.spec.name}: its worker ${obstacle}`;
    }),
  );
}

function guestsOn({ id, groupMember, host }: SimulatedNode): readonly Guest[] {
  if (groupMember === null) return [];
  const plans = networkPlans(groupMember.state, id);
  const running = new Set([...host.running()].map(({ uuid }) => uuid));
  return listVms(groupMember.state)
    .filter(({ uuid }) => running.has(uuid))
    .flatMap((vm) =>
      (vm.spec.nics ?? []).flatMap((nic, index) => {
        const { network = "" } = nic;
        const plan = plans.find(({ name }) => name === network);
        return isOverlay(nic)
          ? { vm, network, address: overlayAddress(nic), mac: macOf(nic, index, vm.uuid), plan }
          : [];
      }),
    );
}

/** Returns why the packets of `one` cannot reach `other`, or null if they can. */
function obstacleBetween(one: Guest, other: Guest): string | null {
  const here = one.plan;
  const there = other.plan;
  if (here === undefined) return "is not in the network";
  if (!here.guests.some(({ mac, address }) => mac === one.mac && address === one.address)) return "drops its packets";
  if (here.names[one.network]?.[other.vm.spec.name] !== other.address) return "does not know the name";
  if (there === undefined) return null;
  if (here.places[other.mac] !== there.self.host) return "has a stale host for this MAC address";
  if (here.self.node === there.self.node) return null;
  if (here.number !== there.number || here.self.address === there.self.address) return "has wrong numbers";
  return here.peers.some(({ host }) => host === there.self.host) ? null : "sends nothing to the other worker";
}
