/**
 * Flags of V8 that a daemon changes while it runs. They control the size of the heap and the optimizing compiler.
 * Constant flags are in `bin/blixard.js`; these cannot be there, because the best value depends on what the daemon
 * does:
 *
 * - Heap. By default, V8 doubles the space for young objects whenever many survive, and collects old garbage only when
 *   the heap has grown to three times its size. This costs 30 to 60 MB for each daemon and brings nothing. But while a
 *   whole state is loaded, the surviving objects are the state, and collecting them repeatedly would take a quarter of
 *   the time of a join. And when many entries arrive at once, a small heap would cost a fifteenth of all writes.
 * - Compiler. Under writes, functions should be optimized early: with a few hundred writes a second, the daemon would
 *   otherwise reach full speed only after half a minute. But for a daemon with little to do this would take longer than
 *   all that the code saves, and while a state is loaded, the compiler would take a quarter of the time.
 */

import { getHeapStatistics, setFlagsFromString } from "node:v8";

/** Growth of the heap between two full garbage collections, in percent of its size after the last one. */
const usualPercent = 25;
/**
 * With this many entries at once, many objects survive in the space for young objects and become garbage shortly
 * afterwards. Collecting them with the usual percentage would cost a fifteenth of all writes.
 */
const largeBatch = 100;
const largeBatchPercent = 100;
/**
 * Entries between two checks: at least `burstEntries` are a burst. It is over after `calmLooks` checks with fewer than
 * `calmEntries`.
 */
const burstEntries = 500;
const calmEntries = 200;
const calmChecks = 5;
/** The daemon is under writes after `busyLooks` successive checks with at least `busyEntries` entries. */
const busyEntries = 10;
const busyLooks = 3;
/**
 * Number of checks for which a collection is encouraged. A daemon with one client collects young objects about once a
 * second.
 */
const cleanupChecks = 50;
/**
 * A heap up to this size is collected in a few steps of milliseconds. A larger one waits until it has grown to its
 * limit.
 */
const smallHeapBytes = 64 * 1024 * 1024;
/** Growth of the heap between two full garbage collections while a state is loaded. */
const roomBytes = 256 * 1024 * 1024;
const mostPercent = 1000;

/** False unless `saveRoom` was called; then V8 keeps its own settings. */
let saving = false;
let passing = 0;
let percentOfLoad = usualPercent;

function set(youngGrowth: 1 | 2, percent: number): void {
  setFlagsFromString(`--semi-space-growth-factor=${youngGrowth}`);
  setFlagsFromString(`--heap-growing-percent=${percent}`);
}

/** Keeps the heap small from now on. The space for young objects keeps its size, which `bin/blixard.js` sets. */
export function saveRoom(): void {
  saving = true;
  set(1, percentOfLoad);
}

/**
 * Starts a full garbage collection soon after a burst of writes. Without it the garbage would stay for a long time,
 * because little is allocated afterwards.
 */
class HeapCleanup {
  /** Successive calm checks since the last burst; null if the garbage of that burst has been collected. */
  #calm: number | null = null;
  #checksLeft = 0;
  /** Refers to garbage that only a full collection removes. */
  #witness: WeakRef<object> | undefined;
  #passes = 0;

  check(entries: number, passes: number): void {
    if (this.#checksLeft > 0) this.#continue();
    // Packing the state leaves a large heap with little in it.
    if (passes !== this.#passes) this.#begin();
    this.#passes = passes;
    if (entries >= burstEntries) this.#calm = 0;
    else if (this.#calm !== null && entries < calmEntries) this.#calm += 1;
    if (this.#calm !== calmChecks) return;
    this.#calm = null;
    if (getHeapStatistics().used_heap_size <= smallHeapBytes) this.#begin();
  }

  #begin(): void {
    // V8 checks this when it collects young objects. It starts a full collection when this percentage of the limit is
    // used.
    setFlagsFromString("--incremental-marking-hard-trigger=10");
    this.#checksLeft = cleanupChecks;
    this.#witness = new WeakRef({});
  }

  #continue(): void {
    this.#checksLeft = this.#witness?.deref() === undefined ? 0 : this.#checksLeft - 1;
    if (this.#checksLeft === 0) setFlagsFromString("--incremental-marking-hard-trigger=0");
  }
}

/** Counters of entries and of log writes. */
interface Written {
  readonly log: { readonly lastIndex: number };
  readonly nextSequence: number;
}

/**
 * Returns a function that the caller must call periodically. It lets the heap grow more while many entries of `raft`
 * arrive at once, and starts a garbage collection after a burst and after each of the `passes` of `packing`. Functions
 * are optimized early from the first time on that the daemon is under writes. It returns the percentage.
 */
export function adaptTo(raft: Written, packing: { readonly passes: number }): () => number {
  let entries = raft.log.lastIndex;
  let writes = raft.nextSequence;
  const cleanup = new HeapCleanup();
  let busy = 0;
  return () => {
    cleanup.check(raft.log.lastIndex - entries, packing.passes);
    busy = raft.log.lastIndex - entries < busyEntries ? 0 : busy + 1;
    if (saving && busy === busyLooks) compileSoon();
    const atOnce = (raft.log.lastIndex - entries) / Math.max(1, raft.nextSequence - writes);
    entries = raft.log.lastIndex;
    writes = raft.nextSequence;
    const percent = atOnce >= largeBatch ? largeBatchPercent : usualPercent;
    if (percent !== percentOfLoad) {
      percentOfLoad = percent;
      if (saving && passing === 0) saveRoom();
    }
    return percent;
  };
}

/**
 * Lets the heap grow and delays compilation while a whole state is loaded. Call it at the beginning, and the returned
 * function once at the end.
 *
 * V8 counts buffers outside of the heap as part of it. Without this function, a node with a small heap would run a full
 * garbage collection for each 20 MB of pages. Do not use it for a state that is only sent to another node: its pages
 * should be freed as soon as possible.
 */
export function makeRoom(): () => void {
  if (!saving) return () => {};
  passing += 1;
  set(2, Math.min(Math.floor((100 * roomBytes) / getHeapStatistics().used_heap_size), mostPercent));
  const compileAgain = compileLate();
  return () => {
    passing -= 1;
    compileAgain();
    if (passing === 0) saveRoom();
  };
}

/**
 * Thresholds for the optimizing compiler. Node.js 20 counts executed bytecode, later versions count calls. `usual` is
 * the default of V8.
 */
const compilerFlags =
  Number.parseInt(process.versions.v8, 10) < 12
    ? { soon: "--interrupt-budget=10000", usual: "--interrupt-budget=67584", late: "--interrupt-budget=200000" }
    : {
        soon: "--invocation-count-for-turbofan=500",
        usual: "--invocation-count-for-turbofan=3000",
        late: "--invocation-count-for-turbofan=9000",
      };

let usualCompilation = compilerFlags.usual;
let lateCompilations = 0;

/** Optimizes functions earlier from now on. */
function compileSoon(): void {
  usualCompilation = compilerFlags.soon;
  if (lateCompilations === 0) setFlagsFromString(usualCompilation);
}

/** Delays optimization until the returned function is called, which must happen exactly once. */
export function compileLate(): () => void {
  lateCompilations += 1;
  setFlagsFromString(compilerFlags.late);
  return () => {
    lateCompilations -= 1;
    if (lateCompilations === 0) setFlagsFromString(usualCompilation);
  };
}
