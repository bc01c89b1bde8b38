/** The answer of `cluster readdress`. */

import type { ChangedAddress } from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";

/** `configurationIndex` is null if the addresses are only stored in a data directory. */
export function readdressed(changed: readonly ChangedAddress[], configurationIndex: number | null): Answer {
  const lines = changed.map(({ name, formerAddress, address }) => `${name} moves from ${formerAddress} to ${address}`);
  const start = "set `listen` of each moved daemon to its new address, and start it";
  const stored = "give the same list to every other stopped node; the cluster records it when a majority runs";
  return {
    json: { changed, configurationIndex },
    text: () => lines.join("\n") || "the members have these addresses already",
    notes: lines.length === 0 ? [] : [...(configurationIndex === null ? [stored] : []), start],
  };
}

export function dataReaddressed(changed: readonly ChangedAddress[]): Answer {
  const lines = changed.map(
    ({ name, address }) => `${name} has ${address ? `the data address ${address}` : "no data address"}`,
  );
  return {
    json: { changed },
    text: () => lines.join("\n") || "the members have these data addresses already",
    notes: changed.some(({ address }) => address) ? ["`blixard cluster validate` measures both networks"] : [],
  };
}
