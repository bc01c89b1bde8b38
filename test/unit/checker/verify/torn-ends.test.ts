/** A damaged last line is a gap if the next incarnation of its node follows, and an error otherwise (row T4). */

import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { openTraceWriter } from "../../../../src/trace/writing/writer.ts";
import { verifyTraces } from "../../../../src/checker/verify/check.ts";
import { followTraces } from "../../../../src/checker/verify/follow/follow.ts";
import { ownSpecDirectory } from "../../../../src/checker/verify/load-specification.ts";
import { verdictText } from "../../../../src/checker/verify/report/report.ts";
import { samplePath } from "../../../samples/sample-path.ts";

const specDirectory = ownSpecDirectory();
let run: string;

beforeEach(() => {
  run = mkdtempSync(join(tmpdir(), "blixard-torn-"));
  cpSync(samplePath("accepted/leader-killed"), run, { recursive: true });
});
afterEach(() => rmSync(run, { recursive: true, force: true }));

const lastLine = /[^\n]+\n$/;
const damages: Readonly<Record<string, (text: string) => string>> = {
  "cut off": (text) => text.slice(0, -20),
  "filled with NUL bytes": (text) => text.replace(lastLine, (line) => "\0".repeat(line.length)),
  "filled with NUL bytes up to its newline": (text) =>
    text.replace(lastLine, (line) => `${"\0".repeat(line.length)}\n`),
  "followed by NUL bytes": (text) => text + "\0".repeat(5000),
};

function damage(file: string, change: (text: string) => string): void {
  writeFileSync(join(run, file), change(readFileSync(join(run, file), "utf8")));
}

const gap = {
  gaps: [{ fromSeq: expect.toBeOneOf([306, 307]), toSeq: null }],
  warnings: [expect.stringMatching(/^gap in the trace of n1/)],
};

describe.each(Object.entries(damages))("a last line that is %s", (_, change) => {
  test("is a gap before a restart, for `verify` and for `verify --follow`", async () => {
    damage("n1/trace-000001-0001.jsonl", change);
    const verdict = await verifyTraces({ paths: [run], specDirectory });
    expect(verdict).toMatchObject({ kind: "accepted", ...gap });
    expect(verdictText(verdict)).toMatch(/^Accepted, but only partly checked \(1 gap\): /);
    const followed = await followTraces({
      paths: [run],
      specDirectory,
      once: true,
      signal: new AbortController().signal,
    });
    expect(followed.verdict).toMatchObject({ kind: "accepted", ...gap });
  });

  test("is an error at the end of a trace, unless it is allowed", async () => {
    damage("n1/trace-000002-0001.jsonl", change);
    expect(await verifyTraces({ paths: [run], specDirectory })).toMatchObject({ code: "TRACE_TORN_TAIL" });
    const allowed = await verifyTraces({ paths: [run], specDirectory, allowTorn: true });
    expect(allowed.warnings).toEqual([expect.stringContaining("the last line was cut off")]);
  });

  test.each([true, false])("is removed by the next daemon, whose header says so if it may (%s)", (marksLoss) => {
    const directory = join(run, "written");
    const options = {
      directory,
      node: "a",
      name: "a",
      cluster: "",
      version: "1",
      rotateBytes: 1e6,
      timeMs: 0,
      marksLoss,
    };
    const headerOf = (incarnation: number): object => {
      const writer = openTraceWriter({ ...options, incarnation });
      for (const index of [1, 2]) writer.append("meta", { event: "Trim", index });
      writer.close();
      return JSON.parse(readFileSync(join(directory, `trace-00000${incarnation}-0001.jsonl`), "utf8").split("\n")[0]!);
    };
    headerOf(1);
    damage("written/trace-000001-0001.jsonl", change);
    expect("afterLoss" in headerOf(2)).toBe(marksLoss);
    expect(readFileSync(join(directory, "trace-000001-0001.jsonl"), "utf8")).toMatch(/^[^\0]*\}\n$/);
    expect(headerOf(3)).not.toHaveProperty("afterLoss");
  });
});

test("the header of the next incarnation may tell of the loss instead", async () => {
  damage("n1/trace-000002-0001.jsonl", (text) => text.replace("}\n", ',"afterLoss":true}\n'));
  expect(await verifyTraces({ paths: [run], specDirectory })).toMatchObject({ kind: "accepted", ...gap });
});

test.each(["", "\0".repeat(4096), '{"group":"no'])(
  "a last file without a complete line is such a gap, too",
  async (text) => {
    writeFileSync(join(run, "n1/trace-000001-0002.jsonl"), text);
    expect(await verifyTraces({ paths: [run], specDirectory })).toMatchObject({ kind: "accepted", ...gap });
  },
);

test("NUL bytes before complete lines are no gap", async () => {
  damage("n1/trace-000001-0001.jsonl", (text) => text.replace('"seq":300', "\0".repeat(9)));
  expect(await verifyTraces({ paths: [run], specDirectory })).toMatchObject({ code: "TRACE_INVALID", line: 300 });
});

test("a damaged last line does not explain the files of other incarnations", async () => {
  rmSync(run, { recursive: true });
  cpSync(samplePath("accepted/every-node-restarted"), run, { recursive: true });
  damage("n1/trace-000001-0001.jsonl", damages["cut off"]!);
  rmSync(join(run, "n1/trace-000002-0001.jsonl"));
  expect(await verifyTraces({ paths: [run], specDirectory })).toMatchObject({ code: "TRACE_TORN_TAIL" });
});
