/** Each kind of file that people write is refused beyond its depth or its count, and read up to there. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { type Document, parseDocument } from "yaml";
import { readItems } from "../../../../src/cli/commands/apply.ts";
import { cloudInitOf } from "../../../../src/client/settings/cloud-init-flags.ts";
import { parseYaml } from "../../../../src/client/settings/yaml-document.ts";
import { readForeignVm } from "../../../../src/client/importers/foreign-description.ts";
import { readCatalogue } from "../../../../src/client/importers/image-catalogue.ts";
import { readXml } from "../../../../src/client/importers/xml-file.ts";
import { parseScenario } from "../../../../src/sim/scenario.ts";
import { parseConfiguration } from "../../../../src/checker/tla/parse/configuration.ts";
import { objectHistory } from "../../../../src/checker/verify/objects/object-history.ts";
import { valuesOf } from "../../checker/tla/specify.ts";

const directory = mkdtempSync(join(tmpdir(), "blixard-nesting-"));
afterAll(() => rmSync(directory, { recursive: true }));

function file(text: string): string {
  writeFileSync(join(directory, "file"), text);
  return join(directory, "file");
}

const nested = (open: string, inner: string, close: string, depth = 5_000): string =>
  open.repeat(depth) + inner + close.repeat(depth);
const firstBoot = (flag: string) => (text: string) =>
  cloudInitOf({ "ssh-key": [], [flag]: file(`#cloud-config\n${text}`) });
const refusal = (message: RegExp) => ({ name: "UserError", message: expect.stringMatching(message) });

const smallYaml = {
  catalogue: (text: string) => readCatalogue(file(text)),
  "user data": firstBoot("user-data"),
  metadata: firstBoot("meta-data"),
  "network configuration": firstBoot("network-config"),
};

test.for(Object.entries({ ...smallYaml, "file of apply": (text: string) => readItems(file(text)) }))(
  "a %s with deep nesting is refused with its line",
  async ([, read]) => {
    const indented = Array.from({ length: 150 }, (_, depth) => `${" ".repeat(depth + 1)}a:`).join("\n");
    for (const value of [
      nested("- ", "x", ""),
      nested(" [", "", "]"),
      nested(" {a: ", "b", "}"),
      nested("? ", "x", ""),
      indented,
    ])
      await expect(async () => read(`vms:\n${value}\nservices:\n`)).rejects.toMatchObject(
        refusal(/line \d+: values are nested more than 100 times/),
      );
  },
);

test.for(Object.entries(smallYaml))("a %s with too many values is refused", ([, read]) => {
  expect(() => read("a: b\n".repeat(20_000))).toThrow("has more than 50,000 words, signs and line ends");
});

test("100 levels of YAML are read, and metadata that contains itself is refused", () => {
  expect(firstBoot("meta-data")(nested("{a: ", "1", "}", 100))?.metaData).toBe(nested('{"a":', "1", "}", 100));
  expect(() => firstBoot("meta-data")(nested("{a: ", "1", "}", 101))).toThrow("nested more than 100 times");
  expect(() => firstBoot("meta-data")("a: &a [*a]")).toThrow(expect.objectContaining(refusal(/not valid YAML/)));
});

test("long gaps of comments and empty lines change neither the values nor the places", () => {
  let seed = 1;
  const below = (count: number): number => (seed = (seed * 48_271) % 2_147_483_647) % count;
  const fillers = ["", "", "  ", "# c", "  # c", "      #"];
  const gap = (): string => Array.from({ length: below(3) * below(30) }, () => `${fillers[below(6)]}\n`).join("");
  const lines = [
    "a:",
    "  b: 1",
    "  c:",
    "    - x",
    "    -",
    "      y",
    "  d: [1,",
    "    2]",
    "e:",
    "f: |",
    "       t",
    "g: '#'",
  ];
  const facts = (document: Document.Parsed) => ({
    value: document.errors.length === 0 && document.toJS(),
    last: (document.get("g", true) as { range: number[] } | undefined)?.range[0],
  });
  for (let round = 0; round < 200; round++) {
    const text = gap() + lines.map((line) => `${line}\n${line === "f: |" ? "" : gap()}`).join("");
    expect(facts(parseYaml(text, { name: "a" }).document), text).toEqual(facts(parseDocument(text)));
  }
});

test("descriptions of VMs", async () => {
  expect(readXml(nested("<a>", "<b/><!-- <c><c> --><![CDATA[<c>]]>", "</a>", 100), "a.xml").name).toBe("a");
  expect(() => readXml(nested("<a>", "", "</a>", 101), "a.xml")).toThrow("a.xml, line 1: elements are nested more");
  expect(() => readXml(`<a>${"<b/>".repeat(50_000)}</a>`, "a.xml")).toThrow("a.xml has more than 50,000 tags");
  await expect(readForeignVm(file("cores: 1\n".repeat(500_000)))).rejects.toMatchObject(refusal(/more than 4 MiB/));
});

test("scenarios, histories and models", () => {
  const lists = nested("[", "", "]", 20_000);
  const scenario = `{"name":"a","seed":1,"nodes":1,"seconds":1,"steps":${lists}}`;
  expect(() => parseScenario(scenario, "a.json")).toThrow("a.json is nested more than 100 times in line 1");
  expect(() => objectHistory(`{"process":0,"type":"ok","f":"read","value":${lists}}`)).toThrow("nested more than 500");
  expect(() => parseConfiguration(`CONSTANT A = ${nested("{", "", "}")}`)).toThrow("line 1: values are nested more");
  expect(valuesOf([nested("(", "1", ")", 490), `1${" + 1".repeat(490)}`])).toEqual(["1", "491"]);
  for (const deep of [nested("(", "1", ")"), nested("{", "1", "}"), `1${" + 1".repeat(5_000)}`])
    expect(() => valuesOf([deep])).toThrow("expressions are nested more than 500 times");
});
