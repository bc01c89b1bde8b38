import { appendFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { gzipSync } from "node:zlib";
import { fc, test as property } from "@fast-check/vitest";
import { describe, expect, test } from "vitest";
import { MergedLines } from "../../../../../src/checker/verify/foreign/json-lines.ts";
import { foreignRuns } from "../../../../../src/checker/verify/foreign/run-files.ts";
import { acquire, grant, jsonLines, useForeignFiles } from "./foreign-files.ts";

const { checkerOf, directoryWith, lock } = useForeignFiles();
const check = await checkerOf(lock);
const mergeBy = "at";

function rest(lines: MergedLines): readonly unknown[] {
  const all = [];
  for (let line = lines.next(); line !== undefined; line = lines.next()) all.push(line.fields);
  return all;
}

describe("merging", () => {
  const replicas = [grant("r1", "c1", { at: 2 }), grant("r2", "c1", { at: 9 })];

  test("the field decides, and not the order of the files", () => {
    expect(check({ a: [acquire("c1", { at: 10 })], b: replicas }, { mergeBy })).toMatchObject({
      kind: "accepted",
      warnings: [],
    });
    expect(check({ a: [acquire("c1", { at: 8 })], b: replicas }, { mergeBy })).toMatchObject({
      file: expect.stringMatching(/a$/),
      line: 1,
      steps: 1,
    });
  });

  test("a rejection says if the order was a guess", () => {
    expect(check({ a: [acquire("c1", { at: 9 })], b: replicas }, { mergeBy })).toMatchObject({
      next: expect.stringMatching(/b has the same at/),
    });
  });

  test("a field that cannot order the lines is an error", () => {
    const withFirst = (at: unknown) => check({ a: replicas, b: [acquire("c1", { at })] }, { mergeBy });
    expect(() => withFirst(undefined)).toThrow(/b:1: the line has no field at/);
    expect(withFirst("10")).toMatchObject({
      code: "TRACE_INVALID",
      what: expect.stringContaining("cannot be ordered"),
    });
    expect(withFirst(true)).toMatchObject({ code: "TRACE_INVALID" });
  });

  const root = directoryWith();
  property.prop([fc.array(fc.array(fc.nat(5)), { minLength: 1, maxLength: 4 })])(
    "each trusted file keeps its order, and sorted files give a sorted run",
    (clocks) => {
      const merged = (all: readonly (readonly number[])[]) => {
        const files = all.map((own, file) => {
          writeFileSync(join(root, `${file}`), jsonLines(own.map((at) => ({ at, file }))));
          return join(root, `${file}`);
        });
        return rest(new MergedLines({ root, files }, { mergeBy, trustFileOrder: true })) as readonly {
          at: number;
          file: number;
        }[];
      };
      const lines = merged(clocks);
      expect(clocks.map((_, own) => lines.filter(({ file }) => file === own).map(({ at }) => at))).toEqual(clocks);
      expect(merged(clocks.map((own) => own.toSorted())).map(({ at }) => at)).toEqual(clocks.flat().toSorted());
    },
  );
});

test("runs are files, or with merging directories", () => {
  const root = directoryWith({ "x/a.jsonl": "", "x/b.ndjson": "", "x/notes.txt": "", "y/z/c.jsonl.gz": "" });
  const runs = (areMerged: boolean) =>
    foreignRuns([root], areMerged).map(({ files }) => files.map((file) => relative(root, file)));
  expect(runs(false)).toEqual([["x/a.jsonl"], ["x/b.ndjson"], ["y/z/c.jsonl.gz"]]);
  expect(runs(true)).toEqual([["x/a.jsonl", "x/b.ndjson"], ["y/z/c.jsonl.gz"]]);
});

describe("files as people save them", () => {
  const lines = [grant("r1", "c1"), grant("r2", "c1")];
  const text = jsonLines(lines);

  test.each([
    ["a byte order mark and CRLF", `\ufeff${text.replaceAll("\n", "\r\n")}`],
    ["empty lines, and no last newline", `\n${text.replace("\n", "\n\n").trimEnd()}`],
    ["gzip", gzipSync(text)],
  ])("%s", (_, content) => expect(check(content)).toMatchObject({ kind: "accepted", steps: 2 }));

  test.each([
    ["TRACE_EMPTY", "no line", ""],
    ["TRACE_EMPTY", "no line", "\n \n"],
    ["TRACE_INVALID", "UTF-16", Buffer.from(`\ufeff${text}`, "utf16le")],
    ["TRACE_INVALID", "one JSON array", JSON.stringify(lines)],
    ["TRACE_INVALID", "indented JSON", JSON.stringify(lines[0], null, 2)],
    ["TRACE_INVALID", "not valid JSON", `${text}starting up\n`],
    ["TRACE_INVALID", "not a JSON object", `${text}7\n`],
    ["TRACE_TORN_TAIL", "incomplete", text.slice(0, -5)],
  ])("%s: %s", (code, what, content) => {
    expect(check(content)).toMatchObject({ kind: "rejected", code, what: expect.stringContaining(what) });
  });

  test("a torn line can be ignored, with a warning", () => {
    const warnings = [expect.stringContaining("t.jsonl:2: the last line is incomplete")];
    expect(check(text.slice(0, -5), { allowTorn: true })).toMatchObject({ kind: "accepted", steps: 1, warnings });
  });
});

test("a followed line waits for the other files, also for new ones, and a truncated file is an error", () => {
  const root = directoryWith({ "a.jsonl": [{ at: 2 }, { at: 5 }], "b.jsonl": '{"at"' });
  const lines = new MergedLines(foreignRuns([root], true)[0]!, { mergeBy, follow: true });
  expect([rest(lines), lines.waitingFor]).toEqual([[], [join(root, "b.jsonl")]]);
  appendFileSync(join(root, "b.jsonl"), ':1}\n{"at":4}\n');
  writeFileSync(join(root, "c.jsonl"), '{"at":3}\n');
  lines.refresh();
  expect(rest(lines)).toEqual([{ at: 1 }, { at: 2 }, { at: 3 }]);
  lines.stopFollowing();
  expect(rest(lines)).toEqual([{ at: 4 }, { at: 5 }]);
  writeFileSync(join(root, "a.jsonl"), "");
  expect(() => lines.refresh()).toThrow("truncated while it was followed");
  lines.close();
});
