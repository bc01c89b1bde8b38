/** Measures `verify` on runs of eight threads whose intervals overlap, for `npm run bench -- verify --only orders`. */

import { spawnSync } from "node:child_process";
import { closeSync, openSync, rmSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { Chance } from "../src/sim/world/chance.ts";

const threads = Array.from({ length: 8 }, (_, index) => `t${index + 1}`);

interface Workload {
  readonly name: string;
  readonly module: string;
  /** Returns the next line of a thread, or undefined if it has to wait. A wrong line is one that no order explains. */
  readonly steps: (random: Chance) => (thread: string, isWrong: boolean) => object | undefined;
}

const workloads: readonly Workload[] = [
  {
    name: "a mutex around a counter",
    module: `VARIABLES pc, owner, count
Init == pc = [t \\in Threads |-> "idle"] /\\ owner = "none" /\\ count = 0
Ask(t) == pc[t] = "idle" /\\ pc' = [pc EXCEPT ![t] = "waiting"] /\\ UNCHANGED <<owner, count>>
Lock(t) == pc[t] = "waiting" /\\ owner = "none" /\\ owner' = t /\\ pc' = [pc EXCEPT ![t] = "inside"] /\\ UNCHANGED count
Unlock(t) == owner = t /\\ owner' = "none" /\\ count' = count + 1 /\\ pc' = [pc EXCEPT ![t] = "idle"]
Next == \\E t \\in Threads : Ask(t) \\/ Lock(t) \\/ Unlock(t)
Safe == \\A t \\in Threads : pc[t] = "inside" => owner = t`,
    steps: () => {
      const waiting = new Set<string>();
      let owner: string | undefined;
      let count = 0;
      return (thread, isWrong) => {
        if (isWrong || owner === thread) {
          owner = undefined;
          return { action: "Unlock", args: [thread], state: { count: isWrong ? 0 : ++count } };
        }
        if (!waiting.has(thread)) return waiting.add(thread) && { action: "Ask", args: [thread] };
        if (owner !== undefined) return undefined;
        waiting.delete((owner = thread));
        return { action: "Lock", args: [thread] };
      };
    },
  },
  {
    name: "reads and writes of 16 keys",
    module: `VARIABLE store
Init == store = [k \\in 1..16 |-> 0]
Write(k, v) == store' = [store EXCEPT ![k] = v]
Read(k, v) == store[k] = v /\\ UNCHANGED store
Next == \\E k \\in 1..16, v \\in Nat : Write(k, v) \\/ Read(k, v)
Safe == \\A k \\in 1..16 : store[k] >= 0`,
    steps: (random) => {
      const store = new Map<number, number>();
      let writes = 0;
      return (_thread, isWrong) => {
        const key = 1 + random.below(16);
        if (isWrong || random.below(2) === 0)
          return { action: "Read", args: [key, isWrong ? 1 : (store.get(key) ?? 0)] };
        store.set(key, ++writes);
        return { action: "Write", args: [key, writes] };
      };
    },
  },
];

/**
 * Writes a run into one file. A step takes place every microsecond. Its interval reaches from the end of the last step
 * of its thread to a moment after it, so nearly always all eight are open. `time` is wrong by up to 4 µs.
 */
function writeRun(path: string, { steps }: Workload, lines: number, hasBug: boolean): void {
  const random = new Chance(1);
  const next = steps(random);
  const ends = threads.map(() => 0);
  const file = openSync(path, "w");
  let text = "";
  for (let now = 0, written = 0; written < lines; now += 1000) {
    const index = random.below(threads.length);
    const start = ends[index]! + 1;
    const step = start > now ? undefined : next(threads[index]!, hasBug && written === lines - 100);
    if (step === undefined) continue;
    const end = (ends[index] = now + random.below(4000));
    text += `${JSON.stringify({ node: threads[index], ...step, start, end, time: end })}\n`;
    if (++written % 10_000 > 0 && written < lines) continue;
    writeSync(file, text);
    text = "";
  }
  closeSync(file);
}

export function measureOrders(root: string, scratch: string, lines: number, log: (text: string) => void): void {
  const spec = join(scratch, "Threads.tla");
  const trace = join(scratch, "threads.jsonl");
  writeFileSync(
    join(scratch, "Threads.cfg"),
    `INIT Init NEXT Next INVARIANT Safe CONSTANT Threads = {${threads.join()}}`,
  );
  const peak = 'data:text/javascript,process.on("exit",()=>console.error(process.resourceUsage().maxRSS))';
  for (const workload of workloads) {
    writeFileSync(spec, `---- MODULE Threads ----\nEXTENDS Naturals\nCONSTANT Threads\n${workload.module}\n====\n`);
    for (const [count, hasBug] of [
      [lines / 10, false],
      [lines, false],
      [lines, true],
    ] as const) {
      writeRun(trace, workload, count, hasBug);
      for (const flags of [
        ...(hasBug ? [] : [[]]),
        ["--interval", "start,end"],
        ["--merge-by", "time", "--skew", "4000"],
      ]) {
        const began = performance.now();
        const args = [
          "--import",
          peak,
          join(root, "bin/blixard.js"),
          "verify",
          "--json",
          "--spec",
          spec,
          ...flags,
          trace,
        ];
        const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
        const seconds = (performance.now() - began) / 1000;
        const { kind, line } = JSON.parse(stdout) as { kind: string; line?: number };
        if (kind !== (hasBug ? "rejected" : "accepted")) throw new Error(`the run is ${kind} at line ${line}`);
        const mib = Math.round(Number(stderr.trim().split("\n").at(-1)) / 1024);
        const speed = Math.round(count / seconds).toLocaleString("en");
        const outcome = `${kind}${hasBug ? ` at line ${line}` : ""} in ${seconds.toFixed(1)} s, peak ${mib} MiB`;
        log(
          `${speed} lines/s  (${workload.name}, ${flags.at(-2) ?? "in the order of the file"}, ${count.toLocaleString("en")} lines, ${outcome})`,
        );
      }
    }
  }
  rmSync(trace);
}
