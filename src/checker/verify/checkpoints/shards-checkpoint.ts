import type { ValueRecord, ValueReference } from "../../tla/values/value-records.ts";
import type { PlacedLine } from "../../../trace/reading/reader.ts";
import type { FirstLinesState } from "../first-lines.ts";
import type { KnownMembers } from "../gaps/lost-witnesses.ts";

/** What a checkpoint keeps of the check of shards. A check that has ended has no `values`. */
export interface ShardsCheckpoint {
  readonly epoch: number;
  readonly progress: FirstLinesState;
  readonly members?: KnownMembers;
  readonly waiting: readonly PlacedLine[];
  readonly values?: Readonly<Record<string, ValueReference>>;
  readonly records: readonly ValueRecord[];
  /** Why the check has ended. */
  readonly ended?: string;
}
