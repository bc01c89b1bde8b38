/** Arguments of the commands about snapshots. */

import { Args } from "@oclif/core";
import { vmArgument } from "./arguments.ts";
import { parseName } from "../../client/values/name.ts";
import { splitSnapshotName } from "../../base/snapshot-name.ts";

export const snapshotArguments = {
  vm: vmArgument,
  snapshot: Args.custom<string>({ parse: async (text) => parseName(text, "snapshot") })({
    required: true,
    description: "Name of the snapshot.",
  }),
};

/** Parses NAME or NAME@WORKER. */
export function parseExistingSnapshot(text: string): string {
  const { name, worker } = splitSnapshotName(text);
  parseName(name, "snapshot");
  if (worker !== undefined) parseName(worker, "worker");
  return text;
}

export const existingSnapshotArguments = {
  vm: vmArgument,
  snapshot: Args.custom<string>({ parse: async (text) => parseExistingSnapshot(text) })({
    required: true,
    description: "Name of the snapshot, or NAME@WORKER.",
  }),
};
