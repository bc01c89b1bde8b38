/** `blixard_network`. */

import { type NetworkFlags, networkFlags, networkSettingsOf, networkWords } from "../forms/network-flags.ts";
import { userErrorOf } from "../client/session/user-error.ts";
import { attributesOf, flagsIn, refreshed, valuesOf } from "./attributes.ts";
import { consistent } from "./operation.ts";
import { existsAlready, nameAttribute, nullIfAbsent, type Resource } from "./resource.ts";
import { textIn, unknownValue } from "./values.ts";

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
  async create(operation, planned) {
    const name = textIn(planned, "name");
    const settings = networkSettingsOf(await flagsIn<NetworkFlags>(attributes, planned));
    const { network } = await operation
      .write((asked, request, options) => asked.cluster.createNetwork({ request, name, settings }, options))
      .catch((error: unknown) => {
        throw userErrorOf(error)?.code === "ALREADY_EXISTS" ? existsAlready("blixard_network", "network", name) : error;
      });
    return { range: network?.settings?.range ?? null };
  },
  async read(operation, state) {
    const { networks } = await operation.read((asked, options) => asked.cluster.listNetworks(consistent, options));
    const settings = networks.find(({ name }) => name === state["name"])?.settings;
    return settings
      ? refreshed(attributes, state, valuesOf(attributes, { name: textIn(state, "name"), ...networkWords(settings) }))
      : null;
  },
  remove(operation, state) {
    const name = textIn(state, "name");
    return operation
      .write((asked, request, options) => asked.cluster.deleteNetwork({ request, name }, options))
      .catch(nullIfAbsent);
  },
};
