/**
 * Raises the level of the cluster, on the leader. `replica/raise-rules.ts` has the rules. Members cannot change
 * meanwhile.
 */

import type { ErrorCode } from "../../errors.ts";
import { levelOf } from "../../machine/model/level.ts";
import { members } from "../../raft/configuration.ts";
import type { Refusal } from "../../raft/event.ts";
import type { NodeId } from "../../raft/message.ts";
import { configurationInForce } from "../../raft/state.ts";
import { nextRaiseStep, obstacleNow, type Raise, type RaiseStep } from "../../replica/raise-rules.ts";
import type { ProgramLevels } from "../../transport/messages.generated.ts";
import type { PeerContact } from "../../transport/transport.ts";
import type { Attempt } from "../../shell/attempts.ts";
import type { LevelsOptions } from "./levels.ts";
import { oneTimeEnvelope } from "../requests/one-time-envelope.ts";

/** Tasks that the leader gives to each member. */
export type LevelTask =
  | { readonly kind: "fence"; readonly level: number }
  /** Do not raise the cluster to `level` until an operator asks for it. */
  | { readonly kind: "hold"; readonly level: number };

/** Requests to the leader. */
export type LevelQuestion =
  | { readonly kind: "raise-level"; readonly level: number; readonly without: readonly NodeId[] }
  | { readonly kind: "hold-level"; readonly level: number };

interface LevelRaiseOptions extends LevelsOptions {
  readonly program: () => ProgramLevels;
  readonly carryOut: (task: LevelTask) => Promise<void>;
}

const confirmWithinMs = 10_000;
const retryPauseMs = 2_000;

export class LevelRaise {
  readonly #options: LevelRaiseOptions;
  #raising = false;
  #triedMs = -Infinity;

  constructor(options: LevelRaiseOptions) {
    this.#options = options;
  }

  /** Reason why members cannot change at present; null: they can. */
  get refusalOfChange(): Refusal | null {
    return this.#raising
      ? this.#refusal("CHANGE_PENDING", "the level of the cluster is being raised; members cannot change meanwhile")
      : null;
  }

  answer(question: LevelQuestion, timeoutMs: number): Promise<Attempt> {
    return question.kind === "hold-level"
      ? this.#hold(question.level)
      : this.#raise(question.level, question.without, timeoutMs);
  }

  /** Runs periodically. The leader raises the level automatically, some time after the last member was upgraded. */
  maintain(): void {
    const { config, replica, log, program } = this.#options;
    const { machine, raft } = replica;
    const level = levelOf(machine) + 1;
    const nowMs = Date.now();
    if (raft.role !== "Leader" || level > config.newestLevel || this.#raising || nowMs - this.#triedMs < retryPauseMs)
      return;
    if (machine.cluster.size === 0 || obstacleNow(raft, level, [], (id) => this.#contact(id)) !== null) return;
    const programs = [program(), ...this.#others().flatMap(({ id }) => this.#contact(id).program ?? [])];
    const isHeld = programs.some(({ held }) => held >= level);
    if (isHeld || nowMs - Math.max(...programs.map(({ sinceMs }) => sinceMs)) < config.raiseLevelAfterMs) return;
    this.#triedMs = nowMs;
    void this.#raise(level, [], confirmWithinMs * 2).then((attempt) => {
      if (attempt.kind !== "replied" || !attempt.reply.ok)
        log.warn("the level of the cluster could not be raised", { clusterLevel: level, attempt });
    });
  }

  async #raise(level: number, without: readonly NodeId[], timeoutMs: number): Promise<Attempt> {
    const { replica, log, carryOut, self } = this.#options;
    const { raft } = replica;
    if (raft.role !== "Leader") return this.#refused("NOT_LEADER", "this node does not lead");
    // The level may have been raised already by an attempt whose response was lost.
    if (levelOf(replica.machine) >= level)
      return { kind: "replied", reply: { ok: true, index: replica.appliedIndex, value: { level, changed: false } } };
    if (this.#raising) return this.#refused("CHANGE_PENDING", "the level of the cluster is being raised already");
    this.#raising = true;
    try {
      const raise: Raise = { level, without, term: raft.currentTerm };
      const fenced = new Set<NodeId>();
      const next = (): RaiseStep => nextRaiseStep(raft, raise, fenced, (id) => this.#contact(id));
      let step = next();
      if (step.kind === "fence") {
        log.info("raising the level of the cluster", { clusterLevel: level, without });
        await carryOut({ kind: "fence", level });
        const confirmed = await this.#askOthers(
          { kind: "fence", level },
          without,
          Math.min(confirmWithinMs, timeoutMs / 2),
        );
        for (const id of [self, ...confirmed]) fenced.add(id);
        step = next();
      }
      if (step.kind === "refuse") return this.#refused(step.code, step.message);
      if (step.kind === "fence")
        return this.#refused(
          "WRONG_STATE",
          `${step.members.map(({ name }) => name).join(", ")} did not confirm that they refuse older programs`,
        );
      log.info("all members keep older programs out; proposing the level", { clusterLevel: level });
      return await this.#propose(level, timeoutMs / 2);
    } catch (error) {
      return this.#refused(
        "WRONG_STATE",
        `this node could not fence its data against older programs: ${String(error)}`,
      );
    } finally {
      this.#raising = false;
    }
  }

  /** Proposes one level after another up to `goal`. */
  async #propose(goal: number, timeoutMs: number): Promise<Attempt> {
    const { replica, requests } = this.#options;
    for (let level = levelOf(replica.machine) + 1; ; level += 1) {
      const envelope = oneTimeEnvelope({ kind: "cluster-level", level });
      const attempt = await requests.attemptHere({ kind: "submit", envelope }, timeoutMs);
      if (level >= goal || attempt.kind !== "replied" || !attempt.reply.ok) return attempt;
    }
  }

  /** Holds a level. All members store this, so that the next leader knows it. */
  async #hold(level: number): Promise<Attempt> {
    const { replica, carryOut } = this.#options;
    if (replica.raft.role !== "Leader") return this.#refused("NOT_LEADER", "this node does not lead");
    await carryOut({ kind: "hold", level });
    // An older program does not support this request. The other members inform it after its upgrade.
    const without = this.#others().filter(
      ({ id }) => this.#contact(id).lostMs !== 0 || (this.#contact(id).program?.most ?? 1) < level,
    );
    await this.#askOthers(
      { kind: "hold", level },
      without.map(({ id }) => id),
      confirmWithinMs,
    );
    return { kind: "replied", reply: { ok: true, index: replica.appliedIndex, value: { level, changed: false } } };
  }

  /** Gives a task to all members except `without`, and returns those that confirmed it. */
  async #askOthers(task: LevelTask, without: readonly NodeId[], timeoutMs: number): Promise<readonly NodeId[]> {
    const asked = this.#others().filter(({ id }) => !without.includes(id));
    const answers = await Promise.allSettled(asked.map(({ id }) => this.#options.ask(id, task, timeoutMs)));
    return asked.filter((_, at) => answers[at]?.status === "fulfilled").map(({ id }) => id);
  }

  #others() {
    const { replica, self } = this.#options;
    return members(configurationInForce(replica.raft).configuration).filter(({ id }) => id !== self);
  }

  #contact(id: NodeId): PeerContact {
    const { self, program, transport } = this.#options;
    return id === self ? { program: program(), lostMs: 0 } : transport().contact(id);
  }

  #refusal(code: ErrorCode, message: string): Refusal {
    return { code, message, leader: this.#options.replica.raft.leader };
  }

  #refused(code: ErrorCode, message: string): Attempt {
    return { kind: "refused", refusal: this.#refusal(code, message) };
  }
}
