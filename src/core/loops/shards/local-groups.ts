/**
 * The Raft groups of this node: `meta`, and the shards of which the rows of `meta` make it a member.
 *
 * A node that leaves a shard frees its memory, but keeps its files. Without its log it could vote for a candidate that
 * lacks committed entries, once it has returned. With it, a return is an ordinary restart.
 */

import type { NodeId } from "../../state-machine/model/records.ts";
import { groupName } from "../../state-machine/model/kv/shard-layout.ts";
import { holdersOf, listShards } from "../../state-machine/state/shards.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import type { ConfigurationChange } from "../../raft/configuration.ts";
import type { GroupId } from "../../raft/message.ts";
import type { GroupMember } from "../../member/group-member.ts";
import type { StoredGroup } from "../../../log-store/storage.ts";
import type { Attempts } from "../attempts.ts";
import type { LogRequests } from "../log-requests.ts";
import type { Loop } from "../loop.ts";
import type { Clock, Pending, ShellLog } from "../ports.ts";
import { run, wait, type Task } from "../task.ts";

/** The port to the log of one group. A request fails with a `UserError` if there is no final answer in time. */
export interface GroupRequests extends Pick<LogRequests, "submit" | "linearize" | "nextChange"> {
  change(change: ConfigurationChange, timeoutMs: number): Pending<unknown>;
  transfer(to: NodeId | null, timeoutMs: number): Pending<unknown>;
  /** Ends all waits for the next change. */
  notifyWaiters(): void;
}

/** One group on this node. */
export interface Group {
  readonly id: GroupId;
  readonly groupMember: GroupMember;
  readonly attempts: Attempts;
  readonly requests: GroupRequests;
  /** The clock of the group member. */
  readonly clock: Clock;
}

export interface LoadedGroup {
  /** Stored data without the rows; undefined if nothing was written yet. */
  readonly stored: StoredGroup | undefined;
  readonly state: ReplicatedState;
}

export interface GroupPorts<Its extends Group> {
  readonly self: NodeId;
  readonly loop: Loop;
  readonly log: ShellLog;
  /** Reads a group from the disk. */
  readonly load: (id: GroupId) => Pending<LoadedGroup>;
  /** Creates the member of a shard, and adds it to the loop. */
  readonly start: (id: GroupId, loaded: LoadedGroup) => Its;
  /** Called when no group with this name runs here any more. */
  readonly forget: (name: string) => void;
  /** Stops the node. */
  readonly fail: (error: unknown) => void;
}

/** `LocalGroups` for code that does not depend on the ports behind a group. */
export type Groups = Pick<LocalGroups<Group>, keyof LocalGroups<Group>>;

export class LocalGroups<Its extends Group> {
  readonly meta: Its;
  readonly #ports: GroupPorts<Its>;
  readonly #shards = new Map<GroupId, Its>();
  readonly #loading = new Set<GroupId>();
  /** Groups that this node should found, and of which its disk has nothing. */
  readonly #unfounded = new Set<GroupId>();
  #isStopped = false;

  constructor(meta: Its, ports: GroupPorts<Its>) {
    this.meta = meta;
    this.#ports = ports;
  }

  get(id: GroupId): Its | undefined {
    return id === this.meta.id ? this.meta : this.#shards.get(id);
  }

  get shards(): readonly Its[] {
    return [...this.#shards.values()];
  }

  /** Returns whether this node is the founder of the group and has lost it, or has not written it yet. */
  isUnfounded(id: GroupId): boolean {
    return this.#unfounded.has(id);
  }

  /** Passes the collected requests of all groups to their members on this node. */
  gather(busy: boolean): void {
    this.meta.attempts.gather(busy);
    if (this.#shards.size > 0) for (const { attempts } of this.#shards.values()) attempts.gather(busy);
  }

  expire(): void {
    for (const { attempts } of [this.meta, ...this.#shards.values()]) attempts.expire();
  }

  /** Opens and closes shards as the rows of `meta` say. `founding`: the group that this node is writing to its disk. */
  follow(founding: GroupId | null): void {
    const { self, fail } = this.#ports;
    const own = listShards(this.meta.groupMember.state).filter((shard) => holdersOf(shard).includes(self));
    for (const group of this.#shards.values()) {
      // A snapshot that is being fetched would collide with one of the next group member.
      if (own.every((shard) => shard.group !== group.id) && !group.groupMember.raft.fetching) this.close(group);
    }
    for (const { group: id, founder } of own) {
      if (id === null || id === founding || this.#shards.has(id) || this.#loading.has(id)) continue;
      if (founder !== self || !this.#unfounded.has(id)) run(this.#resume(id, founder === self), () => {}, fail);
    }
  }

  *#resume(id: GroupId, isFounder: boolean): Task<void> {
    this.#loading.add(id);
    // Persist the rows of `meta`, so that a restart finds the shard even while `meta` has no leader.
    this.#ports.loop.writeRowsNow(this.meta.id);
    try {
      const loaded = yield* this.load(id);
      if (isFounder && loaded.stored === undefined) this.#unfounded.add(id);
      else this.open(id, loaded);
    } catch (error) {
      if (!this.#isStopped) throw error;
    } finally {
      this.#loading.delete(id);
    }
  }

  /** Reads a group that does not run here from the disk. */
  load(id: GroupId): Task<LoadedGroup> {
    return wait(this.#ports.load(id));
  }

  open(id: GroupId, loaded: LoadedGroup): Its | undefined {
    if (this.#isStopped) return undefined;
    const group = this.#ports.start(id, loaded);
    this.#shards.set(id, group);
    this.#ports.log.info("shard started", { group: groupName(id), id, index: group.groupMember.appliedIndex });
    return group;
  }

  close({ id, attempts, requests }: Group): void {
    const { loop, forget, log } = this.#ports;
    this.#shards.delete(id);
    loop.remove(id);
    attempts.close();
    requests.notifyWaiters();
    // A recovered shard has the name of the lost one.
    if (this.shards.every((other) => groupName(other.id) !== groupName(id))) forget(groupName(id));
    log.info("shard stopped; its files stay", { group: groupName(id), id });
  }

  /** No shard is opened afterwards. */
  stop(): void {
    this.#isStopped = true;
  }
}
