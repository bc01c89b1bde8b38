import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, expect, test } from "vitest";
import { verifyRuns } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { runModelApart } from "../../../src/checker/verify/model/model-apart.ts";

const traces = resolve(import.meta.dirname, "../../samples");
const scratch = mkdtempSync(join(tmpdir(), "blixard-interruption-"));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

test.each([1, 2])("after an interruption the verdicts so far remain, with %i threads", async (jobs) => {
  const stop = new AbortController();
  const paths = ["reads", "tasks"].map((name) => join(traces, "accepted", name));
  const verified = await verifyRuns({
    paths,
    specDirectory: ownSpecDirectory(),
    jobs,
    keepGoing: true,
    signal: stop.signal,
    // More lines than the first run has.
    onProgress: ({ lines }) => void (lines > 400 && stop.abort(new Error("enough"))),
  });
  expect(verified.runs.map(({ run, verdict }) => [run, verdict.kind])).toEqual(
    verified.runs.length === 0 ? [] : [[paths[0], "accepted"]],
  );
  expect(verified.unjudged).toEqual(paths.slice(verified.runs.length));
  if (jobs === 1) expect(verified.runs).toHaveLength(1);
});

test("an endless evaluation can be interrupted", async () => {
  const file = join(scratch, "Endless.tla");
  const init = "Init == x = 0 /\\ \\A a, b, c, d, e \\in 0..9999 : a + b + c + d + e >= 0";
  writeFileSync(
    file,
    `---- MODULE Endless ----\nEXTENDS Naturals\nVARIABLE x\n${init}\nNext == x' = x\nOK == x = 0\n====\n`,
  );
  writeFileSync(join(scratch, "Endless.cfg"), "INIT Init\nNEXT Next\nINVARIANT OK\n");
  const stop = new AbortController();
  setTimeout(() => stop.abort(), 3000);
  const report = await runModelApart({ file }, stop.signal);
  expect(report).toMatchObject({ complete: false, distinct: 0, violation: undefined });
  expect(report.seconds).toBeLessThan(10);
});
