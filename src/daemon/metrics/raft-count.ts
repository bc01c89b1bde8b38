/** Counts elections, changes of the leader and changes of members, as this node sees them. */

import type { Counter, Registry } from "../../monitoring/metrics/registry.ts";
import { type Configuration, allVoters, members } from "../../core/raft/configuration.ts";
import type { GroupId, NodeId, Role } from "../../core/raft/message.ts";

export interface RoleChange {
  readonly role: Role;
  readonly term: number;
  readonly leader: NodeId | null;
}

export class RaftCount {
  readonly #elections: Readonly<Record<"won" | "lost" | "pre-vote-lost", Counter>>;
  readonly #leaderChanges: Counter;
  readonly #memberChanges: Readonly<Record<"added" | "promoted" | "removed", Counter>>;
  #role: Role = "Follower";
  #leader: string | null = null;
  #configuration: Configuration;

  /** `configuration`: the committed one at the start. */
  constructor(registry: Registry, group: GroupId, configuration: Configuration) {
    const elections = (result: string): Counter => registry.counter("blixard_raft_elections_total", { group, result });
    const changes = (change: string): Counter => registry.counter("blixard_cluster_member_changes_total", { change });
    this.#elections = {
      won: elections("won"),
      lost: elections("lost"),
      "pre-vote-lost": elections("pre-vote-lost"),
    };
    this.#leaderChanges = registry.counter("blixard_raft_leader_changes_total", { group });
    this.#memberChanges = { added: changes("added"), promoted: changes("promoted"), removed: changes("removed") };
    this.#configuration = configuration;
  }

  /** Must be called for every change of the role, the term or the leader. */
  noteRole({ role, term, leader }: RoleChange): void {
    if (this.#role === "Candidate") this.#elections[role === "Leader" ? "won" : "lost"].add();
    if (this.#role === "PreCandidate" && role !== "Candidate") this.#elections["pre-vote-lost"].add();
    this.#role = role;
    if (leader === null) return;
    const present = `${term} ${leader}`;
    // A node that has just started learns who leads; that is no change.
    if (this.#leader !== null && this.#leader !== present) this.#leaderChanges.add();
    this.#leader = present;
  }

  /** Must be called periodically with the committed configuration. */
  noteMembers(next: Configuration): void {
    const before = this.#configuration;
    if (next === before) return;
    this.#configuration = next;
    const known = new Set(members(before).map(({ id }) => id));
    // A node that joins learns of all members at once.
    if (known.size === 0) return;
    const voted = new Set(allVoters(before).map(({ id }) => id));
    const present = members(next);
    this.#memberChanges.added.add(present.filter(({ id }) => !known.has(id)).length);
    this.#memberChanges.promoted.add(allVoters(next).filter(({ id }) => known.has(id) && !voted.has(id)).length);
    for (const { id } of present) known.delete(id);
    this.#memberChanges.removed.add(known.size);
  }
}
