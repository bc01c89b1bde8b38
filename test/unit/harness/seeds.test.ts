/** No verdict of `npm test` depends on luck: tests draw only from the seed of `test/seeds.ts`. */

import { execFileSync } from "node:child_process";
import { globSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { chooseSeed, restartSamples, sampleBytes, seed } from "../../seeds.ts";

const root = join(import.meta.dirname, "../../..");

test("the seed is fixed, unless BLIXARD_SEED names one or asks for a new one", () => {
  expect(["", "0", "17"].map(chooseSeed)).toEqual([chooseSeed(undefined), 0, 17]);
  expect(chooseSeed("new")).toSatisfy(Number.isInteger);
  for (const wrong of ["yes", "-1", "1.5"]) expect(() => chooseSeed(wrong)).toThrow(`BLIXARD_SEED is "${wrong}"`);
});

test("a property without a seed of its own gets that of the run", async () => {
  await expect(fc.assert(fc.property(fc.nat(), () => false))).rejects.toThrow(`seed: ${seed},`);
});

test("each property is awaited, or its test could not fail", () => {
  const lost = globSync("test/**/*.ts", { cwd: root }).filter((path) =>
    /^\s*(void )?fc\.assert\(/m.test(readFileSync(join(root, path), "utf8")),
  );
  expect(lost).toEqual([]);
});

function bytesInNewProcess(given: number): string {
  const program = `const { restartSamples, sampleBytes } = await import("./test/seeds.ts");
    restartSamples("a test");
    process.stdout.write(sampleBytes(16).toString("hex"));`;
  const env = { ...process.env, BLIXARD_SEED: String(given) };
  const args = ["--input-type=module", "--eval", program];
  return execFileSync(process.execPath, args, { cwd: root, env, encoding: "utf8" });
}

test("sample bytes differ from call to call, and the seed repeats them", () => {
  restartSamples("a test");
  const first = sampleBytes(16).toString("hex");
  expect(sampleBytes(16).toString("hex")).not.toBe(first);
  expect(bytesInNewProcess(seed)).toBe(first);
  expect(bytesInNewProcess(seed + 1)).not.toBe(first);
});

test("the tests of `npm test` draw no numbers or bytes without the seed", () => {
  // UUIDs and private keys may be new: they have to be unique or secret, and no test looks at their digits.
  const unseeded = /\b(?:Math\.random|randomBytes|randomInt|randomFill\w*|getRandomValues)\(|\bseed\b.*Date\.now/;
  const files = ["unit", "conformance", "clusters"].flatMap((folder) =>
    readdirSync(join(root, "test", folder), { recursive: true, encoding: "utf8" })
      .filter((path) => /\.[jt]sx?$/.test(path))
      .map((path) => `test/${folder}/${path}`),
  );
  expect(files).toContain("test/unit/harness/seeds.test.ts");
  expect(files.filter((file) => unseeded.test(readFileSync(join(root, file), "utf8")))).toEqual([]);
});
