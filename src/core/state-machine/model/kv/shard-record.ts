/** Shards, from level 5 on: the rows that describe them, and the commands that found and move them (rows G1, G4). */

import { isBoolean, isCount, isIdentifier, isMessage, orNull, shape, type Check, type Shape } from "../check-value.ts";
import type { NodeId } from "../records.ts";
import { greatestDepth, mostShards, type Layout } from "./shard-layout.ts";

/** What the operator has asked for: the only row of the table `layout` in `meta`. */
export interface LayoutRecord extends Layout {
  /** How many members vote in each shard. 0: as many as in `meta`. */
  readonly voters: number;
  /** Members that are about to be removed, so that others take their places. */
  readonly retiring: readonly NodeId[];
}

/** The members that a shard should have. */
export interface ShardMembers {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** The voter that should lead. */
  readonly preferred: NodeId | null;
}

/** A row of the table `shard` in `meta`, by `shardName`. */
export interface ShardRecord extends ShardMembers {
  readonly shard: number;
  /** The id of its Raft group. Null until the founder has begun. */
  readonly group: string | null;
  /** The node that founds the shard. Null once the shard is open; only then does it get requests. */
  readonly founder: NodeId | null;
  /** During the recovery of a lost shard: the group whose surviving data is used, or "" to start empty. */
  readonly source?: string;
  /** Nodes that are no longer wanted, but may still be members. They keep the group running. */
  readonly leaving: readonly NodeId[];
  /** An operator has chosen `preferred`. */
  readonly isPinned: boolean;
  /** The entry that last changed the wanted members. */
  readonly changedIndex: number;
  /** Absent until the shard has opened for the first time. */
  readonly indexes?: ShardIndexes;
}

/** Links a shard's indexes to those of its parent. No key has changed after `quiet` and up to `opened`. */
export interface ShardIndexes {
  /** The entry of the parent that gave the keys away. */
  readonly parted: number;
  /** The same as `parted`, unless the shard was recovered. */
  readonly quiet: number;
  /** The entry of the shard after which it took requests. */
  readonly opened: number;
}

/** Which keys a group has: the only row of its table `share`. A `meta` without this row has all. */
export interface ShareRecord extends Layout {
  readonly shard: number;
  /** The entry of its parent that gave it the keys; 0 if that is not known. */
  readonly parted: number;
  /** The shards that took keys from this group, each with the entry that gave them away. */
  readonly gave: readonly { readonly shard: number; readonly index: number }[];
  /** The keys of the shards up to this number are deleted here. */
  readonly dropped: number;
  /** Cursor of the running deletion of the keys that belong to the first `count` shards. */
  readonly dropping?: { readonly count: number; readonly after: string };
  /** Batches up to this id are over in this group, except those that are `pending`. */
  readonly batchesUpTo: number;
  readonly pending: readonly number[];
}

export const layoutKey = "layout";
export const shareKey = "share";

export type ShardCommand =
  /** In `meta`, by an operator. `voters` 0: as many as in `meta`. An absent field does not change. */
  | { readonly kind: "shards-set"; readonly count: number; readonly depth?: number; readonly voters?: number }
  | { readonly kind: "shard-prefer"; readonly shard: number; readonly node: NodeId | null }
  | { readonly kind: "shard-retire"; readonly node: NodeId; readonly isRetiring: boolean }
  /** Gives up `group`, which has lost its quorum. The founder starts from its own data of that group, or empty. */
  | {
      readonly kind: "shard-recover";
      readonly shard: number;
      readonly group: string;
      readonly founder: NodeId;
      readonly isEmpty: boolean;
    }
  /** In `meta`, by its leader. `since` is the `changedIndex` that the plan replaces, or 0. */
  | ({
      readonly kind: "shard-plan";
      readonly shard: number;
      readonly since: number;
      readonly founder: NodeId;
    } & ShardMembers)
  | ({ readonly kind: "shard-move"; readonly shard: number; readonly since: number } & ShardMembers)
  /** In `meta`, by the founder. Each `shard-found` gives a new id, so a founder that restarts begins a new group. */
  | { readonly kind: "shard-found"; readonly shard: number; readonly node: NodeId }
  | {
      readonly kind: "shard-open";
      readonly shard: number;
      readonly group: string;
      readonly parted: number;
      readonly opened: number;
    }
  /** In `meta`, by the leader of the shard: it has exactly the members that entry `since` wanted. */
  | { readonly kind: "shard-settle"; readonly shard: number; readonly since: number }
  /** In the parent of shard number `count`: it neither reads nor writes the keys of that shard any more. */
  | ({ readonly kind: "shard-part" } & Layout)
  /** In a parent: deletes some of the keys that it has given to the first `count` shards, which are open. */
  | { readonly kind: "shard-drop"; readonly count: number };

/** `value` of an accepted `shard-found`. */
export interface ShardFound {
  readonly group: string;
}

/** `value` of an accepted `shard-part`, also of a repeated one. */
export interface ShardParted {
  readonly parted: number;
}

const mostMembers = 99;
const isShard = isCount(1, mostShards);
const isDepth = isCount(1, greatestDepth);
const isNodes: Check = (value) =>
  Array.isArray(value) && value.length <= mostMembers && value.every((node) => isIdentifier(node) === null)
    ? null
    : `must be a list of at most ${mostMembers} node ids`;
const about = { kind: isMessage, shard: isShard };
const members = { since: isCount(0), voters: isNodes, learners: isNodes, preferred: orNull(isIdentifier) };

export const shardShapes: readonly (readonly [ShardCommand["kind"], Shape])[] = [
  ["shards-set", shape({ kind: isMessage, count: isShard }, { depth: isDepth, voters: isCount(0, mostMembers) })],
  ["shard-prefer", shape({ ...about, node: orNull(isIdentifier) })],
  ["shard-retire", shape({ kind: isMessage, node: isIdentifier, isRetiring: isBoolean })],
  ["shard-recover", shape({ ...about, group: isIdentifier, founder: isIdentifier, isEmpty: isBoolean })],
  ["shard-plan", shape({ ...about, ...members, founder: isIdentifier })],
  ["shard-move", shape({ ...about, ...members })],
  ["shard-found", shape({ ...about, node: isIdentifier })],
  ["shard-open", shape({ ...about, group: isIdentifier, parted: isCount(0), opened: isCount(1) })],
  ["shard-settle", shape({ ...about, since: isCount(1) })],
  ["shard-part", shape({ kind: isMessage, count: isShard, depth: isDepth })],
  ["shard-drop", shape({ kind: isMessage, count: isShard })],
];
