/** Header and rows of a backup. */

import type { Configuration } from "../../../core/raft/configuration.ts";

export interface BackupHead {
  /** Format of the file: 1 at level 1, 3 with shards, otherwise 2. Programs refuse formats that they do not know. */
  readonly format: 1 | 2 | 3;
  /** Level of the cluster. Absent in backups of the first release: 1. */
  readonly level?: number;
  /** Version of the program that wrote the backup. */
  readonly version: string;
  readonly clusterId: string;
  readonly epoch: number;
  readonly group: string;
  /** Id of the node that wrote the backup. */
  readonly node: string;
  /** Index and term of the last entry that the rows include. */
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
  /** Wall clock, for display only. */
  readonly timeMs: number;
  /** Only in format 3: the groups of shard 1, 2 and so on. The fields above are those of `meta`. */
  readonly shards?: readonly { readonly group: string; readonly index: number; readonly term: number }[];
}

/** A row in a page. Rows of `meta` have no number of a shard. */
export type BackupRow = readonly [table: string, key: string, value: string, shard?: number];
