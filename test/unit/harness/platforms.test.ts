/** What the manual says about platforms, and about the cost of a replica. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readParts, tablePath } from "../../ci/parts.js";

const root = join(import.meta.dirname, "../../..");
const page = readFileSync(join(root, "docs/how-to/setup.md"), "utf8");
const section = (title: string): string => page.split(`\n## ${title}\n`)[1]?.split("\n## ")[0] ?? "";
const rows = [...section("Platforms").matchAll(/^\| (.+) \| (.+) \| (.+) \|$/gm)]
  .slice(1)
  .map(([, platform = "", status, reason]) => ({ platform, status, reason }));

test("each platform is tested, expected to work or not supported, and has a reason", () => {
  expect([...new Set(rows.map(({ status }) => status))]).toEqual(["tested", "expected to work", "not supported"]);
  expect(rows.find(({ platform }) => /Rocky.*Alma/.test(platform))?.reason).toContain("`quorum`");
});

test("the gate of a release runs on each platform that the manual calls tested", () => {
  const commands = readParts(join(root, tablePath)).flatMap((part) => Object.keys(part.commands));
  const argumentFor = (platform: string) =>
    /backports/.test(platform) ? "--newest" : /^Debian (\d+)/.exec(platform)?.[1];
  const tested = rows.filter(({ status }) => status === "tested");
  expect(commands).toEqual(expect.arrayContaining(tested.map(({ platform }) => `.ci/root ${argumentFor(platform)}`)));
});

test("the manual says how to put the first address of a node on a bond", () => {
  expect(section("The address of a node")).toMatch(/iface bond0[^]*address \d[^]*--listen/);
});

test("the README's cost of a replica is that of the benchmark of overlapping writes", () => {
  const ratioIn = (path: string, row: RegExp) => row.exec(readFileSync(join(root, path), "utf8"))?.[1];
  const measured = ratioIn("docs/reference/performance.md", /^\| 4, on the disk .*× ([\d.]+) \|/m);
  expect(measured).toBeDefined();
  expect(ratioIn("README.md", /^\| time of four small writes .*× ([\d.]+) \|/m)).toBe(measured);
});
