/**
 * A rolling upgrade in a simulated run. The cluster starts at `workingLevel`, with a program that knows no later one.
 * Its nodes get the new program one by one, sometimes the old one again. Then the level is raised to the newest one.
 * After each step of that, a node may crash or be cut off.
 */

import { levelOf, newestLevel, workingLevel as oldLevel } from "../../core/state-machine/model/level.ts";
import { members, type Member } from "../../core/raft/configuration.ts";
import type { NodeId } from "../../core/raft/message.ts";
import { configurationInForce } from "../../core/raft/state.ts";
import { obstacleTo } from "../../core/member/raise-rules.ts";
import { spawn, type Task } from "../../core/loops/task.ts";
import type { Chance } from "../world/chance.ts";
import { writeFates } from "../disk/node-disk.ts";
import { leaderOf } from "../world/operator.ts";
import { contactOf } from "./raise-ports.ts";
import { UpgradedNode } from "./upgraded-node.ts";
import { countFault, isGone, type World } from "../world/world.ts";

/**
 * Steps of a raise. `begun`: the leader asks the members to write the fence. `fenced`: one node has written it.
 * `confirmed`: all have. `proposed`: the leader has proposed the command. `applied`: one node has applied it.
 */
export type RaiseMoment = "begun" | "fenced" | "confirmed" | "proposed" | "applied";

/** The newest level that the new program supports. */
const newLevel = newestLevel;
const lookEveryMs = 150;
const raiseWithinMs = 2_000;
const backForMs = 2_000;
const strikeChance = 0.25;
const oldAgainChance = 0.25;

export class Upgrade {
  readonly nodes = new Map<NodeId, UpgradedNode>();
  readonly chance: Chance;
  readonly #world: World;
  readonly #upgraded = new Set<NodeId>();
  #isCalm = false;
  #hasBegun = false;
  #goesBack = false;
  #waitsUntilMs = 0;
  #obstacle = "";

  constructor(world: World) {
    this.#world = world;
    this.chance = world.chance.stream("upgrade");
  }

  newNode(member: Member): UpgradedNode {
    const node = new UpgradedNode(this.#world, member, this);
    this.nodes.set(member.id, node);
    return node;
  }

  /** Schedules the upgrade for the first third of `seconds`. */
  start(seconds: number): void {
    this.#world.scheduler.after(this.chance.between(0.05, 0.33) * Math.min(seconds, 60) * 1_000, () => {
      this.#hasBegun = true;
      this.#check();
    });
  }

  /** Returns what remains to be done, or undefined if the cluster has the newest level. */
  get unfinished(): string | undefined {
    const level = this.#level;
    return level === newLevel ? undefined : `the cluster was not raised to level ${newLevel}: ${this.#obstacle}`;
  }

  get #level(): number {
    const state = leaderOf(this.#world)?.groupMember?.state;
    return state === undefined ? oldLevel : Math.max(oldLevel, levelOf(state));
  }

  /**
   * Returns the newest level that the program supports with which `node` starts. An older program refuses data with a
   * fence.
   */
  programOf(node: UpgradedNode): number {
    if (node.fence > oldLevel) return newLevel;
    if (this.#goesBack) return oldLevel;
    if (!this.#hasBegun || (node.incarnation > 0 && !this.#upgraded.has(node.id))) return oldLevel;
    this.#upgraded.add(node.id);
    return !this.#isCalm && this.chance.happens(oldAgainChance) ? oldLevel : newLevel;
  }

  /** Ends all faults and gives every node the new program. */
  calm(): void {
    this.#isCalm = true;
    this.#hasBegun = true;
    for (const node of this.nodes.values()) this.#install(node);
  }

  /**
   * Stops all nodes and starts the old program on each, which a fence refuses. After a while they are upgraded again.
   */
  goBack(): void {
    this.#goesBack = true;
    this.#waitsUntilMs = this.#world.scheduler.nowMs + backForMs;
    for (const node of this.nodes.values()) node.crash("kept");
    for (const node of this.nodes.values()) node.start();
    this.#goesBack = false;
  }

  #install(node: UpgradedNode): void {
    this.#upgraded.add(node.id);
    if (isGone(node.state) || node.incarnation === 0 || node.most === newLevel) return;
    node.crash("kept");
    if (this.#isCalm) node.start();
    else this.#world.scheduler.after(this.chance.between(20, 200), () => node.start());
  }

  #check(): void {
    if (this.#world.scheduler.nowMs < this.#waitsUntilMs) return this.#checkLater();
    // Nodes that join later may also start with the old program.
    const next = [...this.nodes.values()].find((node) => node.state === "up" && node.most < newLevel);
    if (next !== undefined) this.#install(next);
    else if (this.unfinished !== undefined) this.#raise();
    this.#checkLater();
  }

  #checkLater(): void {
    this.#world.scheduler.after(lookEveryMs, () => this.#check());
  }

  #raise(): void {
    const leader = this.nodes.get(leaderOf(this.#world)?.id ?? "");
    const raft = leader?.groupMember?.raft;
    if (leader === undefined || raft === undefined) return;
    const offline = members(configurationInForce(raft).configuration).filter(
      ({ id }) => this.nodes.get(id)?.state !== "up",
    );
    const without = !this.#isCalm && this.chance.happens(0.5) ? offline.map(({ id }) => id) : [];
    leader.enter(() => spawn(this.#askToRaise(leader, this.#level + 1, without)));
  }

  *#askToRaise(leader: UpgradedNode, level: number, without: readonly NodeId[]): Task<void> {
    if (this.#world.planted?.countsRemovedNodes === true) {
      const voters = [...this.nodes.values()].map(({ member }) => member);
      this.#obstacle = obstacleTo(level, { voters, learners: [] }, without, (id) => contactOf(leader, id)) ?? "";
      if (this.#obstacle !== "") return;
    }
    if (leader.raise === null) return;
    const attempt = yield* leader.raise.answer({ kind: "raise-level", level, without }, raiseWithinMs);
    this.#obstacle = attempt.kind === "refused" ? attempt.refusal.message : "";
  }

  /** Called after each step at `node`. This node or the leader may crash or be cut off shortly afterwards. */
  reached(moment: RaiseMoment, node: UpgradedNode): void {
    if (this.#isCalm || !this.chance.happens(strikeChance)) return;
    const { scheduler, network } = this.#world;
    const victim = this.nodes.get(this.chance.happens(0.5) ? node.id : (leaderOf(this.#world)?.id ?? node.id)) ?? node;
    const fate = this.chance.pick(writeFates);
    const downMs = this.chance.between(50, 2_000);
    const cutOff = this.chance.happens(0.3);
    scheduler.after(this.chance.between(0, 3), () => {
      if (this.#isCalm) return;
      countFault(this.#world, `raise ${moment}`);
      if (!cutOff) {
        victim.crash(fate);
        return scheduler.after(downMs, () => victim.start());
      }
      const links = network.separate(
        [victim.id],
        [...this.nodes.keys()].filter((id) => id !== victim.id),
      );
      scheduler.after(downMs, () => network.repair(links));
    });
  }

  /**
   * Whether two nodes refuse each other. They do if one is at a level that the program of the other does not support.
   */
  refuses(from: string, to: string): boolean {
    const one = this.nodes.get(from);
    const other = this.nodes.get(to);
    return one !== undefined && other !== undefined && (one.level > other.most || other.level > one.most);
  }
}
