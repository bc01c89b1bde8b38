/**
 * The failovers that would leave VMs down, for the health of the cluster and its metrics. With thousands of VMs on full
 * workers, the survey takes seconds. Then it must neither delay the answer nor keep the daemon busy.
 */

import { within } from "../../../base/time-limits.ts";
import { mostBlockedNames } from "../../../core/state-machine/texts/blocked-failover-text.ts";
import { surveyFailovers } from "../../../core/state-machine/decisions/failover/failover-survey.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { logUnexpected } from "../../../base/os/expected-errors.ts";
import type { BlockedFailovers } from "../../../transport/messages.generated.ts";
import { inSlices } from "./failover-plans.ts";

const listedWorkers = 10;
/** If a survey takes longer than this, its result is cached for `reuseFactor` times its duration. */
const cheapSurveyMs = 200;
const reuseFactor = 10;
const longestWaitMs = 2_000;
/** Scrapes reuse every result for at least this time. */
const scrapeReuseMs = 60_000;
const pending: BlockedFailovers = { first: [], hasMore: false, isPending: true };

export class BlockedFailoverSurveys {
  readonly #clock: () => number;
  #running: Promise<BlockedFailovers> | null = null;
  #last = { view: pending, endedMs: -Infinity, reusedMs: 0 };

  constructor(clock = () => performance.now()) {
    this.#clock = clock;
  }

  /** Waits for a limited time. The survey goes on after it, for the next call. */
  async view(state: ReplicatedState, waitMs = longestWaitMs): Promise<BlockedFailovers> {
    const { view, endedMs, reusedMs } = this.#last;
    const ageMs = this.#clock() - endedMs;
    if (ageMs < reusedMs) return view;
    return within(waitMs, this.#ensureSurvey(state), ageMs < 2 * reusedMs ? view : pending);
  }

  /** Returns the last result without waiting. If that is old, a survey begins for a later call. */
  latest(state: ReplicatedState): BlockedFailovers {
    const { view, endedMs, reusedMs } = this.#last;
    if (this.#clock() - endedMs >= Math.max(reusedMs, scrapeReuseMs)) this.#ensureSurvey(state).catch(logUnexpected);
    return view;
  }

  #ensureSurvey(state: ReplicatedState): Promise<BlockedFailovers> {
    return (this.#running ??= this.#survey(state).finally(() => (this.#running = null)));
  }

  async #survey(state: ReplicatedState): Promise<BlockedFailovers> {
    const beganMs = this.#clock();
    const blocked = await inSlices(surveyFailovers(state, listedWorkers + 1));
    const first = blocked
      .slice(0, listedWorkers)
      .map(({ worker, vms }) => ({ worker: worker.name, count: vms.length, vms: vms.slice(0, mostBlockedNames) }));
    const view = { first, hasMore: blocked.length > first.length, isPending: false };
    const endedMs = this.#clock();
    const tookMs = endedMs - beganMs;
    this.#last = { view, endedMs, reusedMs: tookMs > cheapSurveyMs ? reuseFactor * tookMs : 0 };
    return view;
  }
}
