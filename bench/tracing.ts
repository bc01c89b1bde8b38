/**
 * Measures the cost of traces: `npm run bench -- tracing`. It runs one cluster of a modified copy of the program, whose
 * trace writer can be switched off, and alternates between seconds with and without trace lines. Each pair gives a
 * ratio. The events and their digests are computed in both cases. (Two separate clusters would not do: their results
 * differ by up to 8 % from start to start.)
 */

import { execFileSync } from "node:child_process";
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { temporaryDirectory } from "./children.ts";
import { programRoot } from "./clusters.ts";
import { median } from "./medians.ts";
import { compare, startSide, stopSide, type Side } from "./paired.ts";

const { values } = parseArgs({
  options: {
    clients: { type: "string", default: "1,64,256" },
    pairs: { type: "string", default: "20" },
    seconds: { type: "string", default: "1" },
    "warm-up": { type: "string", default: "0.3" },
    json: { type: "boolean", default: false },
  },
});

/**
 * Makes and builds a copy of the program with the other trace writer. Daemons run from a bundle, so the source must be
 * changed.
 */
function programThatRests(directory: string): string {
  const root = join(directory, "program");
  mkdirSync(root);
  const configurations = readdirSync(programRoot).filter((name) => name.startsWith("tsconfig"));
  const parts = ["bin", "spec", "src", "traces", "package.json", ...configurations];
  for (const part of parts) cpSync(join(programRoot, part), join(root, part), { recursive: true });
  symlinkSync(join(programRoot, "node_modules"), join(root, "node_modules"));
  const [writer, own] = ["writer.ts", "own-writer.ts"].map((name) => join(root, "src/trace/writing", name)) as [
    string,
    string,
  ];
  renameSync(writer, own);
  const rests = readFileSync(fileURLToPath(new URL("trace-writer-that-rests.ts", import.meta.url)), "utf8");
  writeFileSync(
    writer,
    rests.replaceAll("../src/trace/writing/writer.ts", "./own-writer.ts").replaceAll("../src/trace/", "../"),
  );
  execFileSync(process.execPath, [join(root, "bin", "build.js")], { stdio: ["ignore", "ignore", "inherit"] });
  return root;
}

/** Returns the size of all traces that a cluster has written. */
function traceBytes(directory: string): number {
  const files = readdirSync(directory, { recursive: true, encoding: "utf8" }).filter((path) => path.endsWith(".jsonl"));
  return files.reduce((sum, path) => sum + statSync(join(directory, path)).size, 0);
}

/** Returns the cluster in both states, and the bytes of traces that it has written in each. */
function inBothStates(
  side: Side,
  directory: string,
): { readonly traced: Side; readonly silent: Side; readonly bytes: () => readonly [traced: number, silent: number] } {
  const bytes: [traced: number, silent: number] = [0, 0];
  let state = 0;
  let counted = traceBytes(directory);
  const enter = async (next: number): Promise<void> => {
    if (next !== state) for (const pid of side.cluster.pids) process.kill(pid, "SIGUSR2");
    await pause(50);
    const now = traceBytes(directory);
    (bytes[state] as number) += now - counted;
    state = next;
    counted = now;
  };
  return {
    traced: { ...side, prepare: () => enter(0) },
    silent: { ...side, prepare: () => enter(1) },
    bytes: () => bytes,
  };
}

async function measure(traced: Side, silent: Side, clients: number) {
  const options = {
    target: "blixard-stream",
    clients,
    pairs: Number(values.pairs),
    seconds: Number(values.seconds),
    warmUpSeconds: Number(values["warm-up"]),
  } as const;
  const { ratio, lowerQuarter, upperQuarter, one, other } = await compare(traced, silent, options);
  return {
    clients,
    ratio,
    lowerQuarter,
    upperQuarter,
    tracedPerSecond: one.operationsPerSecond,
    silentPerSecond: other.operationsPerSecond,
    cpuRatio: one.cpuSecondsPer1000 / other.cpuSecondsPer1000,
    otherCpus: median([one.otherCpus, other.otherCpus]),
    writtenRatio: one.writtenBytesPerOperation / other.writtenBytesPerOperation,
  };
}

const directory = temporaryDirectory();
const side = await startSide(directory, "cluster", programThatRests(directory));
const { traced, silent, bytes } = inBothStates(side, join(directory, "cluster"));
const found = [];
if (!values.json)
  process.stdout.write("clients  ratio   half of the pairs  traced/s  silent/s  CPU ratio  bytes ratio  other CPUs\n");
for (const clients of values.clients.split(",").map(Number)) {
  const result = await measure(traced, silent, clients);
  found.push(result);
  const half = `${result.lowerQuarter.toFixed(3)} to ${result.upperQuarter.toFixed(3)}`;
  const figures = [
    result.tracedPerSecond.toFixed(0).padStart(10),
    result.silentPerSecond.toFixed(0).padStart(10),
    result.cpuRatio.toFixed(3).padStart(11),
    result.writtenRatio.toFixed(3).padStart(13),
    result.otherCpus.toFixed(2).padStart(12),
  ];
  if (!values.json)
    process.stdout.write(
      `${String(clients).padStart(7)}  ${result.ratio.toFixed(3)}  ${half.padStart(18)}${figures.join("")}\n`,
    );
}
// Checks that the switch worked. A few lines without tracing are normal: the daemons write them until the signal
// arrives.
const [told, without] = bytes();
if (told === 0 || without > told / 50) throw new Error(`traces: ${told} bytes with, ${without} without`);
if (values.json) process.stdout.write(`${JSON.stringify(found)}\n`);
await stopSide(side);
process.exit(0);
