/** Counts the proposals of this node by their result, and measures how long they take. */

import { type Counter, type Histogram, Registry } from "../../monitoring/metrics/registry.ts";
import type { GroupId } from "../../core/raft/message.ts";
import type { Attempt } from "../../core/loops/attempts.ts";

export class ProposalCount {
  readonly #committed: Counter;
  readonly #refused: Counter;
  readonly #lost: Counter;
  readonly #timedOut: Counter;
  readonly #duration: Histogram;

  constructor(group: GroupId, registry = new Registry()) {
    const counter = (result: string): Counter => registry.counter("blixard_raft_proposals_total", { group, result });
    this.#committed = counter("committed");
    this.#refused = counter("refused");
    this.#lost = counter("lost");
    this.#timedOut = counter("timed-out");
    this.#duration = registry.histogram("blixard_raft_commit_duration_seconds", { group });
  }

  add(kind: Attempt["kind"], ms: number): void {
    if (kind === "replied") {
      this.#committed.add();
      this.#duration.observe(ms / 1000);
    } else if (kind === "refused") this.#refused.add();
    else if (kind === "lost") this.#lost.add();
    else if (kind === "late") this.#timedOut.add();
  }
}
