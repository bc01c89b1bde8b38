/** Networks as answers. */

import type { ListNetworksResponse, NetworkResponse, NetworkView } from "../../transport/messages.generated.ts";
import type { Answer } from "../terminal/answer.ts";
import { freshnessJson, freshnessNotes } from "./freshness.ts";
import { type Choice, chosenRows, type Listing, renderListing } from "./listing.ts";
import { networkKind } from "../../client/networks/network-text.ts";

/** The columns of `network list`. */
export const networkListing: Listing<NetworkView> = {
  what: "network",
  columns: {
    name: { cell: ({ name }) => name },
    range: { cell: ({ settings }) => settings?.range ?? null },
    kind: { cell: networkKind },
    vms: { cell: ({ vms, addresses }) => `${vms} of ${addresses}`, right: true },
    project: { cell: ({ settings }) => settings?.project || null },
  },
  usual: () => ["name", "range", "kind", "vms", "project"],
  filters: ["name", "project"],
};

const namedLimit = 8;

function absenceNotes({ name: network, absent }: NetworkView): readonly string[] {
  const notes = absent.slice(0, namedLimit).map(({ name, reason }) => `network ${network}: ${name} ${reason}`);
  const more = absent.length - notes.length;
  return more > 0 ? [...notes, `network ${network}: ${more} more cannot take part; --json names all`] : notes;
}

export function networkList({ networks, freshness }: ListNetworksResponse, choice: Choice = {}): Answer {
  const shown = chosenRows(networkListing, networks, choice);
  const none = networks.length === 0 ? "there is no network" : "no network fits the filters";
  return {
    json: { networks: shown.map(networkJson), freshness: freshnessJson(freshness) },
    notes: [...freshnessNotes(freshness), ...(shown.length === 0 ? [none] : shown.flatMap(absenceNotes))],
    text: (paint) => renderListing(networkListing, shown, choice, paint),
  };
}

export function networkChanged(name: string, what: string, { index, network }: NetworkResponse): Answer {
  return {
    json: { name, ...(network && networkJson(network)), index },
    text: () => `network ${name} ${what}${network === null ? "" : `: ${networkJson(network).range}`}`,
    notes: network === null ? [] : absenceNotes(network),
  };
}

function networkJson({ name, number, settings, vms, addresses, absent }: NetworkView) {
  const { range = "", internal = false, encrypted = false, poolFirst: first, poolLast: last } = settings ?? {};
  const { project, bridge, vlan, gateway, dns = [] } = settings ?? {};
  return {
    name,
    number,
    range,
    internal,
    encrypted,
    project: project || null,
    bridge: bridge || null,
    vlan: vlan || null,
    pool: first ? { first, last } : null,
    gateway: gateway || null,
    dns,
    vms,
    addresses,
    absentWorkers: absent.map(({ name, reason }) => ({ name, reason })),
  };
}
