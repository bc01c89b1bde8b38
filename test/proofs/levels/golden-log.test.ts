/**
 * Every version of the program must compute the same state from the same log. `dafe35a.jsonl.br` has the results of the
 * first release for a log in which every command is accepted and refused. The
 * current code must give exactly the same. `second-level.jsonl.br` has the results of a cluster at level 2 for the same
 * log (`test/upgrade/second-level.ts`), `third-level.jsonl.br` those at level 3 for the same log with some more entries
 * (`test/upgrade/third-level.ts`), and `fourth-level.jsonl.br` those at level 4 for logs in which disks move, too
 * (`test/upgrade/fourth-level.ts`). `test/upgrade/level-logs.ts` describes the logs of later levels.
 */

import { readdirSync, statSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { decodeEnvelope } from "../../../src/core/state-machine/envelope.ts";
import { digest } from "../../../src/core/state-machine/state/state.ts";
import {
  GoldenPlayer,
  goldenLogOf,
  payloadBytes,
  readLines,
  type GoldenLine,
  type Outcome,
  type RowLine,
} from "../../upgrade/golden-log.ts";
import {
  atLevel,
  changedRows,
  firstLogs,
  machine,
  secondLevelLog,
  secondLevelPlayer,
  type SecondLevelLog,
} from "../../upgrade/second-level.ts";
import { diskLogsAt, fourthLevelLog, playRaised } from "../../upgrade/fourth-level.ts";
import { digits, logsAt, play as playThird, thirdLevelLog, type ThirdLevelLog } from "../../upgrade/third-level.ts";
import { levels } from "../../../src/core/state-machine/model/level.ts";
import { levelLogOf, ownLogOf, playOwn, type OwnLog } from "../../upgrade/level-logs.ts";

test("the log of release dafe35a gives the same replies, digests and rows as in that release", () => {
  const player = new GoldenPlayer(machine);
  let title = "";
  for (const line of readLines<GoldenLine>(goldenLogOf("dafe35a"))) {
    if (line.step === "log") title = line.title;
    const { reply, digest, rows, sha256 } = line;
    const now = played(player, line, title);
    if (JSON.stringify([now.reply, now.digest, now.rows, now.sha256]) !== JSON.stringify([reply, digest, rows, sha256]))
      throw new Error(difference(line, title, now, firstAdvice));
  }
});

test("at level 2 this log gives the same rows and digests as in the release that added the level", () => {
  const golden = readLines<SecondLevelLog>(secondLevelLog);
  const logs = firstLogs();
  expect(golden.length).toBe(logs.length);
  for (const [index, log] of logs.entries()) {
    const { rows, digest: atEnd } = golden[index]!;
    const title = log[0]?.step === "log" ? log[0].title : "";
    const player = secondLevelPlayer();
    for (const [at, line] of atLevel(log, 2).entries()) {
      const now = changedRows(line, player.play(line));
      if (JSON.stringify(now) !== JSON.stringify(rows[at]))
        throw new Error(difference({ ...line, rows: rows[at]! }, title, { ...line, rows: now }, secondAdvice));
    }
    expect(digest(player.state), title).toBe(atEnd);
  }
});

test.each([
  { level: 3, file: thirdLevelLog, logsAt, play: playThird },
  { level: 4, file: fourthLevelLog, logsAt: diskLogsAt, play: playRaised },
  { level: 5, file: levelLogOf(5), logsAt: diskLogsAt, play: playRaised },
  { level: 6, file: levelLogOf(6), logsAt: diskLogsAt, play: playRaised },
  { level: 7, file: levelLogOf(7), logsAt: diskLogsAt, play: playRaised },
  { level: 8, file: levelLogOf(8), logsAt: diskLogsAt, play: playRaised },
  { level: 9, file: levelLogOf(9), logsAt: diskLogsAt, play: playRaised },
  { level: 10, file: levelLogOf(10), logsAt: diskLogsAt, play: playRaised },
])(
  "at level $level the logs give the same digests as in the release that added the level, also if the cluster is raised within a log",
  ({ level, file, logsAt: logsOf, play }) => {
    const golden = readLines<ThirdLevelLog>(file);
    const former = logsOf(level - 1);
    const logs = logsOf(level);
    expect(golden.length).toBe(logs.length);
    for (const [index, log] of logs.entries()) {
      const then = golden[index]!;
      const now = play(former[index]!, log, level);
      const first = log.findIndex((_, step) => !now.steps.startsWith(then.steps.slice(0, (step + 1) * digits)));
      if (first !== -1)
        throw new Error(
          `step ${first} of log ${index} leaves another state than it did in the release: ${shortened(JSON.stringify(log[first]))}\n${advice}Level ${level} is released: texts may change, rows may not.`,
        );
      expect(now, `log ${index}`).toEqual(then);
    }
  },
);

test.each([5, 6, 7, 8, 9, 10])(
  "the own logs of level %i give the same digests as then, and accept each of its commands",
  (level) => {
    const kinds = readLines<OwnLog>(ownLogOf(level)).flatMap(({ steps, digests }, index) => {
      const now = playOwn(steps, level);
      const first = steps.find((_, at) => !now.digests.startsWith(digests.slice(0, (at + 1) * digits)));
      expect(
        first,
        `this step of log ${index} leaves another state than it did in the release\n${advice}`,
      ).toBeUndefined();
      return now.accepted;
    });
    expect(levels[level]!.commands.filter((kind) => !kinds.includes(kind))).toEqual([]);
  },
);

test.each([9, 10])("the own logs of level %i accept each of its fields", (level) => {
  const used = readLines<OwnLog>(ownLogOf(level)).flatMap(({ steps }) => playOwn(steps, level).accepted);
  expect(levels[level]!.fields.filter((field) => !used.includes(field))).toEqual([]);
});

test("the data of former versions has less than 200 kB up to level 6, and less than 20 kB for each later one", () => {
  const directories = ["../../conformance/levels", "../../upgrade"].map((path) =>
    fileURLToPath(new URL(path, import.meta.url)),
  );
  const files = directories.flatMap((directory) =>
    readdirSync(directory)
      .filter((name) => /\.(?:json|br)$/.test(name))
      .map((name) => `${directory}/${name}`),
  );
  const bytes = files.reduce((sum, path) => sum + statSync(path).size, 0);
  const logs = [7, 8, 9, 10].map((level) => statSync(levelLogOf(level)).size + statSync(ownLogOf(level)).size);
  const later = [...logs, statSync(`${directories[1]}/7072aec3-answers.json.br`).size];
  expect(later.reduce((rest, size) => rest - size, bytes)).toBeLessThan(200_000);
  expect(Math.max(...later)).toBeLessThan(20_000);
});

function played(player: GoldenPlayer, line: GoldenLine, title: string): Outcome {
  try {
    return player.play(line);
  } catch (cause) {
    throw new Error(`${locationOf(line, title)} cannot be applied: ${String(cause)}\n${firstAdvice}`, { cause });
  }
}

const advice =
  "A change of the replicated state needs a level: nodes of both versions apply the same log, and their states must not differ.\n";
const firstAdvice = `${advice}As long as the cluster is at level 1, \`apply\` must do what dafe35a does, in the same words.`;
const secondAdvice = `${advice}Level 2 is released: texts may change, but rows must keep the names and values of texts.`;

/** Returns the differences as a message for the failed test. */
function difference(line: GoldenLine, title: string, now: Outcome, advice: string): string {
  const rows = rowsThatDiffer(line.rows ?? [], now.rows ?? []);
  const [replyThen, replyNow] = fromDifference(line.reply ?? line.sha256, now.reply ?? now.sha256);
  return [
    `${locationOf(line, title)} leaves another state than it did in the release. It is the first one that differs.`,
    `  entry        ${shortened(entryText(line))}`,
    `  reply then   ${replyThen}`,
    `  reply now    ${replyNow}`,
    ...rows.flatMap(([then, after]) => [`  row then     ${then}`, `  row now      ${after}`]),
    advice,
  ].join("\n");
}

function locationOf(line: GoldenLine, title: string): string {
  return `${"index" in line ? `entry ${line.index}` : `the ${line.step}`} of the log "${title}"`;
}

function entryText(line: GoldenLine): string {
  if (line.step === "command") return JSON.stringify(decodeEnvelope(payloadBytes(line)));
  const { reply: _, digest: __, rows: ___, sha256: ____, ...step } = line;
  return JSON.stringify(step);
}

function rowsThatDiffer(then: readonly RowLine[], now: readonly RowLine[]): readonly (readonly [string, string])[] {
  const keys = new Set([...then, ...now].map(([table, key]) => `${table} ${key}`));
  const find = (rows: readonly RowLine[], wanted: string): RowLine | undefined =>
    rows.find(([table, key]) => `${table} ${key}` === wanted);
  return [...keys]
    .map((key) => [find(then, key), find(now, key)] as const)
    .filter(([one, other]) => one?.[2] !== other?.[2])
    .map(([one, other]) => fromDifference(one, other));
}

/** Returns both values as text. Long ones begin shortly before the first difference. */
function fromDifference(then: unknown, now: unknown): readonly [string, string] {
  const one = JSON.stringify(then) ?? "none";
  const other = JSON.stringify(now) ?? "none";
  let same = 0;
  while (same < one.length && one[same] === other[same]) same += 1;
  const start = Math.max(0, same - 300);
  const cut = (text: string): string => `${start === 0 ? "" : "…"}${shortened(text.slice(start))}`;
  return [cut(one), cut(other)];
}

function shortened(text: string): string {
  return text.length <= 1_000 ? text : `${text.slice(0, 1_000)}… (${text.length} characters)`;
}
