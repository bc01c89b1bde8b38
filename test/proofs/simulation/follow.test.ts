/**
 * The specification must accept the lines of correct nodes also in the order in which `verify --follow` checks them.
 * The nodes of a simulated cluster are read one after the other while the cluster goes on, and nodes join it.
 */

import { expect, test } from "vitest";
import { eachPause } from "../../../src/sim/simulate.ts";
import type { World } from "../../../src/sim/world/world.ts";
import { Examination } from "../../../src/checker/verify/explanations/examination.ts";
import { LineQueue } from "../../../src/checker/verify/follow/line-queue.ts";
import { StreamChecker } from "../../../src/checker/verify/follow/stream-checker.ts";
import { specDirectory } from "./specification.ts";

/** Virtual time between reading one node and reading the next. */
const windowMs = 40;

/** Reads nodes in turn, one at each pause. */
class Reader {
  readonly examination = new Examination();
  readonly #checker = new StreamChecker({ specDirectory }, this.examination);
  readonly #queue = new LineQueue();
  #turn = 0;
  /** The nodes in the order in which they appeared. */
  #nodes: readonly string[] = [];
  rejected: string | undefined;

  async read(world: World): Promise<void> {
    if (this.#turn === 0) {
      this.#nodes = [...world.nodes.keys()];
      this.#queue.beginPass();
    }
    const id = this.#nodes[this.#turn] ?? "";
    for (const line of world.nodes.get(id)?.trace.drain() ?? [])
      this.#queue.add({ line, file: id, number: line.seq }, 0);
    this.#queue.end(id);
    this.#turn = (this.#turn + 1) % this.#nodes.length;
    if (this.#turn === 0) await this.check();
  }

  async check(): Promise<void> {
    await this.#checker.include(this.#nodes.map((node) => ({ node, name: node })));
    for (let placed = this.#queue.first(); placed !== undefined; placed = this.#queue.first()) {
      this.#queue.remove(placed);
      const stop = this.#checker.check(placed);
      if (stop === undefined) continue;
      this.rejected = JSON.stringify(stop.placed.line);
      return;
    }
  }

  get waiting(): number {
    return this.#queue.rest(10).length;
  }
}

test.each([1, 2, 3, 4, 5, 6])("a cluster is accepted while it runs (seed %i)", async (seed) => {
  const reader = new Reader();
  const run = eachPause({ seed, nodes: 3, seconds: 20, faults: "swarm", windowMs });
  let world: World | undefined;
  for (let step = run.next(); step.done !== true && reader.rejected === undefined; step = run.next())
    if ("world" in step.value) await reader.read((world = step.value.world));
  // Lines that were read in the last pass are checked after the next one.
  for (let more = 0; more < 30; more++) if (world !== undefined && !reader.rejected) await reader.read(world);
  expect(reader.rejected).toBeUndefined();
  expect(reader.waiting).toBe(0);
  expect(reader.examination.steps).toBeGreaterThan(500);
});
