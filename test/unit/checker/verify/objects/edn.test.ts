import { expect, test } from "vitest";
import { seededRandom } from "../../../../../src/core/raft/random.ts";
import { type Data, SyntaxFault, dataText } from "../../../../../src/checker/verify/objects/data.ts";
import { readEdn } from "../../../../../src/checker/verify/objects/edn.ts";
import { seed } from "../../../../seeds.ts";

const textsIn = (text: string): readonly string[] => [...readEdn(text)].map(({ value }) => dataText(value));

test.each<[string, string]>([
  ["nil true false", "nil true false"],
  ["1 -2 +3 4N 0 9007199254740993 1.5 2e3 -0.0 1.10M", "1 -2 3 4 0 9007199254740993 1.5 2000 -0 1.10M"],
  ["##NaN ##Inf ##-Inf 1/3", "NaN Infinity -Infinity 1/3"],
  ['"a \\"b\\" \\n \\u00e9 é"', '"a \\"b\\" \\n é é"'],
  ["\\a \\newline \\( \\u0041 :a/b sym +", "\\a \\newline \\( \\u0041 :a/b sym +"],
  ["(1, 2,) [] [[3],]", "[1 2] [] [[3]]"],
  ["{:b 2, :a {:c [1]},}", "{:a {:c [1]}, :b 2}"],
  ["#{2 1}", "#{1 2}"],
  ['#inst "2020-01-01" #a.b.C{:d 1} #a.b.C {:d 1}', '#inst "2020-01-01" #a.b.C {:d 1} #a.b.C {:d 1}'],
  ["#:op{:a 1 :_/b 2 :c/d 3 4 5}", "{4 5, :b 2, :c/d 3, :op/a 1}"],
  ["1 ; 2 \n #_3 #_ #_ 4 5 6 [#_7]", "1 6 []"],
])("%s", (text, expected) => {
  expect(textsIn(text).join(" ")).toBe(expected);
});

test.each<[string, number, string]>([
  ["{:a 1\n :b}", 1, "a map has a key without a value"],
  ["1\n[1 2\n3", 2, "the [ has no ]"],
  ["1\n2 ]", 2, "there is a ] without its beginning"],
  ['\n"abc\n', 2, 'the " has no end'],
  ['"a\n\\q"', 2, "a string cannot contain \\q"],
  ["{:a 1,\n\n :a 2}", 1, "a map has the key :a twice"],
  ["1\n 12abc", 2, "12abc is not a number"],
  ["\n\n#_", 3, "the text ends before a value after #_"],
  ["[1\n}", 2, "there is a } without its beginning"],
  ["\n^:a [1]", 2, "^:a is not EDN"],
  [`${"\n["}${"[".repeat(100_000)}`, 2, "values are nested more than 500 times"],
])("%j is refused on line %i", (text, line, message) => {
  expect(() => textsIn(text)).toThrow(expect.objectContaining({ line, message }) as SyntaxFault);
});

type Draw = (below: number) => number;

function drawn(draw: Draw, depth: number): Data {
  const items = (): Data[] => Array.from({ length: draw(4) }, () => drawn(draw, depth - 1));
  const distinct = <T>(values: readonly T[], text: (value: T) => string): T[] => [
    ...new Map(values.map((value) => [text(value), value])).values(),
  ];
  const letter = (): string => String.fromCharCode([34, 92, 10, 13, 44, 59, 97, 0x20ac, 0xd83d, 0][draw(10)] ?? 0);
  const name = (): string => ["a", "b-c", "x/y", "*z*", "a.b", "w'"][draw(6)] ?? "";
  switch (draw(depth > 0 ? 12 : 7)) {
    case 0:
      return [null, true, false][draw(3)] ?? null;
    case 1:
      return draw(2 ** 31) - 2 ** 30;
    case 2:
      return BigInt(2 ** 53) * BigInt(draw(1000) + 2) + 1n;
    case 3:
      return draw(1000) + 0.25;
    case 4:
      return Array.from({ length: draw(6) }, letter).join("");
    case 5:
      return { kind: "name", text: `:${name()}` };
    case 6:
      return { kind: "name", text: name() };
    case 7:
      return { kind: "set", items: distinct(items(), dataText) };
    case 8:
      return { kind: "tagged", tag: "a.b/c", value: drawn(draw, depth - 1) };
    case 9:
    case 10: {
      const entries = items().map((key) => [key, drawn(draw, depth - 1)] as const);
      return { kind: "map", entries: distinct(entries, ([key]) => dataText(key)) };
    }
    default:
      return { kind: "list", items: items() };
  }
}

/** Writes a value in one of the many forms that EDN allows. */
function written(data: Data, draw: Draw): string {
  const gap = (): string => [" ", ", ", "\n", "\t,", " ; ]}\n", " #_{:a [1]} ", " #_#_ 1 2 "][draw(7)] ?? " ";
  const joined = (items: readonly Data[]): string =>
    items.map((item) => written(item, draw) + gap()).join(draw(2) === 0 ? "" : ",");
  if (typeof data !== "object" || data === null) {
    if (typeof data === "string" && draw(2) === 0)
      return `"${data.replaceAll(/[\\"]/g, "\\$&").replaceAll("\r", "\\r")}"`;
    return dataText(data) + (typeof data === "bigint" && draw(2) === 0 ? "N" : "");
  }
  switch (data.kind) {
    case "name":
      return data.text;
    case "list":
      return draw(2) === 0 ? `[${gap()}${joined(data.items)}]` : `(${joined(data.items)})`;
    case "set":
      return `#{${joined([...data.items].reverse())}}`;
    case "map":
      return `{${joined(data.entries.flat())}}`;
    case "tagged":
      return `#${data.tag}${gap()}${written(data.value, draw)}`;
  }
}

test("what is written in any form is read", () => {
  const random = seededRandom(seed);
  const draw: Draw = (below) => Math.floor(random.next() * below);
  for (let round = 0; round < 2_000; round++) {
    const values = Array.from({ length: draw(4) }, () => drawn(draw, 4));
    const text = values.map((value) => written(value, draw)).join("\n");
    expect(textsIn(text), `seed ${seed}, round ${round}: ${text}`).toEqual(values.map(dataText));
  }
});

test("no damage of a text leads to any other error than a SyntaxFault with its line", () => {
  const random = seededRandom(seed);
  const draw: Draw = (below) => Math.floor(random.next() * below);
  let refused = 0;
  for (let round = 0; round < 2_000; round++) {
    const text = written(drawn(draw, 4), draw);
    const at = draw(text.length);
    const damaged =
      text.slice(0, at) + (['"', "\\", "#", "]", "{", "^", "9a"][draw(8)] ?? "") + text.slice(at + draw(3));
    try {
      textsIn(damaged);
    } catch (error) {
      refused++;
      expect(error, `seed ${seed}, round ${round}: ${damaged}`).toBeInstanceOf(SyntaxFault);
      const { line } = error as SyntaxFault;
      expect(line, `seed ${seed}, round ${round}: ${damaged}`).toBeGreaterThan(0);
      expect(line).toBeLessThanOrEqual(damaged.split("\n").length);
    }
  }
  expect(refused).toBeGreaterThan(100);
});
