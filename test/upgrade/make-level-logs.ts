/**
 * Writes the golden logs of the newest level, for its release (`tsx test/upgrade/make-level-logs.ts`, some minutes).
 * Its own logs are those of the unit tests, each up to the last entry that reaches new code, or is the first with a
 * field of the level. The files must not change.
 */

import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { BlockCoverage } from "./block-coverage.ts";
import type { Step } from "./golden-log.ts";
import type { OwnLog } from "./level-logs.ts";
import type { RecordedStep } from "./recording-setup.ts";

const recordedTests = [
  "core/state-machine/decisions/**/*",
  "daemon/services/projects/project-ids",
  "core/loops/ceph/image-layout",
  "core/worker/departures",
  "core/worker/duties/*",
  "core/worker/vms/fence-test",
];
const longestLog = 120;
const longestEntry = 4_000;

function recordedLogs(): readonly (readonly Step[])[] {
  const directory = mkdtempSync(join(tmpdir(), "blixard-recording-"));
  const recording = join(directory, "recording.jsonl");
  const config = fileURLToPath(new URL("recording.config.ts", import.meta.url));
  const env = {
    ...process.env,
    BLIXARD_RECORDING: recording,
    BLIXARD_RECORDED: `test/unit/{${recordedTests.join(",")}}.test.ts`,
  };
  const { status } = spawnSync(
    "npx",
    ["--no-install", "vitest", "run", "--no-isolate", "--root", ".", "--config", config],
    {
      stdio: "inherit",
      env,
    },
  );
  if (status !== 0) throw new Error("the unit tests failed");
  const logs = new Map<string, Step[]>();
  for (const line of readFileSync(recording, "utf8").trimEnd().split("\n")) {
    const { file, log, step } = JSON.parse(line) as RecordedStep;
    const name = `${file} ${String(log).padStart(8, "0")}`;
    const steps = logs.get(name) ?? [];
    if (steps.length < longestLog) logs.set(name, [...steps, step]);
  }
  rmSync(directory, { recursive: true });
  return [...logs].sort(([one], [other]) => (one < other ? -1 : 1)).map(([, steps]) => steps);
}

const recorded = recordedLogs();
// The modules must be loaded after the coverage has begun.
const coverage = new BlockCoverage(new URL("../../src/core/state-machine/", import.meta.url).href);
const { levelOf, newestLevel: level } = await import("../../src/core/state-machine/model/level.ts");
const { additionsIn, levelLogOf, ownLogOf, playerAt, playOwn } = await import("./level-logs.ts");
const { diskLogsAt, playRaised } = await import("./fourth-level.ts");
const { readLines, writeLines } = await import("./golden-log.ts");

const former = diskLogsAt(level - 1);
writeLines(
  levelLogOf(level),
  diskLogsAt(level).map((log, index) => playRaised(former[index] ?? [], log, level)),
);
for (let frozen = 5; frozen < level; frozen += 1)
  for (const { steps } of readLines<OwnLog>(ownLogOf(frozen))) playOwn(steps, frozen);
coverage.countNewBlocks();

const usedAdditions = new Set<string>();

function usefulPart(all: readonly Step[]): readonly Step[] {
  const large = all.findIndex((step) => JSON.stringify(step).length > longestEntry);
  const steps = large === -1 ? all : all.slice(0, large);
  const trial = playerAt(level);
  const additions = steps.map((step) => additionsIn(step, trial.play(step), level));
  const isUseful = coverage.countNewBlocks(true) > 0 || additions.flat().some((one) => !usedAdditions.has(one));
  if (!isUseful || levelOf(trial.state) < level) return [];
  const player = playerAt(level);
  const reachesNew = steps.map((step, at) => {
    player.play(step);
    const unused = additions[at]!.filter((one) => !usedAdditions.has(one));
    for (const one of unused) usedAdditions.add(one);
    return coverage.countNewBlocks() > 0 || unused.length > 0;
  });
  return steps.slice(0, reachesNew.lastIndexOf(true) + 1);
}

const own = recorded.map(usefulPart).filter((steps) => steps.length > 0);
writeLines(
  ownLogOf(level),
  own
    .map((log) => [...log, { step: "restart" } as const])
    .map((steps) => ({ steps, digests: playOwn(steps, level).digests })),
);
