/**
 * Raises the level of the cluster, on the leader. No program may get an entry that it does not understand, also after a
 * downgrade. `core/member/raise-rules.ts` has the rules, and this file carries them out:
 *
 * 1. It checks that every member is connected and supports the level. An operator may name offline members to skip.
 * 2. This node, and then the other members, durably refuse older programs (the *fence*), and confirm that.
 * 3. It checks the rules again, and proposes one `cluster-level` entry for each level up to the goal.
 *
 * Members cannot change meanwhile, so no new member can miss the fence. The leader begins by itself some time after the
 * last member was upgraded, unless an operator holds the level. Below `workingLevel` nothing else works, so it begins
 * at once, and goes to that level. This is how the data of older releases is migrated: through the log, because the
 * members have different tails, and a raise derives ids from its entry.
 *
 * A crash before an entry is committed leaves the former level. Members that have written their fence keep it, and the
 * next attempt begins with the first step.
 */

import type { ErrorCode } from "../../base/errors.ts";
import type { Command, Envelope } from "../state-machine/model/commands.ts";
import { levelOf, workingLevel } from "../state-machine/model/level.ts";
import { members } from "../raft/configuration.ts";
import type { Refusal } from "../raft/event.ts";
import type { NodeId } from "../raft/message.ts";
import { configurationInForce } from "../raft/state.ts";
import { nextRaiseStep, obstacleNow, type MemberContact, type Raise, type RaiseStep } from "../member/raise-rules.ts";
import { levelIn } from "../member/entry-level.ts";
import type { GroupMember } from "../member/group-member.ts";
import type { ProgramLevels } from "../../transport/messages.generated.ts";
import type { Attempt } from "./attempts.ts";
import type { LogRequests } from "./log-requests.ts";
import type { Clock, Pending, ShellLog } from "./ports.ts";
import { spawn, wait, waitForAll, type Task } from "./task.ts";

/** Tasks that the leader gives to each member. */
export type LevelTask =
  | { readonly kind: "fence"; readonly level: number }
  /** Do not raise the cluster to `level` until an operator asks for it. */
  | { readonly kind: "hold"; readonly level: number };

/** Requests to the leader. */
export type LevelQuestion =
  | { readonly kind: "raise-level"; readonly level: number; readonly without: readonly NodeId[] }
  | { readonly kind: "hold-level"; readonly level: number };

type Program = Pick<ProgramLevels, "most" | "held" | "sinceMs">;

interface Contact extends MemberContact {
  readonly program: Program | null;
}

export interface LevelRaiseOptions {
  readonly self: NodeId;
  readonly config: { readonly newestLevel: number; readonly raiseLevelAfterMs: number };
  readonly groupMember: GroupMember;
  readonly requests: Pick<LogRequests, "attemptHere">;
  /** Puts a command into a session of its own. */
  readonly envelopeOf: (command: Command) => Envelope;
  readonly program: () => Program;
  /** Returns what this node knows about another member. */
  readonly contact: (member: NodeId) => Contact;
  /** Carries out a task at this node. */
  readonly carryOut: (task: LevelTask) => Pending<void>;
  /** Asks a member to carry out a task. Fails if it did not confirm it in time. */
  readonly ask: (member: NodeId, task: LevelTask, timeoutMs: number) => Pending<void>;
  readonly wallClock: Clock;
  readonly log: ShellLog;
}

const confirmWithinMs = 10_000;
const retryPauseMs = 2_000;

export class LevelRaise {
  readonly #options: LevelRaiseOptions;
  /** The goal of the raise that is under way; 0: there is none. */
  #raisingTo = 0;
  #triedMs = -Infinity;

  constructor(options: LevelRaiseOptions) {
    this.#options = options;
  }

  /** Reason why members cannot change at present; null: they can. */
  get refusalOfChange(): Refusal | null {
    return this.#raisingTo > 0
      ? this.#refusal("CHANGE_PENDING", "the level of the cluster is being raised; members cannot change meanwhile")
      : null;
  }

  answer(question: LevelQuestion, timeoutMs: number): Task<Attempt> {
    return question.kind === "hold-level"
      ? this.#hold(question.level)
      : this.#raise(question.level, question.without, timeoutMs);
  }

  /** Runs periodically. The leader raises the level automatically, some time after the last member was upgraded. */
  maintain(): void {
    const { config, groupMember, wallClock } = this.#options;
    const { state, raft } = groupMember;
    const level = Math.max(levelOf(state) + 1, workingLevel);
    const nowMs = wallClock();
    if (
      raft.role !== "Leader" ||
      level > config.newestLevel ||
      this.#raisingTo > 0 ||
      nowMs - this.#triedMs < retryPauseMs
    )
      return;
    if (state.cluster.size === 0 || obstacleNow(raft, level, [], (id) => this.#contact(id)) !== null) return;
    // Until the leader has applied an entry of its own term, its log may have a higher level than its state.
    if (raft.log.termAt(groupMember.appliedIndex) !== raft.currentTerm) return;
    if (level > workingLevel && !this.#isDue(level, nowMs)) return;
    this.#triedMs = nowMs;
    spawn(this.#raiseUnasked(level));
  }

  #isDue(level: number, nowMs: number): boolean {
    const { config, program } = this.#options;
    const programs = [program(), ...this.#others().flatMap(({ id }) => this.#contact(id).program ?? [])];
    const isHeld = programs.some(({ held }) => held >= level);
    return !isHeld && nowMs - Math.max(...programs.map(({ sinceMs }) => sinceMs)) >= config.raiseLevelAfterMs;
  }

  *#raiseUnasked(level: number): Task<void> {
    const attempt = yield* this.#raise(level, [], confirmWithinMs * 2);
    if (attempt.kind !== "replied" || !attempt.reply.ok)
      this.#options.log.warn("the level of the cluster could not be raised", { clusterLevel: level, attempt });
  }

  *#raise(level: number, without: readonly NodeId[], timeoutMs: number): Task<Attempt> {
    const { groupMember, log, carryOut, self } = this.#options;
    const { raft } = groupMember;
    if (raft.role !== "Leader") return this.#refused("NOT_LEADER", "this node does not lead");
    // The level may have been raised already by an attempt whose response was lost.
    if (levelOf(groupMember.state) >= level)
      return {
        kind: "replied",
        reply: { ok: true, index: groupMember.appliedIndex, value: { level, changed: false } },
      };
    if (this.#raisingTo > 0) return this.#refused("CHANGE_PENDING", "the level of the cluster is being raised already");
    this.#raisingTo = level;
    try {
      const raise: Raise = { level, without, term: raft.currentTerm };
      const fenced = new Set<NodeId>();
      const next = (): RaiseStep => nextRaiseStep(raft, raise, fenced, (id) => this.#contact(id));
      let step = next();
      if (step.kind === "fence") {
        log.info("raising the level of the cluster", { clusterLevel: level, without });
        yield* wait(carryOut({ kind: "fence", level }));
        const confirmed = yield* this.#askOthers(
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
      return yield* this.#propose(level, timeoutMs / 2);
    } catch (error) {
      return this.#refused(
        "WRONG_STATE",
        `this node could not fence its data against older programs: ${String(error)}`,
      );
    } finally {
      this.#raisingTo = 0;
    }
  }

  /** Proposes one level after another up to `goal`. */
  *#propose(goal: number, timeoutMs: number): Task<Attempt> {
    const { groupMember, requests, envelopeOf } = this.#options;
    for (let level = levelOf(groupMember.state) + 1; ; level += 1) {
      const envelope = envelopeOf({ kind: "cluster-level", level });
      const attempt = yield* wait(requests.attemptHere({ kind: "submit", envelope }, timeoutMs));
      if (level >= goal || attempt.kind !== "replied" || !attempt.reply.ok) return attempt;
    }
  }

  /**
   * Suspends the automatic raise to `level`. All members store this, so that the next leader knows it. A member that is
   * offline, or whose older program does not support the request, learns it from the others when it connects again.
   */
  *#hold(level: number): Task<Attempt> {
    const { groupMember, carryOut } = this.#options;
    const { raft } = groupMember;
    const term = raft.currentTerm;
    const leads = (): boolean => raft.role === "Leader" && raft.currentTerm === term;
    if (!leads()) return this.#refused("NOT_LEADER", "this node does not lead");
    yield* wait(carryOut({ kind: "hold", level }));
    // Only from here on does this node begin no raise by itself.
    if (this.#hasBegunRaise(level))
      return this.#refused("WRONG_STATE", `the raise to level ${level} has begun; see \`blixard cluster upgrade\``);
    const others = this.#others();
    const without = others
      .map(({ id }) => id)
      .filter((id) => this.#contact(id).lostMs !== 0 || (this.#contact(id).program?.most ?? 1) < level);
    const confirmed = yield* this.#askOthers({ kind: "hold", level }, without, confirmWithinMs);
    if (!leads()) return this.#refused("NOT_LEADER", "this node does not lead");
    const silent = others.filter(({ id }) => !without.includes(id) && !confirmed.includes(id)).map(({ name }) => name);
    if (silent.length > 0)
      return this.#refused(
        "WRONG_STATE",
        `${silent.join(", ")} did not confirm the hold, so the next leader may raise the level; try again`,
      );
    return { kind: "replied", reply: { ok: true, index: groupMember.appliedIndex, value: { level, changed: false } } };
  }

  /** An attempt that has timed out, or that of a former leader, may have left its entry in the log. */
  #hasBegunRaise(level: number): boolean {
    const { raft, state, appliedIndex } = this.#options.groupMember;
    if (this.#raisingTo >= level || levelOf(state) >= level) return true;
    return raft.log.slice(appliedIndex + 1, raft.log.lastIndex).some((entry) => (levelIn(entry) ?? 1) >= level);
  }

  /** Gives a task to all members except `without`, and returns those that confirmed it. */
  *#askOthers(task: LevelTask, without: readonly NodeId[], timeoutMs: number): Task<readonly NodeId[]> {
    const asked = this.#others().filter(({ id }) => !without.includes(id));
    const confirmed = yield* waitForAll(asked.map(({ id }) => this.#options.ask(id, task, timeoutMs)));
    return asked.filter((_, at) => confirmed[at]).map(({ id }) => id);
  }

  #others() {
    const { groupMember, self } = this.#options;
    return members(configurationInForce(groupMember.raft).configuration).filter(({ id }) => id !== self);
  }

  #contact(id: NodeId): Contact {
    const { self, program, contact } = this.#options;
    return id === self ? { program: program(), lostMs: 0 } : contact(id);
  }

  #refusal(code: ErrorCode, message: string): Refusal {
    return { code, message, leader: this.#options.groupMember.raft.leader };
  }

  #refused(code: ErrorCode, message: string): Attempt {
    return { kind: "refused", refusal: this.#refusal(code, message) };
  }
}
