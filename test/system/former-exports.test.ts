/** Exports of former releases, and of clusters that cannot sign. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { linesOutsideSchema } from "../unit/audit/export-schema.ts";
import { formerBuild, level1Commit, level6Commit, level7Commit } from "../upgrade/former-build.ts";
import { expectRefusal, type Outcome, succeeded } from "./program.ts";
import { useRunWithClusterPerTest } from "./run.ts";

const run = useRunWithClusterPerTest();
const first = await formerBuild(level1Commit);
const sixth = await formerBuild(level6Commit);
const seventh = await formerBuild(level7Commit);
const cli = (line: string, program?: string): Promise<Outcome> =>
  run.cli(line.split(" "), program === undefined ? {} : { program });
const anySigner = `--signer sha256:${"0".repeat(64)}`;

test("a former daemon gives an unsigned export, and both releases check the files of the other", async ({ skip }) => {
  skip(sixth.missing !== undefined, sixth.missing);
  const { address, traces } = (await run.cluster(1, { program: sixth.directory ?? "" })).any;
  const { stdout } = succeeded(await cli(`trace export --audit new.jsonl --addr ${address}`));
  expect(stdout).toContain("The export is not signed: the daemon has a former release");
  succeeded(await cli("trace check-export new.jsonl", sixth.directory));
  const withPeriod = await cli(`trace export --audit none.jsonl --from 2026-01-01 --addr ${address}`);
  expectRefusal(withPeriod, 1, "NOT_IMPLEMENTED", /cannot export a period/);

  const written = succeeded(await cli(`trace export --audit old.jsonl --allow-torn ${traces} --json`, sixth.directory));
  const checked = succeeded(await cli("trace check-export old.jsonl --json"));
  expect(checked.json).toEqual({
    ...written.json,
    redacted: false,
    signed: false,
    check: expect.objectContaining({ kind: "accepted" }),
  });
  for (const file of ["old.jsonl", "new.jsonl"])
    expect(linesOutsideSchema(readFileSync(join(run.directory, file), "utf8"))).toEqual([]);
  expectRefusal(await cli(`trace check-export old.jsonl ${anySigner}`), 8, "EXPORT_UNSIGNED");
});

test("a signed export of level 7 passes, and its page claims neither roles nor an earlier period", async ({ skip }) => {
  skip(seventh.missing !== undefined, seventh.missing);
  const node = (await run.cluster(1, { program: seventh.directory ?? "" })).any;
  await node.json(["user", "add", "anna", "--role", "admin"]);
  const pageOf = async (name: string, period: string): Promise<string> => {
    const line = `trace export --audit ${name}.jsonl ${period} --addr ${node.address} --json`;
    const { signer } = succeeded(await cli(line, seventh.directory)).json;
    succeeded(await cli(`trace check-export ${name}.jsonl --signer ${signer} --html ${name}.html`));
    expect(linesOutsideSchema(readFileSync(join(run.directory, `${name}.jsonl`), "utf8"))).toEqual([]);
    return readFileSync(join(run.directory, `${name}.html`), "utf8");
  };
  const page = await pageOf("until-now", "--from 2020-07-01");
  expect(page).toContain("The export does not say who had which role");
  expect(page).toContain("Unknown: the export has no record of it.");
  expect(page).toContain("The cluster did not exist before");
  expect(await pageOf("earlier", "--from 2020-07-01 --to 2020-09-30")).toContain("whether the cluster existed");
});

test("a cluster without keys exports its events, and says that it cannot sign", async ({ skip }) => {
  skip(first.missing !== undefined, first.missing);
  const node = (await run.cluster(1, { program: first.directory ?? "" })).any;
  node.launchOptions = {};
  await node.restart();
  const { stdout } = succeeded(await cli(`trace export --audit plain.jsonl --addr ${node.address}`));
  expect(stdout).toMatch(/: [1-9]\d* events.*\nThe export is not signed: the cluster has no keys/);
  expect(succeeded(await cli("trace check-export plain.jsonl")).stdout).toContain("Nobody vouches for this file");
  expectRefusal(await cli(`trace check-export plain.jsonl ${anySigner}`), 8, "EXPORT_UNSIGNED");
});
