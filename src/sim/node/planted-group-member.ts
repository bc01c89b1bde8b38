/** A group member whose steps and writes pass through a planted bug. */

import type { RaftEvent } from "../../core/raft/event.ts";
import type { StartedWrite } from "../../core/member/pending-write.ts";
import { GroupMember, type Output, type GroupMemberOptions } from "../../core/member/group-member.ts";
import type { PlantedBug } from "../planted/planted-bug.ts";
import type { SimulatedNode } from "./node.ts";

export class PlantedGroupMember extends GroupMember {
  readonly #node: SimulatedNode;
  readonly #planted: PlantedBug;

  constructor(options: GroupMemberOptions, node: SimulatedNode, planted: PlantedBug) {
    super(options);
    this.#node = node;
    this.#planted = planted;
  }

  override handle(event: RaftEvent, nowMs: number): readonly Output[] {
    const handle = (next: RaftEvent): readonly Output[] => super.handle(next, nowMs);
    const outputs = handle(this.#planted.before?.(this.raft, event, this.#node.world.chance) ?? event);
    return this.#planted.after?.(this, outputs, event, { handle, clock: this.#node.traceClock }) ?? outputs;
  }

  /** Skips no tick if the bug has a `before` or `after` hook, because the hook may act in any tick. */
  override get nextTickMs(): number {
    return (this.#planted.before ?? this.#planted.after) === undefined ? super.nextTickMs : -Infinity;
  }

  override startWrite(nowMs: number): StartedWrite | undefined {
    return this.#changed(super.startWrite(nowMs));
  }

  override startRows(nowMs: number): StartedWrite | undefined {
    return this.#changed(super.startRows(nowMs));
  }

  #changed(started: StartedWrite | undefined): StartedWrite | undefined {
    return started === undefined ? undefined : (this.#planted.write?.(started, this.#node) ?? started);
  }
}
