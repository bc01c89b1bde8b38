/**
 * Decides whether the cause of a shard step may be in the lost lines of a node. A shard replies once its leader has
 * applied an entry, so only that leader may have traced the entry. A removed node sends no replies, so it cannot be the
 * cause for work that began after its removal.
 */

import type { TracedConfiguration, TraceLine } from "../../../trace/event.ts";
import { isShard } from "../../../trace/group-names.ts";

/** The latest configuration of `meta` that a line has named. */
export interface KnownMembers {
  readonly index: number;
  readonly ids: readonly string[];
  /** No member was removed after this entry. */
  readonly removedIndex: number;
}

/** Returns what is known after this line. */
export function membersAfter(known: KnownMembers | undefined, line: TraceLine): KnownMembers | undefined {
  if ((line.event !== "Apply" && line.event !== "Resume") || isShard(line.group)) return known;
  return (line.event === "Apply" ? line.configurations : [line.configuration]).reduce(withConfiguration, known);
}

function withConfiguration(
  known: KnownMembers | undefined,
  { index, voters, learners, outgoing = [] }: { readonly index: number } & TracedConfiguration,
): KnownMembers | undefined {
  if (known !== undefined && index <= known.index) return known;
  const ids = [...voters, ...learners, ...outgoing];
  return { index, ids, removedIndex: known?.ids.every((id) => ids.includes(id)) === true ? known.removedIndex : index };
}

export function mayHaveLostCause(line: TraceLine, lost: ReadonlySet<string>, known: KnownMembers | undefined): boolean {
  if (lost.size === 0 || !["OpenShard", "DropKeys", "CommitBatch", "EndBatch"].includes(line.event)) return false;
  if (known === undefined || known.ids.some((id) => lost.has(id))) return true;
  // Batches and groups are named after the entry of `meta` with which they begin.
  if ("batch" in line) return line.batch < known.removedIndex;
  return "child" in line && Number(line.child.split("-").at(-1)) < known.removedIndex;
}
