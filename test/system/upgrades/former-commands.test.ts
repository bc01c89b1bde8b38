/**
 * Runs the commands of 0.6.0 with current daemons, and current commands with daemons of 0.6.0.
 * Each must succeed or fail as before, and its JSON must have all former fields. output.test.ts runs current commands
 * with current daemons.
 */

import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { registry } from "../../../src/cli/program/registry.ts";
import { formerBuild } from "../../upgrade/former-build.ts";
import { readCompressed, writeCompressed } from "../../upgrade/golden-log.ts";
import { steadyLeader } from "../support/cluster.ts";
import {
  type Answers,
  differences,
  formerAnswersFile,
  missingAnswers,
  runEveryCommand,
} from "../support/every-command.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
const { directory: former = "", missing } = await formerBuild();
const reason = missing === undefined ? "" : `: skipped, ${missing}`;
// One after the other: former commands give each member one second to answer, which an overloaded machine exceeds.
const isSkipped = missing !== undefined;

const formerCommands =
  // Not a skip: without that release, the tests that use this list are skipped.
  former === "" ? {} : ((await import(join(former, "dist/program/registry.js"))) as { registry: object }).registry;
const newCommands = Object.keys(registry).filter((id) => !Object.hasOwn(formerCommands, id));
/** Commands that need no daemon and read files of their own program; `web` also runs until it is interrupted. */
const withoutDaemon = [
  "completion",
  "demo",
  "model",
  "provider:install",
  "simulate",
  "trace:check-export",
  "trace:export",
  "verify",
  "web",
];

interface Programs {
  readonly commands?: string;
  readonly daemons?: string;
  readonly without?: readonly string[];
}

/**
 * Runs all commands of the program in `commands` with daemons of the program in `daemons`. The default is the current
 * program.
 */
async function answersOf(name: string, { commands, daemons, without = withoutDaemon }: Programs): Promise<Answers> {
  const directory = join(run.directory, name);
  mkdirSync(directory);
  const cluster = await run.cluster(2, daemons === undefined ? steadyLeader : { ...steadyLeader, program: daemons });
  const answers = await runEveryCommand(cluster, {
    directory,
    program: commands,
    here: commands === undefined,
    without: commands === undefined ? without : [...without, ...(commands === former ? newCommands : [])],
  });
  await Promise.all(cluster.live.map((node) => node.stop()));
  return answers;
}

const idsIn = (commands: object): readonly string[] =>
  Object.keys(commands)
    .filter((id) => !withoutDaemon.includes(id))
    .sort();

test.skipIf(isSkipped)(`commands of 0.6.0 work with present daemons${reason}`, async () => {
  // These commands read files themselves. They refuse backups and traces of a cluster at a later level.
  const refusing = ["backup:files", "backup:test", "cluster:restore", "trace:show"];
  const answers = await answersOf("former-commands", { commands: former, without: [...withoutDaemon, ...refusing] });
  expect(idsIn(answers)).toEqual(idsIn(formerCommands).filter((id) => !refusing.includes(id)));
  // For the same reason, the last check of `cluster validate` counts no steps.
  const missed = missingAnswers(answers).filter((text) => !text.startsWith("cluster:validate: .checks[].figures"));
  expect(missed).toEqual([]);
});

test.skipIf(isSkipped)(`present commands work with daemons of 0.6.0${reason}`, async () => {
  const answers = await answersOf("former-daemons", { daemons: former, without: [...withoutDaemon, ...newCommands] });
  expect(idsIn(answers)).toEqual(idsIn(formerCommands));
  expect(missingAnswers(answers)).toEqual([]);
});

test.skipIf(isSkipped)(`the recorded answers are those of 0.6.0${reason}`, async () => {
  const answers = await answersOf("former-both", { commands: former, daemons: former, without: ["demo"] });
  if (!existsSync(formerAnswersFile)) {
    const lines = Object.entries(answers).map(([id, fields]) => `${JSON.stringify(id)}: ${JSON.stringify(fields)}`);
    writeCompressed(formerAnswersFile, `{\n${lines.join(",\n")}\n}\n`);
  }
  expect(missingAnswers(answers)).toEqual([]);
  expect(differences(answers, JSON.parse(readCompressed(formerAnswersFile)) as Answers)).toEqual([]);
});
