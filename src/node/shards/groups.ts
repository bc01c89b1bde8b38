/**
 * The Raft groups of this node: `meta`, and the shards of which the rows of `meta` make it a member.
 *
 * A node that leaves a shard frees its memory, but keeps its files. Without its log it could vote for a candidate that
 * lacks committed entries, once it has returned. With it, a return is an ordinary restart.
 */

import type { NodeId } from "../../machine/model/records.ts";
import { groupName } from "../../machine/model/shard-layout.ts";
import { holdersOf, listShards } from "../../machine/state/shards.ts";
import type { Registry } from "../../metrics/registry.ts";
import type { GroupId } from "../../raft/message.ts";
import type { Replica } from "../../replica/replica.ts";
import { Attempts } from "../../shell/attempts.ts";
import type { Loop } from "../../shell/loop.ts";
import type { Clock } from "../../shell/ports.ts";
import type { Storage } from "../../storage/storage.ts";
import type { TraceWriter } from "../../trace/writer-contract.ts";
import type { DaemonConfig } from "../host/config.ts";
import { loadGroup, openReplica, type LoadedGroup } from "../host/load-group.ts";
import type { Log } from "../host/log.ts";
import { ProposalCount } from "../metrics/proposal-count.ts";
import { Requests, type RequestsParts } from "../requests/requests.ts";

/** One group on this node. */
export interface Group {
  readonly id: GroupId;
  readonly replica: Replica;
  readonly attempts: Attempts;
  readonly requests: Requests;
}

export interface GroupsParts extends RequestsParts {
  readonly self: NodeId;
  readonly config: DaemonConfig;
  readonly replica: Replica;
  readonly loop: Loop;
  readonly storage: Storage;
  readonly trace: TraceWriter;
  readonly registry: Registry;
  readonly clock: Clock;
  readonly wallClock: Clock;
  readonly log: Log;
  readonly fail: (error: unknown) => void;
}

const maxOpenRequests = 100_000;

export class Groups {
  readonly meta: Group;
  readonly #parts: GroupsParts;
  readonly #shards = new Map<GroupId, Group>();
  readonly #loading = new Set<GroupId>();
  /** Groups that this node should found, and of which its disk has nothing. */
  readonly #unfounded = new Set<GroupId>();
  #isStopped = false;

  constructor(parts: GroupsParts) {
    this.#parts = parts;
    this.meta = this.#run(parts.replica);
  }

  get(id: GroupId): Group | undefined {
    return id === this.meta.id ? this.meta : this.#shards.get(id);
  }

  get shards(): readonly Group[] {
    return [...this.#shards.values()];
  }

  /** Returns whether this node is the founder of the group and has lost it, or has not written it yet. */
  isUnfounded(id: GroupId): boolean {
    return this.#unfounded.has(id);
  }

  /** Passes the collected requests of all groups to their replicas. */
  gather(busy: boolean): void {
    this.meta.attempts.gather(busy);
    if (this.#shards.size > 0) for (const { attempts } of this.#shards.values()) attempts.gather(busy);
  }

  expire(): void {
    for (const { attempts } of [this.meta, ...this.#shards.values()]) attempts.expire();
  }

  /** Opens and closes shards as the rows of `meta` say. `founding`: the group that this node is writing to its disk. */
  follow(founding: GroupId | null): void {
    const { self, fail } = this.#parts;
    const own = listShards(this.meta.replica.machine).filter((shard) => holdersOf(shard).includes(self));
    for (const group of this.#shards.values()) {
      // A snapshot that is being fetched would collide with one of the next replica.
      if (own.every((shard) => shard.group !== group.id) && !group.replica.raft.fetching) this.#close(group);
    }
    for (const { group: id, founder } of own) {
      if (id === null || id === founding || this.#shards.has(id) || this.#loading.has(id)) continue;
      if (founder !== self || !this.#unfounded.has(id)) this.#load(id, founder === self).catch(fail);
    }
  }

  async #load(id: GroupId, isFounder: boolean): Promise<void> {
    this.#loading.add(id);
    // After a restart, the rows of `meta` on disk must lead to the shard, also while `meta` has no leader.
    this.#parts.loop.writeRowsNow(this.meta.id);
    try {
      const loaded = await loadGroup(this.#parts.storage, id);
      if (isFounder && loaded.stored === undefined) this.#unfounded.add(id);
      else this.open(id, loaded);
    } catch (error) {
      if (!this.#isStopped) throw error;
    } finally {
      this.#loading.delete(id);
    }
  }

  open(id: GroupId, loaded: LoadedGroup): Group | undefined {
    const { config, self, trace, log } = this.#parts;
    if (this.#isStopped) return undefined;
    const group = this.#run(openReplica(id, loaded, config, self, trace));
    this.#shards.set(id, group);
    log.info("shard started", { group: groupName(id), id, index: group.replica.appliedIndex });
    return group;
  }

  #run(replica: Replica): Group {
    const { loop, registry, clock } = this.#parts;
    const { group: id } = replica.raft;
    loop.add(replica);
    const count = new ProposalCount(groupName(id), registry);
    const attempts = new Attempts({ ...this.#parts, group: id, bound: maxOpenRequests, count });
    return { id, replica, attempts, requests: new Requests(id, replica, attempts, clock, this.#parts) };
  }

  #close({ id, attempts, requests }: Group): void {
    this.#shards.delete(id);
    this.#parts.loop.remove(id);
    attempts.close();
    requests.notifyWaiters();
    // A recovered shard has the name of the lost one.
    if (this.shards.every((other) => groupName(other.id) !== groupName(id)))
      this.#parts.registry.forgetGroup(groupName(id));
    this.#parts.log.info("shard stopped; its files stay", { group: groupName(id), id });
  }

  /** No shard is opened afterwards. */
  stop(): void {
    this.#isStopped = true;
  }
}
