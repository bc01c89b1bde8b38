/** Finds the moves and failovers of VMs in the events of the cluster. */

import type { LeaseRecord, NodeId } from "../machine/model/records.ts";
import type { ShownEvent } from "../machine/state/events.ts";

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

/** Remembers of former events what later ones need. */
export class MoveFinder {
  /** Index of the entry that last declared a worker failed. */
  readonly #failed = new Map<NodeId, number>();

  /** `events` follow those of the last call, and end with the latest one. */
  find(events: readonly ShownEvent[], leaseOf: (node: NodeId) => LeaseRecord | undefined): readonly Move[] {
    const moves: Move[] = [];
    /** The places in `moves`, by the name that the VM has after the events so far. */
    const places = new Map<string, number[]>();
    for (const { index, timeMs, kind, what, subject, node, text } of events) {
      if (kind === "worker" && what === "failed" && node !== null) this.#failed.set(node, index);
      if (kind !== "vm") continue;
      if (what === "deleted") places.delete(subject);
      if (what === "renamed") {
        const former = text.slice(text.lastIndexOf(" ") + 1);
        places.set(subject, places.get(former) ?? []);
        places.delete(former);
      }
      const from = what === "moved" ? /([^\s()]+)\)?$/.exec(text)?.[1] : undefined;
      if (from === undefined || node === null) continue;
      const failed = this.#failed.get(from);
      const granted = leaseOf(from)?.epoch ?? 0;
      const isFailover = failed !== undefined && !(failed < granted && granted < index);
      places.set(subject, [...(places.get(subject) ?? []), moves.length]);
      moves.push({ index, timeMs, kind: isFailover ? "failover" : "move", vm: subject, nameNow: null, from, to: node });
    }
    const names = new Map([...places].flatMap(([name, own]) => own.map((place) => [place, name] as const)));
    return moves.map((move, index) => ({ ...move, nameNow: names.get(index) ?? null }));
  }
}
