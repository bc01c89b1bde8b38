/**
 * Orders the lines of running nodes so that no line comes before another one on which it depends.
 *
 * The traces are read in passes, one node after the other. So a pass may return the line that receives a message, and
 * not yet the line that sent it. A daemon writes the line of a step before another node can see what follows from the
 * step. Therefore all lines on which a line depends are in the files when this line is read, and the next pass finds
 * them. No node has to write anything for this, so a node that is off delays nothing.
 *
 * This is certain only if the pass has all lines that the node had written. A copy may be older, and a node may not
 * answer. The lines of the others go on then, and `possibleCauses` says for which nodes a line may have come too early.
 */

import type { PlacedLine } from "../../../trace/reading/reader.ts";

interface WaitingLine {
  readonly placed: PlacedLine;
  readonly pass: number;
  /** The last pass that read the node's trace to its end without finding this line. */
  readonly notBefore: number;
  /** Like `notBefore`, but counts only passes that are known to have read all that the node had written. */
  readonly certainlyNotBefore: number;
  readonly readMs: number;
}

class NodeQueue {
  readonly node: string;
  lines: WaitingLine[] = [];
  at = 0;
  /** The last pass that reached the end of the trace. */
  endedIn = 0;
  /** The last pass that certainly reached the end of the trace. `firstEndedIn` is the first to reach any end. */
  certainlyEndedIn = 0;
  firstEndedIn = Infinity;
  /** Clock of the last line. The clocks of all later lines are larger. */
  clock = 0;

  constructor(node: string) {
    this.node = node;
  }

  get head(): WaitingLine | undefined {
    return this.lines[this.at];
  }

  shift(): void {
    this.at++;
    if (this.at < 1024 && this.at < this.lines.length) return;
    this.lines = this.lines.slice(this.at);
    this.at = 0;
  }
}

export class LineQueue {
  readonly #nodes = new Map<string, NodeQueue>();
  #pass = 0;

  /** Begins the next pass. The lines of the previous one can be taken when it is complete. */
  beginPass(): void {
    this.#pass++;
  }

  add(placed: PlacedLine, readMs: number): void {
    const queue = this.#queueOf(placed.line.node);
    const { endedIn: notBefore, certainlyEndedIn: certainlyNotBefore } = queue;
    queue.lines.push({ placed, pass: this.#pass, notBefore, certainlyNotBefore, readMs });
    queue.clock = placed.line.clock;
  }

  /** Notes that this pass has read the trace of `node` to its end. `isCertain`: the node had written no more. */
  end(node: string, isCertain = false): void {
    const queue = this.#queueOf(node);
    queue.endedIn = this.#pass;
    queue.firstEndedIn = Math.min(queue.firstEndedIn, this.#pass);
    if (isCertain) queue.certainlyEndedIn = this.#pass;
  }

  /** Notes that `node` has lines that were not read yet. */
  expect(node: string): void {
    this.#queueOf(node);
  }

  /** The first waiting line of each node. */
  get heads(): readonly PlacedLine[] {
    return [...this.#nodes.values()].flatMap(({ head }) => head?.placed ?? []);
  }

  /** Whether each trace was read to its end once, and the lines up to there were removed. */
  get isPastFirstEnds(): boolean {
    return [...this.#nodes.values()].every(({ head, firstEndedIn }) => firstEndedIn < (head?.pass ?? Infinity));
  }

  /**
   * Returns whether the line may depend on other waiting lines, and the nodes on whose unread lines it may depend. The
   * line must be the first waiting line of its node.
   */
  possibleCauses({ line }: PlacedLine): { readonly isQueued: boolean; readonly nodes: readonly string[] } {
    const pass = this.#queueOf(line.node).head?.pass ?? this.#pass;
    const others = [...this.#nodes.values()].filter(({ node }) => node !== line.node);
    const unread = others.filter(({ certainlyEndedIn, clock }) => certainlyEndedIn <= pass && clock < line.clock);
    return {
      isQueued: others.some(
        ({ head }) => head !== undefined && head.certainlyNotBefore <= pass && head.placed.line.clock < line.clock,
      ),
      nodes: unread.map(({ node }) => node),
    };
  }

  /** Returns the number of lines of `node` that wait. */
  waiting(node: string): number {
    const queue = this.#nodes.get(node);
    return queue === undefined ? 0 : queue.lines.length - queue.at;
  }

  /** The time at which the oldest waiting line was read; undefined if none waits. */
  get oldestMs(): number | undefined {
    const times = [...this.#nodes.values()].flatMap(({ head }) => head?.readMs ?? []);
    return times.length === 0 ? undefined : Math.min(...times);
  }

  /** Returns the next line: the one with the lowest clock of those that depend on no other waiting line. */
  first(): PlacedLine | undefined {
    let first: NodeQueue | undefined;
    for (const queue of this.#nodes.values()) {
      if (queue.head === undefined || (first !== undefined && !isBefore(queue, first))) continue;
      if (this.#isReady(queue, queue.head)) first = queue;
    }
    return first?.head?.placed;
  }

  /** Removes the line that `first` has returned. */
  remove({ line }: PlacedLine): void {
    this.#queueOf(line.node).shift();
  }

  /** Returns the first `most` lines that wait, in the order of their clocks. */
  rest(most: number): readonly PlacedLine[] {
    const lines = [...this.#nodes.values()].flatMap((queue) => queue.lines.slice(queue.at, queue.at + most));
    const inOrder = lines.map(({ placed }) => placed).sort((a, b) => a.line.clock - b.line.clock);
    return inOrder.slice(0, most);
  }

  #isReady(own: NodeQueue, { pass, placed }: WaitingLine): boolean {
    if (pass === this.#pass) return false;
    for (const other of this.#nodes.values()) {
      if (other === own) continue;
      const { head } = other;
      // Lines that were written after this one was read, and lines with a larger clock, are no cause of it.
      const mayHaveCause =
        head === undefined
          ? other.endedIn <= pass && other.clock < placed.line.clock
          : head.notBefore <= pass && isBefore(other, own);
      if (mayHaveCause) return false;
    }
    return true;
  }

  #queueOf(node: string): NodeQueue {
    let queue = this.#nodes.get(node);
    if (queue === undefined) this.#nodes.set(node, (queue = new NodeQueue(node)));
    return queue;
  }
}

/** Compares the first lines by clock, then by node, as `mergeLines` does. */
function isBefore(a: NodeQueue, b: NodeQueue): boolean {
  const difference = (a.head?.placed.line.clock ?? 0) - (b.head?.placed.line.clock ?? 0);
  return difference < 0 || (difference === 0 && a.node < b.node);
}
