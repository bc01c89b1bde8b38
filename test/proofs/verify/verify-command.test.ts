import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterAll, expect, test } from "vitest";
import { findRuns } from "../../../src/trace/reading/trace-files.ts";
import { sizeOf } from "../../conformance/sample-files.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { samplePath } from "../../samples/sample-path.ts";

const good = samplePath("accepted/leader-killed");
const bad = samplePath("rejected/leader-without-votes");
const { steps } = sizeOf(good);
/** The place of the false statement. */
const { at } = JSON.parse(readFileSync(join(bad, "verdict.json"), "utf8")) as { at: string };
const scratch = mkdtempSync(join(tmpdir(), "blixard-verify-"));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

test("the verdict in each form, with the exit status of the verdict", async () => {
  const accepted = await blixard("verify", good, "--bound", "8");
  expect([accepted.exit, accepted.stdout]).toEqual([0, expect.stringContaining(`Accepted: ${steps} steps of 3 nodes`)]);
  const text = await blixard("verify", bad);
  expect([text.exit, text.stdout]).toEqual([
    8,
    expect.stringMatching(/^Rejected \(TRACE_REFUSED\)[\s\S]*>>> +\d+ .*✗ BecomeLeader/),
  ]);
  const json = JSON.parse((await blixard("verify", bad, "--format", "json")).stdout) as object;
  expect(json).toMatchObject({
    ok: false,
    kind: "rejected",
    eachRun: [{ run: bad, kind: "rejected" }],
    error: { code: "TRACE_REFUSED" },
  });
  const junit = await blixard("verify", good, bad, "--format", "junit");
  expect([junit.exit, junit.stdout]).toEqual([8, expect.stringContaining('tests="2" failures="1"')]);
  const github = await blixard("verify", bad, "--format", "github");
  expect(github.stdout).toContain(
    `::error file=test/samples/rejected/leader-without-votes/${at.replace(":", ",line=")},`,
  );
});

test("a path with a line break gives GitHub Actions no command", async () => {
  const run = join(scratch, "broken\n::warning::planted");
  cpSync(bad, run, { recursive: true });
  const { stdout } = await blixard("verify", run, "--format", "github");
  const [begin = "", ...rest] = stdout.slice(stdout.indexOf("::stop-commands::")).trimEnd().split("\n");
  expect(rest.at(-1)).toBe(`::${begin.slice("::stop-commands::".length)}::`);
  expect(stdout.split("\n").filter((line) => line.startsWith("::warning"))).toEqual([]);
  expect(rest.join("\n")).toContain("Rejected (TRACE_REFUSED) at");
});

test("two output formats at once are refused, and so is an unknown one", async () => {
  expect(await blixard("verify", good, "--json", "--format", "junit")).toMatchObject({
    exit: 2,
    stderr: expect.stringContaining("--json and --format junit cannot be combined"),
  });
  expect((await blixard("verify", good, "--format", "xml")).exit).toBe(2);
  expect((await blixard("verify", good, "--bound", "0")).exit).toBe(2);
});

test("at the time limit the verdicts so far are printed", async () => {
  const stopped = await blixard("verify", samplePath("accepted"), "--timeout", "200ms", "--jobs", "1");
  expect(stopped).toMatchObject({ exit: 5, stderr: expect.stringMatching(/no verdict on \d+ of \d+ runs/) });
});

test("a page is written only for a finding", async () => {
  const page = join(scratch, "finding.html");
  expect(await blixard("verify", bad, "--html", page)).toMatchObject({
    exit: 8,
    stderr: expect.stringContaining("shows the lines around it"),
  });
  const html = readFileSync(page, "utf8");
  expect(html).toContain("TRACE_REFUSED at");
  // The state of a node before an accepted line.
  expect(html).toMatch(new RegExp(`"number":${Number(at.split(":")[1]) - 1},.*"state":\\[\\{"name":"currentTerm"`));
  const none = join(scratch, "none.html");
  expect(await blixard("verify", good, "--html", none)).toMatchObject({
    exit: 0,
    stderr: expect.stringContaining("is not written"),
  });
  expect(existsSync(none)).toBe(false);
});

test("an export for TLC, and evidence with its check", async () => {
  const directory = join(scratch, "tlc");
  expect(await blixard("trace", "export", "--tla", directory, good)).toMatchObject({
    exit: 0,
    stdout: expect.stringContaining(`group meta: ${steps} lines`),
  });
  expect((await blixard("trace", "export", "--tla", directory, good)).exit).toBe(6);
  const evidence = join(scratch, "evidence.jsonl");
  const written = await blixard("trace", "export", "--audit", evidence, "--redact", good, "--json");
  const checked = await blixard("trace", "check-export", evidence, "--json");
  expect([written.exit, JSON.parse(checked.stdout)]).toEqual([
    0,
    { ...JSON.parse(written.stdout), check: expect.objectContaining({ kind: "accepted" }) },
  ]);
  const unpacked = join(scratch, "unpacked");
  expect((await blixard("trace", "check-export", evidence, "--unpack", unpacked)).exit).toBe(0);
  expect(await blixard("verify", unpacked)).toMatchObject({
    exit: 0,
    stdout: expect.stringContaining(`${steps} steps of 3 nodes`),
  });
  expect((await blixard("trace", "export", good)).exit).toBe(2);
  expect((await blixard("trace", "check-export", join(good, "n1/trace-000001-0001.jsonl"))).exit).toBe(8);
});

/** Copies a run and compresses the files that `chosen` selects. */
function compressed(run: string, name: string, chosen: (at: number) => boolean): string {
  const copy = join(scratch, name);
  cpSync(run, copy, { recursive: true });
  for (const [at, path] of findRuns([copy])[0]!.files.entries()) {
    if (!chosen(at)) continue;
    writeFileSync(`${path}.gz`, gzipSync(readFileSync(path)));
    rmSync(path);
  }
  return copy;
}

test.each([
  ["all", () => true],
  ["every other", (at: number) => at % 2 === 0],
])("with %s files compressed each command has the same result as with plain ones", async (which, chosen) => {
  for (const run of [good, bad]) {
    const copy = compressed(run, `${which}-${run === good}`, chosen);
    const said = async (path: string, ...args: readonly string[]): Promise<string> => {
      const { exit, stdout } = await blixard(...args, path);
      return `${exit} ${stdout
        .replaceAll(path, "RUN")
        .replaceAll(".jsonl.gz", ".jsonl")
        .replace(/"seconds": [\d.]+/g, "")}`;
    };
    for (const args of [
      ["verify", "--json"],
      ["trace", "show"],
      ["trace", "show", "--json"],
    ])
      expect(await said(copy, ...args)).toBe(await said(run, ...args));
    const exported = async (path: string, of: string): Promise<string> => {
      const file = join(scratch, `${which}-${of}.jsonl`);
      const directory = join(scratch, `${which}-${of}-tla`);
      rmSync(file, { force: true });
      rmSync(directory, { recursive: true, force: true });
      expect(await blixard("trace", "export", "--audit", file, path)).toMatchObject({ exit: 0 });
      expect(await blixard("trace", "export", "--tla", directory, path)).toMatchObject({ exit: 0 });
      return readFileSync(file, "utf8") + readFileSync(join(directory, "meta", "BlixardTraceLines.tla"), "utf8");
    };
    expect(await exported(copy, "copy")).toBe(await exported(run, "run"));
  }
  const page = join(scratch, `${which}.html`);
  await blixard("verify", join(scratch, `${which}-false`), "--html", page);
  expect(readFileSync(page, "utf8")).toMatch(new RegExp(`"number":${Number(at.split(":")[1]) - 1},`));
});
