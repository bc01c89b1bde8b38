/** Arguments of the commands about snapshots. */

import { Args } from "@oclif/core";
import { vmArgument } from "./arguments.ts";
import { parseName, parseExistingSnapshot } from "../../client/values/name.ts";

export const snapshotArguments = {
  vm: vmArgument,
  snapshot: Args.custom<string>({ parse: async (text) => parseName(text, "snapshot") })({
    required: true,
    description: "Name of the snapshot.",
  }),
};

export const existingSnapshotArguments = {
  vm: vmArgument,
  snapshot: Args.custom<string>({ parse: async (text) => parseExistingSnapshot(text) })({
    required: true,
    description: "Name of the snapshot, or NAME@WORKER.",
  }),
};
