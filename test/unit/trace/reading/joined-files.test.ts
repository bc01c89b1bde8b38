/** If trace files were joined to one, the error names that cause, and its command undoes it. */

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterEach, beforeEach, expect, test } from "vitest";
import { verifyTraces } from "../../../../src/checker/verify/check.ts";
import { followTraces } from "../../../../src/checker/verify/follow/follow.ts";
import { ownSpecDirectory } from "../../../../src/checker/verify/load-specification.ts";
import { load, sizeOf } from "../../../conformance/sample-files.ts";
import { samplePath } from "../../../samples/sample-path.ts";
import { blixard } from "../../cli/captured.ts";

const specDirectory = ownSpecDirectory();
const sample = samplePath("accepted/leader-killed");
const files = [...load(sample).values()];
const textOf = (lines: readonly object[]): string => lines.map((line) => `${JSON.stringify(line)}\n`).join("");
const named = {
  code: "TRACE_INVALID",
  what: expect.stringContaining("concatenated from trace files of several nodes"),
};

let directory: string;
beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), "blixard-joined-"))));
afterEach(() => rmSync(directory, { recursive: true, force: true }));

test.each([
  ["one after the other", "all.jsonl", textOf(files.flat())],
  ["with a follower first", "all.jsonl", textOf(files.toReversed().flat())],
  ["merged by their clocks", "all.jsonl", textOf(files.flat().toSorted((a, b) => a.clock - b.clock))],
  ["compressed", "all of them.jsonl.gz", Buffer.concat(files.map((lines) => gzipSync(textOf(lines))))],
])("the traces of several nodes in one file, %s", async (_, name, content) => {
  const path = join(directory, name);
  writeFileSync(path, content);
  const verdict = await verifyTraces({ paths: [path], specDirectory });
  expect(verdict).toMatchObject({ ...named, file: path });
  const [, command = ""] = /`(.*)`/.exec("next" in verdict ? String(verdict.next) : "") ?? [];
  execFileSync("sh", ["-c", command], { cwd: directory });
  const split = await verifyTraces({ paths: [join(directory, "split")], specDirectory });
  expect(split).toMatchObject({ kind: "accepted", ...sizeOf(sample) });
});

test("all readers name the cause", async () => {
  const path = join(directory, "all.jsonl");
  writeFileSync(path, textOf(files.flat()));
  const { signal } = new AbortController();
  expect((await followTraces({ paths: [path], specDirectory, once: true, signal })).verdict).toMatchObject(named);
  for (const command of [["show"], ["export", "--audit", join(directory, "export")]])
    expect((await blixard("trace", ...command, path)).stderr).toContain("concatenated");
});

test("if a file joins two trace files of the same node, the message says so", async () => {
  const [first = [], second = [], ...others] = files;
  for (const [at, lines] of [[...first, ...second], ...others].entries())
    writeFileSync(join(directory, `${at}.jsonl`), textOf(lines));
  const verdict = await verifyTraces({ paths: [directory], specDirectory });
  expect(verdict).toMatchObject({ line: first.length + 1, what: expect.stringContaining("trace files of one node") });
});
