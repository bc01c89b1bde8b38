/** The flags that `init` and `join` share. */

import { resolve } from "node:path";
import { Flags } from "@oclif/core";
import { parseName } from "../../client/values/name.ts";
import { dataAddressFlag } from "./data-address.ts";
import { readListen } from "./listen-address.ts";

export function setupFlags(defaultName: string) {
  return {
    id: Flags.custom<string>({ parse: async (text) => parseName(text, "node") })({
      description: `Name of the node. [default: ${defaultName}]`,
      helpValue: "NAME",
    }),
    listen: Flags.custom<string>({ parse: async (text) => readListen(text) })({
      description: "Address to listen on. [default: one that other machines reach, with port 7100]",
      helpValue: "HOST[:PORT]",
    }),
    "data-address": dataAddressFlag,
    "data-dir": Flags.custom<string>({ parse: async (text) => resolve(text) })({
      description: "Directory for persistent data. [default: /var/lib/blixard for root, else ~/.local/share/blixard]",
      helpValue: "DIR",
    }),
    "no-qemu": Flags.boolean({ description: "Do not require QEMU: this machine will run only services and tasks." }),
  };
}
