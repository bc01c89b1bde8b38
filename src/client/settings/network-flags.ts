/** Arguments and flags of the commands about networks. */

import { Args, Flags, type Interfaces } from "@oclif/core";
import { UserError } from "../../base/errors.ts";
import type { NetworkSettings } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { completes } from "./completes.ts";
import { parseName, parseWholeNumber } from "../values/name.ts";
import { withoutEmpty, type Words } from "./setting-forms.ts";
import { listOptions } from "./list-flag.ts";

const nameArgument = Args.custom<string>({ parse: async (text) => parseName(text, "network") });

export const newNetworkArgument = nameArgument({ required: true, description: "Name of the new network." });
export const networkArgument = completes(
  "network",
  nameArgument({ required: true, description: "Name of the network." }),
);

function parsePool(text: string): readonly [string, string] {
  const [first = "", last = "", ...rest] = text.split("-");
  if (first !== "" && last !== "" && rest.length === 0) return [first, last];
  throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(text.slice(0, 80))} is not a pool`, {
    next: "Write its first and its last address, such as 10.0.0.100-10.0.0.199.",
  });
}

/** Refuses an empty value, which the daemon would treat as unset and replace by the default. */
const word = Flags.custom<string>({
  async parse(text) {
    if (text !== "") return text;
    throw new UserError("INVALID_ARGUMENT", "the value is empty", { next: "Give a value, or leave the flag out." });
  },
});

export const networkFlags = {
  range: word({
    description: "Addresses of the network. [default: the first free one from 10.100.0.0/16 on]",
    helpValue: "ADDRESS/BITS",
  }),
  internal: Flags.boolean({ description: "Disable outbound NAT: its VMs reach only each other." }),
  encrypted: Flags.boolean({ description: "Encrypt its packets between the machines." }),
  project: Flags.custom<string>({ parse: async (text) => parseName(text, "project") })({
    description: "Only VMs of this project may join. [default: all VMs]",
    helpValue: "NAME",
  }),
  bridge: word({ description: "Give addresses on this bridge of the workers, from --pool.", helpValue: "NAME" }),
  pool: Flags.custom<readonly [string, string]>({ parse: async (text) => parsePool(text) })({
    description: "With --bridge: the addresses of the range that VMs get.",
    helpValue: "FIRST-LAST",
  }),
  vlan: Flags.custom<number>({ parse: async (text) => parseWholeNumber(text, "a VLAN", 1, 4094) })({
    description: "With --bridge: the VLAN.",
    helpValue: "N",
  }),
  gateway: word({ description: "With --bridge: the router of the guests.", helpValue: "ADDRESS" }),
  dns: word({
    ...listOptions("With --bridge: a name server of the guests."),
    helpValue: "ADDRESS",
  }),
};

export type NetworkFlags = Omit<Interfaces.InferredFlags<typeof networkFlags>, "json">;

export function networkSettingsOf(flags: NetworkFlags): Init<NetworkSettings> {
  const { range = "", internal = false, encrypted = false, project = "", bridge = "", vlan = 0, gateway = "" } = flags;
  const [poolFirst, poolLast] = flags.pool ?? ["", ""];
  return { range, internal, encrypted, project, bridge, vlan, poolFirst, poolLast, gateway, dns: flags.dns };
}

/** Returns the flags that create a network with these settings. */
export function networkWords(settings: Init<NetworkSettings>): Words {
  const { range, internal, encrypted, project, bridge, vlan, poolFirst, poolLast, gateway, dns } = settings;
  const pool = poolFirst && `${poolFirst}-${poolLast}`;
  const words = { range, internal, encrypted, project, bridge, vlan, pool, gateway, dns };
  return withoutEmpty(Object.fromEntries(Object.entries(words).filter(([, value]) => Boolean(value))));
}
