/** `blixard_network`. */

import { counted } from "../../base/counted.ts";
import {
  type NetworkFlags,
  networkFlags,
  networkSettingsOf,
  networkWords,
} from "../../client/settings/network-flags.ts";
import { userErrorOf } from "../../client/session/user-error.ts";
import type { NetworkView } from "../../transport/messages.generated.ts";
import { attributesOf, flagsIn, refreshed, valuesOf } from "./attributes.ts";
import { consistent, type Operation } from "./operation.ts";
import { existsAlready, nameAttribute, nullIfAbsent, type Resource } from "./resource.ts";
import { textIn, unknownValue, type Values } from "./values.ts";

const attributes = [nameAttribute("network"), ...attributesOf(networkFlags, { range: { isKept: true } })].map(
  (attribute) => ({ ...attribute, replaces: true }),
);

export const networkResource: Resource = {
  description: "A private network, or a pool of addresses on a bridge. A network with VMs cannot be replaced.",
  attributes,
  async review(_, plan) {
    const isChosen = plan.prior === null && plan.planned["range"] === null;
    return isChosen ? { ...plan, planned: { ...plan.planned, range: unknownValue } } : plan;
  },
  async obstacle(operation, state) {
    const { name, vms = 0 } = (await findNetwork(operation, state)) ?? {};
    if (vms === 0) return null;
    return {
      why: `network ${name} is in use by ${counted(vms, "VM")}`,
      next: "Add a second network and give it to the VMs. Restart those that run, and then remove this network.",
      prevents: "replacement",
    };
  },
  async create(operation, planned) {
    const name = textIn(planned, "name");
    const settings = networkSettingsOf(await flagsIn<NetworkFlags>(attributes, planned));
    const { network } = await operation
      .write((client, request, options) => client.cluster.createNetwork({ request, name, settings }, options))
      .catch((error: unknown) => {
        throw userErrorOf(error)?.code === "ALREADY_EXISTS" ? existsAlready("blixard_network", "network", name) : error;
      });
    return { range: network?.settings?.range ?? null };
  },
  async read(operation, state) {
    const settings = (await findNetwork(operation, state))?.settings;
    return settings
      ? refreshed(attributes, state, valuesOf(attributes, { name: textIn(state, "name"), ...networkWords(settings) }))
      : null;
  },
  remove(operation, state) {
    const name = textIn(state, "name");
    return operation
      .write((client, request, options) => client.cluster.deleteNetwork({ request, name }, options))
      .catch(nullIfAbsent);
  },
};

async function findNetwork(operation: Operation, state: Values): Promise<NetworkView | undefined> {
  const { networks } = await operation.read((client, options) => client.cluster.listNetworks(consistent, options));
  return networks.find(({ name }) => name === state["name"]);
}
