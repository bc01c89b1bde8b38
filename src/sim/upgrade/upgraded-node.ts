/**
 * A simulated node whose program is replaced by a newer or older one while the cluster runs. It behaves like
 * `daemon/membership/levels.ts` in the daemon.
 */

import { apply, type AppliedEntry } from "../../core/state-machine/apply.ts";
import type { Command } from "../../core/state-machine/model/commands.ts";
import { decodeEnvelope, encodeEnvelope } from "../../core/state-machine/envelope.ts";
import { levelOf, workingLevel } from "../../core/state-machine/model/level.ts";
import type { Member } from "../../core/raft/configuration.ts";
import type { RaftMessage } from "../../core/raft/message.ts";
import { levelOfMessage } from "../../core/member/entry-level.ts";
import { LevelRaise } from "../../core/loops/level-raise.ts";
import { raisePorts } from "./raise-ports.ts";
import { SimulatedNode } from "../node/node.ts";
import type { Attempt } from "../../core/loops/attempts.ts";
import type { Question } from "../world/question.ts";
import type { PulledSnapshot } from "../node/snapshot-pull.ts";
import type { Upgrade } from "./upgrade.ts";
import type { World } from "../world/world.ts";

/** How often the daemon checks whether the level has changed. */
const noticeEveryMs = 100;

export class UpgradedNode extends SimulatedNode {
  /** The newest level that the current program supports. */
  most = workingLevel;
  /** The fence on disk. Programs that do not support this level refuse to start. */
  fence = workingLevel;
  /** The level of the cluster at the last check. The node refuses peers whose programs do not support it. */
  level = 1;
  readonly upgrade: Upgrade;
  #raise: LevelRaise | null = null;

  constructor(world: World, member: Member, upgrade: Upgrade) {
    super(world, member);
    this.upgrade = upgrade;
  }

  override start(): void {
    if (this.state !== "down") return;
    this.most = this.upgrade.programOf(this);
    this.#raise = null;
    super.start();
    this.every(
      noticeEveryMs,
      noticeEveryMs,
      () => (this.level = this.groupMember === null ? 1 : levelOf(this.groupMember.state)),
    );
  }

  /** Null while the node is down. */
  get raise(): LevelRaise | null {
    const { groupMember } = this;
    return groupMember === null ? null : (this.#raise ??= new LevelRaise(raisePorts(this, groupMember)));
  }

  /** The `apply` function of the program that this node runs. */
  get applies(): typeof apply {
    const { most } = this;
    return (state, entry) => {
      const before = levelOf(state);
      const applied = apply(state, most === workingLevel ? withoutRaise(entry) : entry, most);
      if (levelOf(state) > Math.max(before, workingLevel)) this.upgrade.reached("applied", this);
      return applied;
    };
  }

  /** Writes a durable fence, so that programs that do not support `level` cannot open the data. */
  writeFence(level: number, done: () => void): void {
    if (this.fence >= level) return done();
    this.later(this.upgrade.chance.between(0.5, 5), () => {
      this.fence = Math.max(this.fence, level);
      this.upgrade.reached("fenced", this);
      done();
    });
  }

  override receive(message: RaftMessage, clock: number): void {
    const level = levelOfMessage(message);
    // Peers do not send entries to a program that does not support their level.
    if (level > this.most) return;
    if (level <= this.fence || this.world.planted?.raisesWithoutFence === true) return super.receive(message, clock);
    this.enter(() => this.writeFence(level, () => {}));
  }

  override install(fetched: PulledSnapshot): void {
    const level = levelOf(fetched.state());
    if (this.world.planted?.raisesWithoutFence === true) return super.install(fetched);
    this.writeFence(level, () => super.install(fetched));
  }

  override ask(question: Question, done: (attempt: Attempt) => void): void {
    if (!this.#refuses(question, done)) super.ask(question, done);
  }

  override answerForwarded(question: Question, clock: number, done: (attempt: Attempt, clock: number) => void): void {
    if (!this.#refuses(question, (attempt) => done(attempt, this.traceClock)))
      super.answerForwarded(question, clock, done);
  }

  /** Refuses changes of the members while the level is being raised. */
  #refuses({ kind }: Question, done: (attempt: Attempt) => void): boolean {
    const refusal = kind === "change" ? (this.raise?.refusalOfChange ?? null) : null;
    if (refusal !== null) done({ kind: "refused", refusal });
    return refusal !== null;
  }
}

/** Only the fence may keep a raise from the old program. So this one goes on without it, where a real one ends. */
function withoutRaise(entry: AppliedEntry): AppliedEntry {
  const envelope = decodeEnvelope(entry.payload);
  if ("refused" in envelope || envelope.command.kind !== "cluster-level") return entry;
  return { ...entry, payload: encodeEnvelope({ ...envelope, command: { kind: "unknown" } as unknown as Command }) };
}
