/**
 * Streams the trace lines of a simulation while it runs, window by window, so that a simulated day needs only the
 * memory of a minute. An event cannot depend on anything later in virtual time. Therefore, the windows in sequence,
 * each merged by (clock, node), give an order of all lines in which causes come before effects.
 */

import { NodeOrder } from "../trace/reading/node-order.ts";
import type { PlacedLine } from "../trace/reading/reader.ts";
import { lineProblem } from "../trace/schema.ts";
import { TraceFault } from "../trace/fault.ts";
import type { TraceLine } from "../trace/event.ts";
import { mergedLines } from "./node/memory-trace.ts";
import { eachPause } from "./simulate.ts";
import type { SimulationOptions, SimulationResult } from "./simulation.ts";
import type { World } from "./world/world.ts";

export interface LineStream {
  /** May be iterated once. The simulation runs only as far as lines are read. */
  readonly lines: Iterable<PlacedLine>;
  /** Returns the result of the run without lines, or undefined until the last line has been read. */
  readonly result: () => SimulationResult | undefined;
}

/** Runs a simulation in memory while the caller reads its lines. */
export function streamLines(options: SimulationOptions): LineStream {
  let result: SimulationResult | undefined;
  function* lines(): Generator<PlacedLine, void> {
    const positions = new Map<string, NodePosition>();
    const run = eachPause(options);
    for (let step = run.next(); ; step = run.next()) {
      const traces =
        step.done === true
          ? step.value.lines.map((node) => node.lines)
          : "world" in step.value
            ? drained(step.value.world)
            : [];
      for (const line of mergedLines(traces)) yield placed(line, positions);
      if (step.done !== true) continue;
      result = { ...step.value, lines: step.value.lines.map((node) => ({ ...node, lines: [] })) };
      return;
    }
  }
  return { lines: lines(), result: () => result };
}

/** Runs a simulation and discards its lines. */
export function runWithoutLines(options: SimulationOptions): SimulationResult {
  const run = eachPause(options);
  for (let step = run.next(); ; step = run.next()) {
    if (step.done === true) return { ...step.value, lines: step.value.lines.map((node) => ({ ...node, lines: [] })) };
    if ("world" in step.value) drained(step.value.world);
  }
}

function drained(world: World): readonly (readonly TraceLine[])[] {
  return [...world.nodes.values()].map(({ trace }) => trace.drain());
}

interface NodePosition {
  readonly order: NodeOrder;
  file: string;
  number: number;
}

/** Checks a line like those in files: its schema and its order. */
function placed(line: TraceLine, positions: Map<string, NodePosition>): PlacedLine {
  let position = positions.get(line.node);
  if (position === undefined)
    positions.set(line.node, (position = { order: new NodeOrder(line.node), file: "", number: 0 }));
  if (line.event === "Header") {
    position.file = `${line.node}/${line.incarnation}`;
    position.number = 0;
  }
  position.number += 1;
  const problem = lineProblem(line);
  if (problem !== null) throw new TraceFault("TRACE_INVALID", position.file, position.number, problem);
  position.order.check(line, position.file, position.number);
  return { line, file: position.file, number: position.number };
}
