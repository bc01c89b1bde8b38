/**
 * Level of the cluster on one node: the levels that its program supports, the programs that it refuses, and the format
 * of its data. The format keeps older programs from a log that they would not understand.
 * `core/state-machine/model/level.ts` lists what each level adds; `LevelRaise` raises the level.
 */

import { buildText } from "../../base/os/build-info.ts";
import { UserError } from "../../base/errors.ts";
import { actionTraceLevel, levelOf, levels, workingLevel } from "../../core/state-machine/model/level.ts";
import type { ReplicatedState } from "../../core/state-machine/state/state.ts";
import { members } from "../../core/raft/configuration.ts";
import type { NodeId, RaftMessage } from "../../core/raft/message.ts";
import { configurationInForce } from "../../core/raft/state.ts";
import { levelOfMessage } from "../../core/member/entry-level.ts";
import type { FencedStorage } from "../../log-store/storage.ts";
import type { EpochTrace } from "../../trace/writing/epoch-trace.ts";
import type { TraceSchema } from "../../trace/event.ts";
import type { ProgramLevels } from "../../transport/messages.generated.ts";
import type { PeerTransport } from "../../transport/peers/transport.ts";
import { build } from "../host/build.ts";
import { wallClock } from "../host/clocks.ts";
import type { DaemonConfig } from "../host/config.ts";
import type { Ports } from "../host/daemon-ports.ts";
import { formatOf } from "../host/node-storage.ts";
import type { OwnIdentity } from "../host/own-identity.ts";
import { LevelRaise, type LevelTask } from "../../core/loops/level-raise.ts";
import { oneTimeEnvelope } from "../requests/one-time-envelope.ts";

export interface LevelsOptions extends Ports<"self" | "groupMember" | "requests" | "log"> {
  readonly config: Pick<DaemonConfig, "newestLevel" | "raiseLevelAfterMs">;
  readonly storage: FencedStorage;
  readonly identity: OwnIdentity;
  readonly transport: () => PeerTransport;
  /** Asks a member to carry out a task; rejects if it did not confirm it in time. */
  readonly ask: (member: NodeId, task: LevelTask, timeoutMs: number) => Promise<void>;
  readonly trace: Pick<EpochTrace, "useSchema">;
  readonly fail: (error: unknown) => void;
}

const olderClusterAdvice =
  "Start the former version here. Then install 0.6.0 on all nodes and finish that upgrade, or stop and upgrade all of them";

export class Levels {
  readonly raise: LevelRaise;
  readonly #options: LevelsOptions;
  #fencing: Promise<void> | null = null;
  #level: number;

  constructor(options: LevelsOptions) {
    this.#options = options;
    this.#level = levelOf(options.groupMember.state);
    options.trace.useSchema(schemaOf(this.#level), this.#level >= actionTraceLevel);
    this.raise = new LevelRaise({
      ...options,
      wallClock,
      envelopeOf: oneTimeEnvelope,
      program: () => this.program(),
      contact: (member) => options.transport().contact(member),
      carryOut: (task) => this.carryOut(task),
    });
  }

  /** The levels and the version of this node, for peers and for status commands. */
  program(): ProgramLevels {
    const { config, identity, groupMember } = this.#options;
    const { program, heldLevel = 0 } = identity.stored;
    return {
      least: workingLevel,
      most: config.newestLevel,
      version: buildText(build),
      level: levelOf(groupMember.state),
      sinceMs: program?.sinceMs ?? 0,
      held: heldLevel,
    };
  }

  /**
   * Returns the level to which the cluster can be raised: the newest one that all members except `without` support.
   * This is the current level if no member supports a newer one: then the response to an earlier request may have been
   * lost.
   */
  targetLevel(without: readonly NodeId[]): number {
    const { config, groupMember, self, transport } = this.#options;
    const level = levelOf(groupMember.state);
    const others = members(configurationInForce(groupMember.raft).configuration)
      .filter(({ id }) => id !== self)
      .map(({ id }) => ({ id, most: transport().contact(id).program?.most ?? 1 }));
    if (level === Math.max(config.newestLevel, ...others.map(({ most }) => most))) return level;
    const asked = others.filter(({ id }) => !without.includes(id)).map(({ most }) => most);
    return Math.max(this.#next(workingLevel), Math.min(config.newestLevel, ...asked));
  }

  /** The level that a hold keeps the cluster from. The raise to `workingLevel` cannot be held. */
  levelToHold(): number {
    return this.#next(workingLevel + 1);
  }

  /** The next level, at least `least`. Throws `UserError` if this program or the leader's does not support it. */
  #next(least: number): number {
    const { config, groupMember, self, transport } = this.#options;
    const { raft, state } = groupMember;
    const level = Math.max(levelOf(state) + 1, least);
    if (level > config.newestLevel) {
      throw new UserError(
        "WRONG_STATE",
        `the cluster is at level ${level - 1}, the newest one that this program supports`,
        { next: "See `blixard cluster upgrade`." },
      );
    }
    const most =
      raft.leader === null || raft.leader === self ? level : (transport().contact(raft.leader).program?.most ?? 1);
    if (most >= level) return level;
    throw new UserError("WRONG_STATE", `the leader runs a version that supports level ${most} only`, {
      next: "See `blixard cluster upgrade`.",
    });
  }

  /** What the next level adds; empty if the program supports no next one. */
  get nextSummary(): string {
    const next = levelOf(this.#options.groupMember.state) + 1;
    return next > this.#options.config.newestLevel ? "" : (levels[next]?.summary ?? "");
  }

  /** Returns the reason why a node whose program supports levels up to `most` is refused, or null to accept it. */
  refusalOf(most: number): string | null {
    return levelRefusal(this.#options.groupMember.state, most, build.version);
  }

  /**
   * Returns false for an entry that the receiver's program does not understand. A member that was left out when the
   * level was raised may return with the old program before this node has applied the entry that makes it refuse that
   * program.
   */
  maySend(message: RaftMessage): boolean {
    const { config, transport } = this.#options;
    if (message.kind !== "AppendEntriesRequest") return true;
    const most = transport().contact(message.to).program?.most ?? 1;
    return most >= config.newestLevel || levelOfMessage(message) <= most;
  }

  /**
   * Returns false for an entry whose level is newer than the format of this node's data. This happens on a member that
   * was left out when the level was raised. It then updates the format, and the leader sends the entry again.
   */
  mayReceive(message: RaftMessage): boolean {
    const { config, storage } = this.#options;
    if (storage.format >= formatOf(config.newestLevel)) return true;
    const level = levelOfMessage(message);
    if (storage.format >= formatOf(level)) return true;
    // If this program does not support the level, it never accepts the entry.
    if (level <= config.newestLevel) this.#fenceSoon(level);
    return false;
  }

  /** Runs periodically and prepares this node for a new level. */
  maintain(): void {
    const { config, groupMember, transport, trace, log } = this.#options;
    if (this.#refusesOlderMembers()) return;
    const level = levelOf(groupMember.state);
    if (level !== this.#level) {
      this.#level = level;
      log.info("the level of the cluster was raised", { clusterLevel: level });
      trace.useSchema(schemaOf(level), level >= actionTraceLevel);
      transport().refuseAgain();
    }
    // A member that returns or joins learns the level from its peers before it receives their entries.
    const known = members(configurationInForce(groupMember.raft).configuration).map(
      ({ id }) => transport().contact(id).program?.level ?? 1,
    );
    this.#fenceSoon(Math.min(config.newestLevel, Math.max(level, ...known)));
    this.raise.maintain();
  }

  /**
   * Ends the daemon if older programs still work at a level at which this one would only wait. Its data has no new mark
   * then, so the former version can start again before the leases of its guests end.
   */
  #refusesOlderMembers(): boolean {
    const { self, groupMember, storage, transport, fail } = this.#options;
    if (storage.format >= formatOf(workingLevel)) return false;
    const connected = members(configurationInForce(groupMember.raft).configuration)
      .filter(({ id }) => id !== self && transport().contact(id).lostMs === 0)
      .map(({ id, name }) => ({ name, least: 1, level: 1, ...transport().contact(id).program }));
    const older = connected.find(({ least }) => least < workingLevel);
    if (older === undefined || connected.some(({ level }) => level >= workingLevel)) return false;
    const message = `${older.name} runs an older release at level ${older.level}, and this one needs level ${workingLevel}`;
    fail(
      new UserError("WRONG_STATE", `${message}. ${olderClusterAdvice}`, {
        node: self,
        next: "See `blixard cluster upgrade`.",
      }),
    );
    return true;
  }

  #fenceSoon(level: number): void {
    this.fence(level).catch((error: unknown) =>
      this.#options.log.warn("the format of the data could not be written", { error: String(error) }),
    );
  }

  /**
   * Updates the format of the data. Resolves when programs that do not support `level` refuse the data of this node.
   */
  async fence(level: number): Promise<void> {
    const { storage, log } = this.#options;
    await this.#fencing;
    if (storage.format >= formatOf(level)) return;
    this.#fencing = storage.setFormat(formatOf(level)).finally(() => (this.#fencing = null));
    await this.#fencing;
    log.info("older programs refuse this data directory from now on", { format: storage.format });
  }

  /** Carries out a task from the leader. */
  carryOut(task: LevelTask): Promise<void> {
    switch (task.kind) {
      case "fence":
        return this.fence(task.level);
      case "hold":
        return this.#options.identity.change({ heldLevel: task.level });
    }
  }
}

/** Schema of new trace lines. The checker of the first release supports schema 1 only. */
function schemaOf(level: number): TraceSchema {
  return level === 1 ? 1 : 2;
}

/**
 * Message for a refused program. An old program prints only this text, since it has no levels itself. `version` is a
 * version that supports the level.
 */
function levelRefusal(state: ReplicatedState, most: number, version: string): string | null {
  const level = levelOf(state);
  if (most >= level) return null;
  let raisedMs: number | null = null;
  for (const key of state.eventKeys.from("")) {
    const event = state.events.get(key);
    if (event?.what === "level-raised") raisedMs = event.timeMs;
  }
  const since =
    raisedMs === null
      ? ""
      : ` since ${new Date(raisedMs).toLocaleDateString("en-GB", { day: "numeric", month: "long", timeZone: "UTC" })}`;
  return `the cluster is at level ${level}${since}; this node knows ${most}. Install blixard ${version} or newer; its data directory can stay.`;
}
