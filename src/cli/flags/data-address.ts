/** `--data-address` of the commands that make a node a member. */

import { Flags } from "@oclif/core";
import { parseDataAddress } from "../../transport/address.ts";

export const dataAddressFlag = Flags.custom<string>({ parse: async (text) => (parseDataAddress(text, 1), text) })({
  description: "Address of this machine on a second network, for replicas, migrations and images.",
  helpValue: "IP[:PORT]",
});
