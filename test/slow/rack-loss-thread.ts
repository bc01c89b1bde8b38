/** A thread that simulates the loss of a rack, and sends the trace lines while they are written. */

import { type MessagePort, workerData } from "node:worker_threads";
import { streamLines } from "../../src/sim/line-stream.ts";
import type { SimulationResult } from "../../src/sim/simulate.ts";
import { type FleetSize, fleetRun } from "../proofs/simulation/fleet.ts";

export interface RackLoss {
  readonly size: FleetSize;
  readonly recoverWithinMs: number;
  readonly port: MessagePort;
}

/** `lines` is a JSON array of placed lines. The last message is a result or an error. */
export type Message =
  | { readonly lines: string; readonly running: number | "not all" }
  | { readonly result: Pick<SimulationResult, "problems" | "stats"> }
  | { readonly error: unknown };

const linesAtOnce = 64;
const { size, recoverWithinMs, port } = workerData as RackLoss;
const send = (message: Message): void => port.postMessage(message);

function simulate(): void {
  let running = (): number | "not all" => "not all";
  const run = fleetRun(size, function* (fleet) {
    running = () => fleet.guests.length;
    fleet.loseRack();
    yield* fleet.allRunWithin(recoverWithinMs);
  });
  const { lines, result } = streamLines({ ...run, windowMs: 100 });
  const unsent: unknown[] = [];
  const sendLines = (): void => send({ lines: JSON.stringify(unsent.splice(0)), running: running() });
  for (const line of lines) if (unsent.push(line) === linesAtOnce) sendLines();
  sendLines();
  const { problems, stats } = result()!;
  send({ result: { problems, stats } });
}

try {
  simulate();
} catch (error) {
  send({ error });
}
