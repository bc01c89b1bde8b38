/** Finds out which of the members that do not send their traces count as failed. */

import type { DaemonSession } from "../../client/session/daemon-session.ts";
import { userErrorOf } from "../../client/session/user-error.ts";
import type { MemberCopy } from "../../checker/verify/follow/trace-source.ts";

/** The leader tracks only workers. Any other member counts as failed after this silence, the default failover time. */
const otherMemberMs = 30_000;
/** Minimum time between two questions to the cluster. */
const askAgainMs = 1_000;

export class MemberFailures {
  readonly #now: () => number;
  #silentSinceMs: ReadonlyMap<string, number> = new Map();
  /** A member stays in this set until it answers again. */
  #failed: ReadonlySet<string> = new Set();
  #askedMs = -Infinity;

  constructor(now = () => performance.now()) {
    this.#now = now;
  }

  get hasAny(): boolean {
    return this.#failed.size > 0;
  }

  /** Returns the members of a round with `hasFailed`. */
  async marked(members: readonly MemberCopy[], session: Pick<DaemonSession, "read">): Promise<readonly MemberCopy[]> {
    const nowMs = this.#now();
    const silent = members.filter(({ state }) => state === "silent").map(({ node }) => node);
    this.#silentSinceMs = new Map(silent.map((node) => [node, this.#silentSinceMs.get(node) ?? nowMs]));
    const isDue = silent.some((node) => !this.#failed.has(node)) && nowMs - this.#askedMs >= askAgainMs;
    if (isDue) this.#askedMs = nowMs;
    const health = isDue ? await healthOfWorkers(session) : undefined;
    const hasFailed = (node: string): boolean =>
      health?.has(node) === false
        ? nowMs - (this.#silentSinceMs.get(node) ?? nowMs) >= otherMemberMs
        : health?.get(node) === "failed";
    this.#failed = new Set(silent.filter((node) => this.#failed.has(node) || hasFailed(node)));
    return members.map((member) => ({ ...member, hasFailed: this.#failed.has(member.node) }));
  }
}

/** Returns undefined if the daemon does not answer. */
async function healthOfWorkers(session: Pick<DaemonSession, "read">): Promise<ReadonlyMap<string, string> | undefined> {
  try {
    const { workers } = await session.read((daemon, call) => daemon.worker.list({}, call));
    return new Map(workers.map(({ nodeId, health }) => [nodeId, health]));
  } catch (thrown) {
    if (userErrorOf(thrown) === null) throw thrown;
    return undefined;
  }
}
