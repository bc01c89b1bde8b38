/** Finds the moves and failovers of VMs in the events of the cluster. */

import type { LeaseRecord, NodeId } from "../../core/state-machine/model/records.ts";
import { LifeIndex, type Lifetime } from "../../core/state-machine/model/vms/life-index.ts";
import type { ShownEvent } from "../../core/state-machine/state/events.ts";
import { matchText } from "../../core/state-machine/texts/former-texts.ts";

export interface Move {
  readonly index: number;
  readonly timeMs: number;
  readonly kind: "move" | "failover";
  /** The name at the time of the move. */
  readonly vm: string;
  /** The name after all events; null if the VM was deleted. */
  readonly nameNow: string | null;
  readonly from: NodeId;
  readonly to: NodeId;
}

/** Keeps state between calls, because the meaning of an event can depend on earlier ones. */
export class MoveFinder {
  /** Index of the entry that last declared a worker failed. */
  readonly #failed = new Map<NodeId, number>();

  /** `events` follow those of the last call, and end with the latest one. */
  find(events: readonly ShownEvent[], leaseOf: (node: NodeId) => LeaseRecord | undefined): readonly Move[] {
    const moves: { readonly move: Omit<Move, "nameNow">; readonly life: Lifetime<ShownEvent> }[] = [];
    const lives = new LifeIndex<ShownEvent>();
    for (const event of events) {
      const { index, timeMs, kind, what, subject, node, text } = event;
      if (kind === "worker" && what === "failed" && node !== null) this.#failed.set(node, index);
      if (kind !== "vm") continue;
      const life = lives.about(event, null) ?? { uuid: null };
      lives.follow(life, event);
      const from = what === "moved" ? matchText(text, "vm-moved")?.[1] : undefined;
      if (from === undefined || node === null) continue;
      const failed = this.#failed.get(from);
      const granted = leaseOf(from)?.epoch ?? 0;
      const isFailover = failed !== undefined && !(failed < granted && granted < index);
      moves.push({
        life,
        move: { index, timeMs, kind: isFailover ? "failover" : "move", vm: subject, from, to: node },
      });
    }
    return moves.map(({ move, life }) => ({ ...move, nameNow: lives.nameOf(life) }));
  }
}
