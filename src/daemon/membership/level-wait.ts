/**
 * Keeps everything but Raft and the replicated state machine from running below `workingLevel`.
 *
 * A node has such a state if its data is of an older release, or if it is new and has not replayed the log yet. Its
 * worker, its duties and nearly all calls then wait, so they need only one behaviour. The wait ends when the node has
 * caught up, or when the leader has raised the level (`core/loops/level-raise.ts`), which takes about a second. It
 * lasts while a member is off, and calls then say so.
 */

import { UserError } from "../../base/errors.ts";
import { levelOf, workingLevel } from "../../core/state-machine/model/level.ts";
import { obstacleTo } from "../../core/member/raise-rules.ts";
import { members } from "../../core/raft/configuration.ts";
import { configurationInForce } from "../../core/raft/state.ts";
import type { PeerTransport } from "../../transport/peers/transport.ts";
import type { Ports } from "../host/daemon-ports.ts";
import type { OwnIdentity } from "../host/own-identity.ts";
import type { Part } from "../life-cycle.ts";

export interface LevelWaitOptions extends Ports<"self" | "groupMember" | "requests" | "clock" | "log"> {
  readonly identity: Pick<OwnIdentity, "clusterId">;
  readonly transport: () => Pick<PeerTransport, "contact">;
}

/** After its start, a daemon needs this long for its connections, an election and the raise. */
const usualWaitMs = 5_000;

export class LevelWait {
  readonly #options: LevelWaitOptions;
  readonly #startedMs: number;
  /** The starts of the parts that have waited, in their order. */
  readonly #starts: (() => void)[] = [];
  #logged = "";
  #isHalted = false;

  constructor(options: LevelWaitOptions) {
    this.#options = options;
    this.#startedMs = options.clock();
  }

  /** Whether the parts run. Once they do, this stays so, because no level falls. */
  get isOver(): boolean {
    return !this.#isBelowLevel && this.#starts.length === 0;
  }

  /** Whether calls must wait. A node without a cluster answers each one at once. */
  get holdsCalls(): boolean {
    return !this.isOver && this.#options.identity.clusterId !== "";
  }

  get #isBelowLevel(): boolean {
    return levelOf(this.#options.groupMember.state) < workingLevel;
  }

  /** Returns a part that neither starts nor is maintained during the wait. It must be able to end without a start. */
  after(part: Part): Part {
    return {
      ...part,
      start: () => (this.isOver ? part.start?.() : void this.#starts.push(() => part.start?.())),
      maintain: () => (this.isOver ? part.maintain?.() : undefined),
    };
  }

  /** Must be called periodically. */
  maintain(): void {
    if (this.#isHalted) return;
    if (!this.#isBelowLevel) for (const start of this.#starts.splice(0)) start();
    else if (this.holdsCalls && this.#usualLeftMs() <= 0) {
      const { code, message, place } = this.#refusal();
      if (code === "WRONG_STATE" && message !== this.#logged) this.#options.log.warn(message, { next: place.next });
      this.#logged = message;
    }
  }

  /** No further part starts. */
  halt(): void {
    this.#isHalted = true;
  }

  /** Resolves when the wait is over. Throws if that takes longer than usual, or than `timeoutMs`. */
  async end(timeoutMs: number): Promise<void> {
    const { clock, requests } = this.#options;
    const endMs = clock() + timeoutMs;
    for (this.maintain(); !this.isOver; this.maintain()) {
      if (clock() >= endMs || this.#usualLeftMs() <= 0) throw this.#refusal();
      await requests.nextChange(20);
    }
  }

  #usualLeftMs(): number {
    return this.#startedMs + usualWaitMs - this.#options.clock();
  }

  #refusal(): UserError {
    const { self, groupMember, transport } = this.#options;
    const { raft, state } = groupMember;
    const { configuration } = configurationInForce(raft);
    const others = members(configuration).filter(({ id }) => id !== self);
    const isBehind = others.some(({ id }) => (transport().contact(id).program?.level ?? 1) >= workingLevel);
    const hasApplied = raft.leader !== null && raft.log.termAt(groupMember.appliedIndex) === raft.currentTerm;
    const own = { program: { most: workingLevel }, lostMs: 0 };
    const obstacle = obstacleTo(workingLevel, configuration, [], (id) => (id === self ? own : transport().contact(id)));
    const needs = `this release works from level ${workingLevel} on`;
    if (isBehind || !hasApplied || obstacle === null || this.#usualLeftMs() > 0)
      return new UserError("NO_LEADER", `this node waits for a leader, or for its entries: ${needs}`, {
        node: self,
        next: "Check that a majority of the voters is running. See `blixard cluster status`.",
      });
    return new UserError("WRONG_STATE", `the cluster is at level ${levelOf(state)}, and ${needs}: ${obstacle}`, {
      node: self,
      next: "No VM starts until then. See `blixard cluster upgrade`.",
    });
  }
}
