/** The largest cluster that blixard is made for, in the simulator. */

import { MessageChannel, type MessagePort, receiveMessageOnPort } from "node:worker_threads";
import { expect, onTestFinished, test } from "vitest";
import type { SimulationResult } from "../../src/sim/simulate.ts";
import { startThreadBeside } from "../../src/base/os/start-thread.ts";
import type { PlacedLine } from "../../src/trace/reading/reader.ts";
import { verdictText } from "../../src/checker/verify/report/report.ts";
import { checkRun } from "../../src/checker/verify/run-check.ts";
import { specDirectory } from "../proofs/simulation/specification.ts";
import type { Message, RackLoss } from "./rack-loss-thread.ts";

const workers = Number(process.env["BLIXARD_FLEET_WORKERS"] ?? 100);
const vmsEach = 50;
const vms = workers * vmsEach;
const dead = Math.floor(workers / 4);
const nodes = Array.from({ length: workers }, (_, at) => ({
  node: `00000000-0000-4000-8000-${String(at + 1).padStart(12, "0")}`,
  name: `n${at + 1}`,
}));

/** A thread that has run out of memory sends no error. */
const longestSilenceMs = 1_200_000;

/** Blocks, because the verifier reads its lines synchronously. */
function nextMessage(port: MessagePort): Message {
  const endMs = performance.now() + longestSilenceMs;
  while (performance.now() < endMs) {
    const received = receiveMessageOnPort(port);
    if (received !== undefined) return received.message as Message;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  }
  throw new Error(`the simulation has sent nothing for ${longestSilenceMs} ms`);
}

/** Returns the port with the messages of the simulation, which runs on another core than the check. */
function startSimulation(): MessagePort {
  const { port1, port2: port } = new MessageChannel();
  // The leader waits for 30 s, and then fails over 120 VMs a minute.
  const recoverWithinMs = 60_000 * Math.ceil((dead * vmsEach) / 120);
  const workerData: RackLoss = { size: { seed: 1, workers, vms }, recoverWithinMs, port };
  const thread = startThreadBeside(import.meta.url, "rack-loss-thread", { workerData, transferList: [port] });
  onTestFinished(async () => void (await thread.terminate()));
  return port1;
}

test(`${dead} of ${workers} workers die, and all ${vms} VMs run again`, async () => {
  const port = startSimulation();
  let running: number | string = "not all";
  let result: Pick<SimulationResult, "problems" | "stats"> | undefined;
  // The lines are checked while they are written, because they would not fit in memory.
  function* lines(): Generator<PlacedLine> {
    let message = nextMessage(port);
    for (; "lines" in message; message = nextMessage(port)) {
      running = message.running;
      yield* JSON.parse(message.lines) as PlacedLine[];
    }
    if ("error" in message) throw message.error;
    result = message.result;
  }
  let minutes = 0;
  const onProgress = ({ lines, seconds }: { lines: number; seconds: number }): void => {
    if (seconds < 60 * (minutes + 1)) return;
    minutes = Math.floor(seconds / 60);
    process.stderr.write(`after ${minutes} min: ${lines} lines are checked, and ${running} VMs run\n`);
  };
  const run = { nodes, lines: lines() };
  const verdict = await checkRun(() => run, { specDirectory, onProgress });
  expect(verdict.kind, verdictText(verdict)).toBe("accepted");
  const { problems, stats } = result!;
  expect(problems).toEqual([]);
  expect(verdict.lines).toBe(stats.lines);
  // A living worker that lost its lease would start its own VMs again.
  expect(stats).toMatchObject({ failovers: dead, vmLaunches: vms + dead * vmsEach });
}, 7_200_000);
