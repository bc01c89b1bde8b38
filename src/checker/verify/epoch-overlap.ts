/**
 * Compares the epochs of a recovered cluster. The specification checks each one alone, and no message orders their
 * lines. Only the times in the headers can show that former members went on after the recovery.
 */

import { epochOf, isShard } from "../../trace/group-names.ts";
import type { PlacedLine } from "../../trace/reading/reader.ts";

/** A step that needs a quorum. It has happened after `afterMs`, by the clock of its node. */
interface QuorumStep {
  readonly placed: PlacedLine;
  readonly afterMs: number;
}

interface Recovery {
  readonly node: string;
  readonly formerEpoch: number;
  readonly timeMs: number;
}

export interface Overlap {
  readonly placed: PlacedLine;
  readonly what: string;
}

export class EpochOverlap {
  /** The time in the last header of each node, and the epoch of its last step. */
  readonly #headerMs = new Map<string, number>();
  readonly #epochs = new Map<string, number>();
  readonly #seen = new Set<number>();
  readonly #recoveries: Recovery[] = [];
  /** The first commit and the first VM launch after each header of each node. */
  readonly #steps = new Map<string, QuorumStep>();
  /** By epoch and sender: the time of the latest header after which any node received a message from this sender. */
  readonly #heardMs = new Map<number, Map<string, number>>();

  /** Number of recoveries for which the traces also contain the former epoch. */
  get recoveries(): number {
    return this.#recoveries.length;
  }

  add(placed: PlacedLine): void {
    const { line } = placed;
    const { node } = line;
    if (line.event === "Header") return void this.#headerMs.set(node, line.timeMs);
    if (isShard(line.group)) return;
    const epoch = epochOf(line.group);
    const afterMs = this.#headerMs.get(node) ?? -Infinity;
    const formerEpoch = this.#epochs.get(node);
    if (line.event === "Recover" && formerEpoch !== undefined)
      this.#recoveries.push({ node, formerEpoch, timeMs: afterMs });
    this.#epochs.set(node, epoch);
    // A new node writes its first lines before it knows the epoch of its cluster.
    if (line.event === "Recover" || line.event === "AdvanceCommitIndex") this.#seen.add(epoch);
    if ("from" in line && typeof line.from === "string") {
      const heardMs = this.#heardMs.get(epoch) ?? new Map<string, number>();
      this.#heardMs.set(epoch, heardMs.set(line.from, Math.max(afterMs, heardMs.get(line.from) ?? -Infinity)));
    }
    if (line.event !== "AdvanceCommitIndex" && line.event !== "LaunchVm") return;
    const key = `${node} ${afterMs} ${line.event}`;
    if (!this.#steps.has(key)) this.#steps.set(key, { placed, afterMs });
  }

  /** Returns a step of a former epoch that has happened after its recovery. */
  find(): Overlap | undefined {
    for (const { node, formerEpoch, timeMs } of this.#recoveries) {
      // If a former member received a message from the recovered node after the recovery, one of the clocks is wrong.
      if ((this.#heardMs.get(formerEpoch)?.get(node) ?? Infinity) > timeMs) continue;
      const later = [...this.#steps.values()].filter(
        ({ placed: { line }, afterMs }) => afterMs > timeMs && epochOf(line.group) === formerEpoch,
      );
      const step = later.find(({ placed }) => placed.line.event === "LaunchVm") ?? later[0];
      if (step === undefined) continue;
      const { line } = step.placed;
      const act = "vm" in line ? `starts \`${line.vm}\`` : "commits entries";
      const times = `${new Date(step.afterMs).toISOString()}, although ${node} has ended that epoch at ${new Date(timeMs).toISOString()}`;
      return {
        placed: step.placed,
        what: `two epochs run at once: ${line.node} ${act} in epoch ${formerEpoch} after ${times}`,
      };
    }
    return undefined;
  }

  /** Warns that the epochs were checked separately, so a VM that ran in two of them at once is not detected. */
  get warnings(): readonly string[] {
    if (this.#seen.size < 2) return [];
    const epochs = [...this.#seen].sort((one, other) => one - other).join(", ");
    return [
      `the epochs ${epochs} were checked one by one, and not compared: no line shows that the VMs of a former epoch had ended when the next one started them`,
    ];
  }
}

export const overlapAdvice =
  "Stop the former members, and look for VMs that ran twice. This rests on the clocks of both machines, so check them first.";
