/** The record that the database stores for each group beside its rows, as text with a checksum. */

import type { Configuration } from "../../core/raft/configuration.ts";
import type { GroupId } from "../../core/raft/message.ts";
import { recordChecksum } from "../disk/checksum.ts";
import type { RowFile } from "./row-file.ts";
import type { AppliedState } from "../storage.ts";

export interface Sealed {
  readonly value: string;
  readonly sum: number;
}

const nameOf = (group: GroupId): string => `group\0${group}`;

/** Configurations are large and rarely change, so their JSON is cached. */
const configurationTexts = new WeakMap<Configuration, string>();

function configurationText(configuration: Configuration): string {
  let text = configurationTexts.get(configuration);
  if (text === undefined) configurationTexts.set(configuration, (text = JSON.stringify(configuration)));
  return text;
}

/**
 * State of a group's rows: the last applied index, and the number of a log record. That record is older than the write
 * of the rows, or installs the snapshot that this write contains.
 */
export interface StoredState {
  readonly applied: AppliedState;
  readonly sequence: number;
  /** The file with most of the rows; null if all are in the database. */
  readonly file: RowFile | null;
}

export function sealState(
  group: GroupId,
  { applied: { configuration, ...reached }, sequence, file }: StoredState,
): Sealed {
  const value = `{"configuration":${configurationText(configuration)},${JSON.stringify({ reached, sequence, file }).slice(1)}`;
  return { value, sum: recordChecksum(nameOf(group), value) };
}

/** Returns undefined if the checksum is wrong. */
export function unsealState(group: GroupId, { value, sum }: Sealed): StoredState | undefined {
  if (typeof value !== "string" || recordChecksum(nameOf(group), value) !== sum) return undefined;
  const {
    configuration,
    reached,
    sequence,
    file = null,
  } = JSON.parse(value) as {
    readonly configuration: Configuration;
    readonly reached: Omit<AppliedState, "configuration">;
    readonly sequence: number;
    /** Missing in format 2. */
    readonly file?: RowFile | null;
  };
  return { applied: { ...reached, configuration }, sequence, file };
}
