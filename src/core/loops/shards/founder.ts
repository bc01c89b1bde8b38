/** Founds the shards that `meta` has given to this node: writes the first state to the disk, and leads at once. */

import { present } from "../../../base/assert.ts";
import { UserError } from "../../../base/errors.ts";
import { parentOf, shardName } from "../../state-machine/model/kv/shard-layout.ts";
import type { ShardFound, ShardRecord, ShareRecord } from "../../state-machine/model/kv/shard-record.ts";
import { foundingRows, shareOfChild, shareOfRecovered } from "../../state-machine/shard-rows.ts";
import {
  getShard,
  hasGiven,
  listShards,
  openGroupOf,
  shareOf,
  wantedLayout,
} from "../../state-machine/state/shards.ts";
import { StateLoader, type ReplicatedState } from "../../state-machine/state/state.ts";
import { members } from "../../raft/configuration.ts";
import type { GroupId } from "../../raft/message.ts";
import { committedConfiguration } from "../../raft/state.ts";
import { foundGroup, recoveryGap, recoveryStateOf } from "../../member/recovery-state.ts";
import type { GroupWrite, Row } from "../../../log-store/storage.ts";
import type { TraceWriter } from "../../../trace/writing/writer-contract.ts";
import type { Loop } from "../loop.ts";
import { OwnSession } from "../own-session.ts";
import type { Pending, ShellLog } from "../ports.ts";
import { spawn, tried, wait, type Task } from "../task.ts";
import type { Groups } from "./local-groups.ts";
import type { ShardCalls } from "./shard-calls.ts";
import { GrowingPauses } from "../../../base/backoff.ts";

export interface FounderParts {
  readonly self: string;
  readonly groups: Groups;
  readonly calls: ShardCalls;
  readonly loop: Loop;
  readonly storage: {
    write(writes: readonly GroupWrite[]): Pending<void>;
    stageSnapshot(group: GroupId, token: string, rows: readonly Row[], isFirst: boolean): Pending<void>;
  };
  readonly trace: Pick<TraceWriter, "append" | "flush">;
  readonly log: ShellLog;
  readonly epoch: () => number;
  /** Returns an id that no node has used before. */
  readonly newId: () => string;
  /** Lets the other work of this node run. */
  readonly nextTurn: () => Pending<void>;
  /** Called when the new group runs. */
  readonly founded: () => void;
}

/** What a shard is founded from. Its log continues after this entry. */
interface Origin {
  readonly state: ReplicatedState;
  readonly share: ShareRecord;
  readonly lastIndex: number;
  readonly lastTerm: number;
}

const stepWithinMs = 5_000;
const retryMs = 50;
const pageRows = 4_000;

export class Founder {
  readonly #parts: FounderParts;
  /** Backoff for a parent shard that refuses while a batch has locked keys. It starts short, because writers wait. */
  readonly #refusals = new GrowingPauses(1, stepWithinMs);
  #isBusy = false;
  #isStopped = false;
  #group: GroupId | null = null;

  constructor(parts: FounderParts) {
    this.#parts = parts;
  }

  /** Returns the group that is being written, which nobody else may open. */
  get founding(): GroupId | null {
    const { self, groups } = this.#parts;
    if (!this.#isBusy) return null;
    // Fall back to the row of `meta`, which has the group id before the reply arrives.
    return (
      this.#group ?? listShards(groups.meta.groupMember.state).find(({ founder }) => founder === self)?.group ?? null
    );
  }

  /** Call it periodically, and when `meta` has changed. */
  maintain(): void {
    const { self, groups } = this.#parts;
    const { state } = groups.meta.groupMember;
    // A plan may arrive after the recovery of the parent has begun, and this node may have to found that first.
    const hasOrigin = ({ shard, source }: ShardRecord): boolean =>
      source !== undefined || openGroupOf(state, parentOf(shard)) !== null;
    const record = listShards(state)
      .filter(({ founder, voters }) => founder === self && voters.length > 0)
      .find((one) => hasOrigin(one) && (one.group === null || groups.isUnfounded(one.group)));
    if (!this.#isBusy && !this.#isStopped && record !== undefined) spawn(this.#attempt(record));
  }

  *#attempt(record: ShardRecord): Task<void> {
    const { groups, log } = this.#parts;
    this.#isBusy = true;
    try {
      yield* this.#found(record);
    } catch (error) {
      log.warn("the shard is not founded yet", { group: shardName(record.shard), error: String(error) });
      yield* wait(groups.meta.requests.nextChange(1_000));
    }
    this.#isBusy = false;
    this.#group = null;
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** A group is founded once. After a failure or a restart, the founder asks for another id. */
  *#found({ shard, source }: ShardRecord): Task<void> {
    const { self, groups, newId } = this.#parts;
    const { requests, groupMember } = groups.meta;
    const claim = { kind: "shard-found", shard, node: self } as const;
    const { index, value } = yield* new OwnSession(requests, newId()).execute(claim, stepWithinMs);
    const { group } = value as ShardFound;
    this.#group = group;
    if (groupMember.appliedIndex < index) yield* wait(requests.linearize(stepWithinMs));
    const isWanted = (): boolean => !this.#isStopped && getShard(groupMember.state, shard)?.group === group;
    for (; isWanted(); yield* wait(requests.nextChange(retryMs))) {
      const origin = yield* source === undefined ? this.#fromParent(shard) : this.#fromRemains(shard, source);
      if (origin !== null) return yield* this.#write(group, origin, isWanted);
    }
  }

  /** Returns null if the parent has not given the keys away yet. */
  *#fromParent(shard: number): Task<Origin | null> {
    const { groups, calls, newId } = this.#parts;
    const layout = { count: shard, depth: wantedLayout(groups.meta.groupMember.state).depth };
    const parent = calls.local(parentOf(shard));
    if (parent === undefined || this.#refusals.isPaused(parent.id, parent.clock())) return null;
    const session = new OwnSession(parent.requests, newId());
    const reply = yield* tried(session.submit({ kind: "shard-part", ...layout }, stepWithinMs));
    if (reply?.ok === false) this.#refusals.begin(parent.id, parent.clock());
    const { state } = parent.groupMember;
    if (!hasGiven(state, shard)) return null;
    const { index: lastIndex, term: lastTerm } = parent.groupMember.appliedState();
    return { state, share: shareOfChild(state, layout), lastIndex, lastTerm };
  }

  /** Returns null while the lost group still runs here. Without a source, only the settings of `meta` are taken. */
  *#fromRemains(shard: number, source: GroupId): Task<Origin | null> {
    const { groups } = this.#parts;
    if (groups.get(source) !== undefined) return null;
    const { state: meta } = groups.meta.groupMember;
    const opened = getShard(meta, shard)?.indexes?.opened ?? 0;
    if (source === "")
      return {
        state: meta,
        share: shareOfRecovered(meta, shard, null),
        lastIndex: opened + recoveryGap,
        lastTerm: 1,
      };
    const { stored, state: rows } = yield* groups.load(source);
    if (stored === undefined || shareOf(rows) === undefined)
      throw new UserError(
        "NOT_FOUND",
        `this node has nothing of ${source}; repeat \`blixard cluster recover --group\``,
      );
    const { state, lastIndex, lastTerm } = recoveryStateOf(stored, rows);
    return { state, share: shareOfRecovered(meta, shard, state), lastIndex: lastIndex + recoveryGap, lastTerm };
  }

  /** The trace line is written before the state that it describes. */
  *#write(group: GroupId, origin: Origin, isWanted: () => boolean): Task<void> {
    const { self, groups, storage, trace, loop, epoch, newId, founded } = this.#parts;
    const token = newId();
    const state = yield* this.#stage(group, token, origin);
    if (!isWanted()) return;
    const all = members(committedConfiguration(groups.meta.groupMember.raft).configuration);
    const member = present(
      all.find(({ id }) => id === self),
      "a founder is a member of the cluster",
    );
    const { event, hardState, applied } = foundGroup({ ...origin, state, currentTerm: 0 }, member, epoch());
    trace.append(group, event);
    trace.flush();
    yield* wait(storage.write([{ group, replace: true, stagedSnapshot: token, hardState, applied }]));
    const logStart = { index: applied.index, term: applied.term };
    const opened = groups.open(group, {
      stored: { group, hardState, applied, logStart, entries: [], rows: [] },
      state,
    });
    if (opened === undefined) return;
    // It is the only voter, so it need not wait for a leader.
    opened.groupMember.raft.electionDeadlineMs = 0;
    loop.handle(group, { kind: "tick" });
    for (let waits = 0; opened.groupMember.raft.role !== "Leader" && waits < 20; waits += 1)
      yield* wait(opened.requests.nextChange(retryMs));
    founded();
  }

  /** Copies the rows in portions, so that the other groups of this node go on. Returns the state of these rows. */
  *#stage(group: GroupId, token: string, { state, share }: Origin): Task<ReplicatedState> {
    const { storage, nextTurn } = this.#parts;
    const loader = new StateLoader();
    let page: Row[] = [];
    let isFirst = true;
    function* flush(): Task<void> {
      loader.add(page);
      yield* wait(storage.stageSnapshot(group, token, page, isFirst));
      page = [];
      isFirst = false;
    }
    for (const rows of foundingRows(state, share)) {
      for (const { table, key, value } of rows) if (value !== null) page.push({ table, key, value });
      yield* page.length >= pageRows ? flush() : wait(nextTurn());
    }
    yield* flush();
    return loader.finish();
  }
}
