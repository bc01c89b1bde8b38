/**
 * Writes the golden log of the first release (`tsx test/upgrade/make-golden-log.ts`, some minutes). The code of the
 * release applies entries from four sources: scenarios, the unit tests of that release, random commands, and damaged
 * ones. From the last three sources, only logs that reach new code are kept.
 *
 * At the end, `check-golden-log.ts` checks that the entries reach every part of the code.
 */

import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Envelope } from "../../src/machine/model/commands.ts";
import { Chance } from "../../src/sim/world/chance.ts";
import { BlockCoverage } from "./block-coverage.ts";
import { damaged, damagedBytes } from "./damaged-commands.ts";
import { formerBuild, level1Commit } from "./former-build.ts";
import { loadMachine, machineModules } from "./former-machine.ts";
import {
  GoldenPlayer,
  goldenLogOf,
  isAccepted,
  payloadBytes,
  writeLines,
  type GoldenLine,
  type Machine,
  type Step,
} from "./golden-log.ts";
import { LogWriter, type EnvelopeCodec } from "./log-writer.ts";
import { drawEnvelope, drawGroupStep, opening } from "./random-steps.ts";
import type { RecordedStep } from "./recording-setup.ts";
import { scenarios } from "./scenarios.ts";

const randomLogs = 3_000;

interface Log {
  readonly title: string;
  readonly steps: readonly Step[];
}

/** Returns false for tests that draw many random logs or measure a large state. */
function isExample(logs: readonly Log[]): boolean {
  return logs.length <= 15 && logs.every(({ steps }) => steps.length <= 200);
}

/** Returns the logs that the unit tests of the release apply, grouped by test. */
function recordedLogs(directory: string): ReadonlyMap<string, readonly Log[]> {
  const recording = join(directory, "recording.jsonl");
  if (!existsSync(recording)) {
    const config = fileURLToPath(new URL("recording.config.ts", import.meta.url));
    const env = { ...process.env, BLIXARD_RECORDING: `${recording}.next` };
    const { status } = spawnSync("npx", ["--no-install", "vitest", "run", "--root", directory, "--config", config], {
      stdio: "inherit",
      env,
    });
    if (status !== 0) throw new Error("the unit tests of the release failed");
    renameSync(`${recording}.next`, recording);
  }
  const tests = new Map<string, Map<number, Step[]>>();
  for (const line of readFileSync(recording, "utf8").trimEnd().split("\n")) {
    const { file, test, log, step } = JSON.parse(line) as RecordedStep;
    const logs = tests.get(`${file}: ${test}`) ?? new Map<number, Step[]>();
    tests.set(`${file}: ${test}`, logs.set(log, [...(logs.get(log) ?? []), step]));
  }
  // Sorted, because vitest orders files by their earlier durations.
  const inOrder = [...tests].sort(([one], [other]) => (one < other ? -1 : 1));
  return new Map(inOrder.map(([title, logs]) => [title, [...logs.values()].map((steps) => ({ title, steps }))]));
}

/** Applies logs with the code of the release and collects the useful ones. */
class LogMaker {
  readonly lines: GoldenLine[] = [];
  readonly #machine: Machine;
  readonly #codec: EnvelopeCodec;
  readonly #coverage: BlockCoverage;

  constructor(machine: Machine, codec: EnvelopeCodec, coverage: BlockCoverage) {
    this.#machine = machine;
    this.#codec = codec;
    this.#coverage = coverage;
  }

  /**
   * Applies a log, with a restart in the middle if it has none. Unless `always` is true, the log is kept only if it
   * reaches new code.
   */
  add({ title, steps }: Log, always: boolean): void {
    const player = new GoldenPlayer(this.#machine);
    const lines: GoldenLine[] = [{ step: "log", title }];
    const play = (step: Step): void => void lines.push({ ...step, ...player.play(step) });
    const restartAt = steps.some(({ step }) => step === "restart") ? -1 : steps.length >> 1;
    for (const [index, step] of steps.entries()) {
      if (index === restartAt) play({ step: "restart" });
      play(step);
    }
    this.#addIfUseful(lines, always);
  }

  addScenario(title: string, scenario: (log: LogWriter) => void): void {
    const log = new LogWriter(this.#codec);
    scenario(log);
    this.add({ title, steps: log.steps }, true);
  }

  /** Adds a random log. Its entries are drawn one by one, because each refers to the state before it. */
  addRandom(seed: number): void {
    const chance = new Chance(seed);
    const player = new GoldenPlayer(this.#machine);
    const log = new LogWriter(this.#codec);
    log.run(...opening);
    for (const step of log.steps) player.play(step);
    while (log.index < opening.length + 40) {
      log.timeMs += 700;
      const drawn = chance.next();
      if (drawn < 0.03) log.restart();
      else if (drawn < 0.06) log.push((at) => drawGroupStep(chance, at));
      else log.send(drawEnvelope(player.state, chance, log.index + 1));
      player.play(log.steps.at(-1)!);
    }
    if (this.#coverage.countNewBlocks(true) > 0) this.#addUntilNew({ title: `random, seed ${seed}`, steps: log.steps });
  }

  /** Adds a log up to the last step that reaches new code. */
  #addUntilNew({ title, steps }: Log): void {
    const player = new GoldenPlayer(this.#machine);
    const lines: GoldenLine[] = [{ step: "log", title }];
    let length = 0;
    for (const step of steps) {
      lines.push({ ...step, ...player.play(step) });
      if (this.#coverage.countNewBlocks() > 0) length = lines.length;
    }
    this.lines.push(...lines.slice(0, length));
  }

  /** Damages accepted commands of all kinds, as documents and as bytes. One example of each refusal is kept. */
  addDamaged(): void {
    const writer = new LogWriter(this.#codec);
    const seen = new Set<string>();
    const add = (kind: string, payload: Uint8Array): void => {
      const opened = this.#codec.decodeEnvelope(payload);
      // One example is enough for names that are too long.
      const refusal = "refused" in opened ? `${kind} ${opened.message.replace(/is \d+ characters/, "")}` : undefined;
      if (refusal === undefined || seen.has(refusal)) return;
      seen.add(refusal);
      writer.append(payload);
    };
    for (const envelope of this.#samples()) {
      const { kind } = envelope.command;
      for (const document of damaged(envelope as never)) add(kind, Buffer.from(JSON.stringify(document)));
      const packed = this.#codec.encodeEnvelope(envelope);
      if (packed[0] === 1) for (const payload of damagedBytes(packed)) add("packed", payload);
    }
    add("text", Buffer.from('{"client":'));
    const put = this.#codec.encodeEnvelope({
      client: "c",
      sequence: 1,
      acknowledged: 1,
      command: { kind: "kv-put", key: "/a", value: "1" },
    });
    for (let end = 0; end < put.length; end += 1) writer.append(put.slice(0, end));
    this.add({ title: "damaged commands", steps: writer.steps }, true);
  }

  /** Returns accepted commands that together contain every field of every kind. */
  #samples(): ReadonlySet<Envelope> {
    const samples = new Map<string, Envelope>();
    for (const line of this.lines) {
      if (line.step !== "command" || !isAccepted(line)) continue;
      const { command } = this.#codec.decodeEnvelope(payloadBytes(line)) as Envelope;
      const envelope = { client: "c", sequence: 1, acknowledged: 1, command };
      for (const path of pathsOf(command))
        if (!samples.has(`${command.kind} ${path}`)) samples.set(`${command.kind} ${path}`, envelope);
    }
    return new Set(samples.values());
  }

  #addIfUseful(lines: readonly GoldenLine[], always: boolean): void {
    const added = this.#coverage.countNewBlocks();
    if (added > 0 || always) this.lines.push(...lines);
  }
}

/** Returns the paths of all fields in a document. */
function pathsOf(document: unknown, above = ""): readonly string[] {
  if (typeof document !== "object" || document === null) return [above];
  return Object.entries(document).flatMap(([name, value]) =>
    pathsOf(value, Array.isArray(document) ? above : `${above}.${name}`),
  );
}

async function make(): Promise<void> {
  const { directory, missing } = await formerBuild();
  if (missing !== undefined) throw new Error(missing);
  const recorded = recordedLogs(directory);
  const coverage = new BlockCoverage(machineModules(directory));
  const former = await loadMachine(directory);
  const maker = new LogMaker(former, former, coverage);
  for (const [title, scenario] of Object.entries(scenarios)) maker.addScenario(title, scenario);
  report("scenarios", maker);
  for (const log of [...recorded.values()].filter(isExample).flat()) maker.add(log, false);
  report("unit tests", maker);
  for (let seed = 1; seed <= randomLogs; seed += 1) maker.addRandom(seed);
  report("random commands", maker);
  maker.addDamaged();
  report("damaged commands", maker);
  writeLines(goldenLogOf(level1Commit), maker.lines);
  // A new process has executed no code except that for the log.
  const check = fileURLToPath(new URL("check-golden-log.ts", import.meta.url));
  process.exitCode = spawnSync(process.execPath, [...process.execArgv, check], { stdio: "inherit" }).status ?? 1;
}

function report(source: string, { lines }: LogMaker): void {
  console.log(`${source}: ${lines.length} lines`);
}

await make();
