/** What the commands about pools share. */

import { Args, Flags } from "@oclif/core";
import { parseName } from "../../client/values/name.ts";
import { completes } from "../../client/settings/completes.ts";
import { nodeFlag } from "./arguments.ts";

const parse = async (text: string): Promise<string> => parseName(text, "pool");

export const poolArgument = completes(
  "pool",
  Args.custom<string>({ parse })({ required: true, description: "Name of the pool." }),
);

export const poolNodeFlag = nodeFlag({ description: "The worker, by name or id. [default: the node of --addr]" });

export function storageFlag(description: string) {
  return completes("pool", Flags.custom<string>({ helpValue: "POOL", parse })({ description }));
}
