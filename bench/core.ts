/**
 * Measures the cost of a write in the pure code: `npm run bench -- core`. It prints the processor time of one write on
 * all three nodes together, the bytes allocated, and how many of them survive a collection of young objects, which
 * determines the cost of garbage collection. V8's samplers then assign time and bytes to source files.
 */

import { Session } from "node:inspector";
import { parseArgs } from "node:util";
import { temporaryDirectory } from "./children.ts";
import { CoreNodes } from "./core-nodes.ts";

const { values } = parseArgs({
  options: {
    batches: { type: "string", default: "64,256" },
    rounds: { type: "string", default: "15" },
    writes: { type: "string", default: "16384" },
    places: { type: "string", default: "20" },
    functions: { type: "boolean", default: false },
  },
});
const writes = Number(values.writes);

interface Frame {
  readonly functionName: string;
  readonly url: string;
}

/** Amounts by source file or function. Work of V8 itself has names such as "(garbage collector)". */
class Shares {
  readonly #amounts = new Map<string, number>();

  add({ functionName, url }: Frame, amount: number): void {
    // The sampler calls this function when it starts and stops.
    if (url === "" && functionName === "dispatch") return;
    const file = /\/((?:src|bench)\/.*)$/.exec(url)?.[1] ?? url;
    const location = file === "" || values.functions ? `${file} ${functionName}` : file;
    this.#amounts.set(location, (this.#amounts.get(location) ?? 0) + amount);
  }

  get places(): readonly string[] {
    return [...this.#amounts.keys()];
  }

  get sum(): number {
    return [...this.#amounts.values()].reduce((sum, amount) => sum + amount, 0);
  }

  of(location: string): number {
    return this.#amounts.get(location) ?? 0;
  }
}

/** Calls the inspector. It answers synchronously, because it belongs to this thread. */
function ask<T>(session: Session, method: string, parameters: object = {}): T {
  let answer: unknown;
  session.post(method, parameters, (error, result) => {
    if (error !== null) throw error;
    answer = result;
  });
  return answer as T;
}

function writeAll(nodes: CoreNodes, batch: number): void {
  for (let written = 0; written < writes; written += batch) nodes.write(batch);
}

/** Returns the processor time of one write in microseconds, for all threads of this process. */
function cpuOfWrite(nodes: CoreNodes, batch: number): number {
  const before = process.cpuUsage();
  writeAll(nodes, batch);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / writes;
}

interface CpuProfile {
  readonly nodes: readonly { readonly id: number; readonly callFrame: Frame }[];
  readonly samples: readonly number[];
  readonly timeDeltas: readonly number[];
}

function timeShares(session: Session, nodes: CoreNodes, batch: number): Shares {
  ask(session, "Profiler.enable");
  ask(session, "Profiler.start");
  writeAll(nodes, batch);
  const { profile } = ask<{ profile: CpuProfile }>(session, "Profiler.stop");
  const frames = new Map(profile.nodes.map(({ id, callFrame }) => [id, callFrame]));
  const shares = new Shares();
  for (const [at, id] of profile.samples.entries())
    shares.add(frames.get(id) as Frame, (profile.timeDeltas[at] as number) / writes);
  return shares;
}

interface HeapNode {
  readonly callFrame: Frame;
  readonly selfSize: number;
  readonly children: readonly HeapNode[];
}

/**
 * Returns the allocated bytes, of all objects or only of those that survived their first collections. Memory outside of
 * V8's heap, such as large buffers, is not included.
 */
function byteShares(session: Session, nodes: CoreNodes, batch: number, all: boolean): Shares {
  const gone = { includeObjectsCollectedByMajorGC: true, includeObjectsCollectedByMinorGC: all };
  ask(session, "HeapProfiler.startSampling", { samplingInterval: 4096, ...gone });
  writeAll(nodes, batch);
  const { profile } = ask<{ profile: { head: HeapNode } }>(session, "HeapProfiler.stopSampling");
  const shares = new Shares();
  const add = ({ callFrame, selfSize, children }: HeapNode): void => {
    shares.add(callFrame, selfSize / writes);
    children.forEach(add);
  };
  add(profile.head);
  return shares;
}

const session = new Session();
session.connect();
for (const batch of values.batches.split(",").map(Number)) {
  const nodes = new CoreNodes(temporaryDirectory());
  writeAll(nodes, batch);
  // Other work on the machine only adds time, so the minimum is the best estimate.
  const cpu = Math.min(...Array.from({ length: Number(values.rounds) }, () => cpuOfWrite(nodes, batch)));
  const bytes = byteShares(session, nodes, batch, true);
  const old = byteShares(session, nodes, batch, false);
  const times = timeShares(session, nodes, batch);
  nodes.close();
  process.stdout.write(
    `batches of ${batch}: ${cpu.toFixed(1)} µs a write, ${bytes.sum.toFixed(0)} bytes, of which ${old.sum.toFixed(0)} survive\n`,
  );
  const locations = [...new Set([...times.places, ...bytes.places])]
    .sort((a, b) => times.of(b) - times.of(a))
    .slice(0, Number(values.places));
  for (const location of locations) {
    const figures = [times.of(location).toFixed(2), bytes.of(location).toFixed(0), old.of(location).toFixed(0)];
    process.stdout.write(`${figures.map((figure) => figure.padStart(8)).join("")}  ${location}\n`);
  }
}
session.disconnect();
process.exit(0);
