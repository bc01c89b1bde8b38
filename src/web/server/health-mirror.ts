/** Keeps the warnings of `cluster health` while an overview is open. */

import { type HealthWarning, healthWarnings } from "../../client/monitoring/health-warnings.ts";
import { type ClusterState, projectsOf, reachedNodes } from "../views/cluster-state.ts";
import type { DaemonLink } from "./daemon-link.ts";
import { Repeater } from "./repeater.ts";

const pollMs = 5_000;

export class HealthMirror {
  warnings: readonly HealthWarning[] = [];
  hasFailoverCapacity = false;
  readonly #poller = new Repeater();
  #seenMs = 0;

  /** The statuses of the members come from `state`, so that no member is asked twice. */
  constructor(link: DaemonLink, state: ClusterState, changed: () => void, signal: AbortSignal) {
    const poll = async (): Promise<void> => {
      // Skip users who are limited to projects, because the warnings concern the whole cluster.
      if (!this.#isInSight || projectsOf(state).length > 0) return;
      const status = await link.session.once((daemon, options) =>
        daemon.cluster.clusterStatus({ withCopies: true }, options),
      );
      const survey = { ...status, nodes: reachedNodes(state) };
      this.warnings = await healthWarnings(link.session, survey, null);
      const blocked = status.blockedFailovers;
      this.hasFailoverCapacity = blocked?.isPending === false && blocked.first.length === 0;
      changed();
    };
    this.#poller.start(poll, () => pollMs, signal);
  }

  /** Records that an overview page is open, which keeps the poll running. */
  see(): void {
    if (!this.#isInSight) this.#poller.wake();
    this.#seenMs = Date.now();
  }

  get #isInSight(): boolean {
    return Date.now() - this.#seenMs < pollMs;
  }
}
