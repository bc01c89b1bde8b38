import { symlinkSync } from "node:fs";
import { join, relative } from "node:path";
import { gzipSync } from "node:zlib";
import { fc, test as property } from "@fast-check/vitest";
import { describe, expect, test } from "vitest";
import type { ForeignCheckOptions } from "../../../../../src/checker/verify/foreign/run-steps.ts";
import { FieldPath } from "../../../../../src/checker/verify/foreign/field-path.ts";
import { checkForeignRun } from "../../../../../src/checker/verify/foreign/foreign-check.ts";
import { loadForeignSpecification } from "../../../../../src/checker/verify/foreign/foreign-specification.ts";
import { compareKeys, mergeKeyOf } from "../../../../../src/checker/verify/foreign/merge-key.ts";
import { foreignRuns } from "../../../../../src/checker/verify/foreign/run-files.ts";
import { readModel } from "../../../../../src/checker/verify/model-source.ts";
import { useForeignFiles } from "./foreign-files.ts";

const { directoryWith, moduleOf } = useForeignFiles();
const latch = moduleOf(
  `VARIABLE holder
Init == holder = "nobody"
Take(c) == holder = "nobody" /\\ holder' = c
Give(c) == holder = c /\\ holder' = "nobody"
Next == \\E c \\in {"a", "b"} : Take(c) \\/ Give(c)`,
  "INIT Init NEXT Next",
);
const specification = await loadForeignSpecification(readModel(latch), false, () => {});

/** The times are JSON text. */
const holds = (client: string, from: string | number, to: string | number): string =>
  `{"t":${from},"action":"Take","args":["${client}"]}\n{"t":${to},"action":"Give","args":["${client}"]}\n`;

function verdictsOf(
  files: Record<string, string | Buffer>,
  options: ForeignCheckOptions = { mergeBy: "t" },
  named = [""],
) {
  const root = join(
    directoryWith(Object.fromEntries(Object.entries(files).map(([name, text]) => [`run/${name}`, text]))),
    "run",
  );
  return foreignRuns(
    named.map((name) => join(root, name)),
    options.mergeBy !== undefined,
  ).map((run) => checkForeignRun(specification, run, options, { progress: () => {}, wait: () => false }));
}
const verdictOf = (...args: Parameters<typeof verdictsOf>) => verdictsOf(...args)[0];

describe("keys", () => {
  const at = (time: string) => `"2026-01-01${time}"`;

  // Each row rises.
  test.each([
    ["trimmed fractions", ["T10:00:00Z", "T10:00:00.1Z", "T10:00:00.5Z", "T10:00:00.51Z"].map(at)],
    ["zones", ["T11:00:01+01:00", "T10:00:02Z", "T04:30:03-0530", " 12:00:04 +0200 EET"].map(at)],
    ["nanoseconds in times", [1, 2, 3, 4].map((digit) => at(`T10:00:00.00000000${digit}Z`))],
    ["times without a zone", [" 10:00:00,9", " 10:00:01", "T10:00:01.5", "T10:01"].map(at)],
    ["a leap second", ["T10:59:59.9Z", "T10:59:60.1Z", "T10:59:60.9Z", "T11:00:00Z"].map(at)],
    ["nanoseconds since 1970", [1, 2, 3, 4].map((digit) => `176726160000000000${digit}`)],
    ["long fractions", ["1767261600", "1767261600.000000001", "17672616000000000020e-10", "1767261600.00000001"]],
    ["negative numbers", ["-1767261600000000002", "-1767261600000000001", "-0.0", "1e-400"]],
    ["other strings, as text", ['"a10"', '"a11"', '"a9"', '"b"']],
  ])("%s", (_, [first, second, third, fourth]) => {
    const kindOf = (a: string, b: string) => verdictOf({ "a.jsonl": a, "b.jsonl": b })?.kind;
    expect(kindOf(holds("a", third!, fourth!), holds("b", first!, second!))).toBe("accepted");
    expect(kindOf(holds("a", first!, third!), holds("b", second!, fourth!))).toBe("rejected");
  });

  test.each([
    [at("T10:00:00Z"), at("T10:00:01")],
    [at("T10:00:00Z"), '"later"'],
    [at("T10:00:00Z"), '"2026-02-30T10:00:00Z"'],
    ["1", '"2"'],
  ])("%s and %s have no order", (first, second) => {
    expect(verdictOf({ "a.jsonl": holds("a", first, second) })).toMatchObject({ code: "TRACE_INVALID", line: 2 });
  });

  test("numbers in strings are undecided if their text has another order", () => {
    const files = { "a.jsonl": holds("a", '"10"', '"12"'), "b.jsonl": holds("b", '"9"', '"99"') };
    expect(verdictOf(files)).toMatchObject({ kind: "undecided", what: expect.stringContaining("one order as texts") });
  });

  const keyOf = (json: string) => mergeKeyOf(JSON.parse(json), new FieldPath("t"), `{"t":${json}}`)!;
  const near = fc.tuple(fc.bigInt(-(10n ** 21n), 10n ** 21n), fc.bigInt(-3n, 3n));

  property.prop([near, fc.nat(12)])("numbers are compared as their digits say", ([one, distance], scale) => {
    const order = compareKeys(keyOf(`${one + distance}e-${scale}`), keyOf(`${one * 10n}.0E-${scale + 1}`));
    expect(Math.sign(order) + 0).toBe(Math.sign(Number(distance)));
  });

  const zoned = fc.record({ ms: fc.integer({ min: 0, max: 3000 }), zone: fc.integer({ min: -47, max: 47 }) });
  property.prop([fc.nat(), zoned, zoned])("times are compared as instants", (day, one, other) => {
    const text = ({ ms, zone }: typeof one) => {
      const local = new Date(day * 1000 + ms + zone * 900_000).toISOString().replace(/\.?0*Z$/, "");
      return `"${local}${zone < 0 ? "-" : "+"}${new Date(Math.abs(zone) * 900_000).toISOString().slice(11, 16)}"`;
    };
    expect(Math.sign(compareKeys(keyOf(text(one)), keyOf(text(other)))) + 0).toBe(Math.sign(one.ms - other.ms));
  });
});

describe("a key that goes back in a file", () => {
  const shared = { "all.jsonl": holds("a", 1, 9) + holds("b", 3, 4) };

  test("is undecided", () => {
    const what = expect.stringMatching(/^t goes back to 3, from 9 at .*all\.jsonl:2$/);
    expect(verdictOf(shared)).toMatchObject({ kind: "undecided", line: 3, what });
  });

  test("is undecided also after a line that it would have explained", () => {
    const [take, give] = holds("a", 1, 2).split(/(?<=\n)/);
    expect(verdictOf({ "a.jsonl": give! + take! })).toMatchObject({ kind: "undecided", line: 2 });
  });

  test("is named if the order of the file is trusted", () => {
    expect(verdictOf(shared, { mergeBy: "t", trustFileOrder: true })).toMatchObject({
      kind: "accepted",
      warnings: [expect.stringContaining("the order of the file was trusted")],
    });
  });
});

describe("rotated files", () => {
  const others = { "a.jsonl": holds("a", 10, 11), "b.jsonl": holds("b", 3, 4) };

  test.each(["a.jsonl.1", "a.jsonl.12.gz", "a.jsonl-20260101", "a.jsonl.2026-01-01_10", "a.jsonl.old"])(
    "%s is read",
    (name) => {
      const saved = (text: string) => (name.endsWith(".gz") ? gzipSync(text) : text);
      expect(verdictOf({ ...others, [name]: saved(holds("a", 1, 9)) })).toMatchObject({ code: "TRACE_REFUSED" });
      expect(verdictOf({ ...others, [name]: saved(holds("a", 1, 2)) })).toMatchObject({ kind: "accepted", steps: 6 });
    },
  );

  test("are read also if only the present files are named", () => {
    const files = { ...others, "a.jsonl.1": holds("a", 1, 9) };
    expect(verdictOf(files, { mergeBy: "t" }, ["a.jsonl", "b.jsonl"])).toMatchObject({ code: "TRACE_REFUSED" });
  });

  test("of equal keys, that of the older part comes first, however the parts are numbered", () => {
    const [take, give] = holds("a", 5, 5).split(/(?<=\n)/);
    expect(verdictOf({ "a.jsonl.10": take!, "a.jsonl.9": give! + take!, "a.jsonl": give! })?.kind).toBe("accepted");
    expect(verdictOf({ "a.jsonl.1": holds("a", 1, 2) + take!, "a.jsonl.2": give! })?.kind).toBe("accepted");
  });

  test("are undecided without a key, and named beside a file that the user has chosen", () => {
    const files = { ...others, "a.jsonl.1": holds("a", 1, 2) };
    expect(verdictsOf(files, {}).map(({ kind }) => kind)).toEqual(["accepted", "undecided"]);
    expect(verdictOf(files, {}, ["a.jsonl"])?.warnings).toContainEqual(
      expect.stringMatching(/not read: .*a\.jsonl\.1$/),
    );
  });

  test("one that cannot be unpacked is not passed over", () => {
    const files = { ...others, "a.jsonl.1.zst": Buffer.from([0x28, 0xb5, 0x2f, 0xfd, 0, 0]) };
    expect(verdictOf(files)).toMatchObject({ code: "TRACE_INVALID", file: expect.stringMatching(/zst$/) });
  });

  test("do not hold up a followed run", () => {
    const files = { "a.jsonl.1": holds("a", 1, 2), "a.jsonl": holds("a", 3, 4) };
    const root = directoryWith(files);
    let checked = 0;
    const wait = (lines: number) => ((checked = lines), false);
    checkForeignRun(
      specification,
      foreignRuns([root], true)[0]!,
      { mergeBy: "t", follow: true },
      { progress: () => {}, wait },
    );
    expect(checked).toBe(4);
  });
});

test("other files are named", () => {
  const { kind, warnings } = verdictOf({ "a.jsonl": holds("a", 1, 2), "b.log": "", "old/c.json": "" })!;
  expect([kind, warnings]).toEqual(["accepted", [expect.stringMatching(/not read: \S+b\.log, \S+old\/c\.json$/)]]);
});

test("a link to a directory is followed, once", () => {
  const root = directoryWith({ "run/a.jsonl": "", "elsewhere/b.jsonl": "" });
  symlinkSync("../elsewhere", join(root, "run/link"));
  symlinkSync(".", join(root, "run/self"));
  const files = foreignRuns([join(root, "run")], true).flatMap((run) => run.files.map((file) => relative(root, file)));
  expect(files).toEqual(["run/a.jsonl", "run/link/b.jsonl"]);
});
