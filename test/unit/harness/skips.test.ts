/** A test that did not run says so, and `.ci/run` accepts only the skips that have a reason. */

import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { allowedSkips } from "../../skips/allowed-skips.ts";
import { hiddenSkips } from "../../skips/hidden-skips.ts";
import { readSkips, type Skip } from "../../skips/skip-log.ts";

const root = join(import.meta.dirname, "../../..");

function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "blixard-skips-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

describe("hidden skips", () => {
  test("no test runs less on a machine that lacks something, unless it reports a skip", () => {
    const files = readdirSync(join(root, "test"), { recursive: true, encoding: "utf8" })
      .filter((path) => path.endsWith(".ts"))
      .map((path) => ({ path, text: readFileSync(join(root, "test", path), "utf8") }))
      .filter(({ text }) => /from "(?:vitest|[^"]*\/story\.ts)"/.test(text));
    expect(files.length).toBeGreaterThan(500);
    expect(files.flatMap(({ path, text }) => hiddenSkips(text).map((found) => `test/${path}:${found}`))).toEqual([]);
  });

  test.each([
    'step("a", () => { one(); if (!hasBrowser) return; two(); });',
    'const isRoot = process.getuid?.() === 0; test("a", () => { if (isRoot) expect(1).toBe(1); });',
    'test("a", () => { for (const one of all) { if (missingProgram("openssl") !== null) continue; } });',
    'test("a", () => { const { uid } = userInfo(); if (uid !== 0) return; });',
    'const { missing } = await formerBuild(); describe("a", () => { it("b", () => { if (missing) return; }); });',
    'const hasPerl = spawnSync("perl").status === 0; test("a", () => { hasPerl && expect(1).toBe(1); });',
    'const reason = missingForQemu(); const drivers = reason === null ? ["process", "qemu"] : ["process"];',
    'const driver = missingForQemu() === null ? "qemu" : "process";',
    'const shells = ["zsh", "fish"].filter((shell) => missingProgram(shell) === null);',
    'if (hasQemu) test("a", () => {});',
  ])("one is found in %s", (text) => {
    expect(hiddenSkips(text)).toHaveLength(1);
  });

  test.each([
    'beforeAll(() => { if (!hasQemu) return; }); test.skipIf(!hasQemu)("a", () => {});',
    'test("a", ({ skip }) => { const missing = missingForQemu(); if (missing !== null) skip(missing); });',
    'const reason = missingForQemu(); test.skipIf(reason)(`a${reason === null ? "" : reason}`, () => {});',
    'const withQemu = optionalPart("a", missingForQemu()); const driver = withQemu ? "qemu" : "process";',
    'const reason = missingForQemu(); test("a", () => { if (event.reason) return; if (existsSync(file)) return; });',
    '// Not a skip: both do the same.\nconst prefix = process.getuid?.() === 0 ? ["setpriv"] : ["unshare"];',
  ])("none is found in %s", (text) => {
    expect(hiddenSkips(text)).toEqual([]);
  });
});

describe("the log of skips", () => {
  function check(log: string) {
    const program = ["test/skips/skip-log.ts", log];
    return spawnSync(process.execPath, program, { cwd: root, encoding: "utf8" });
  }

  function logOf(...skips: readonly Skip[]): string {
    const path = join(newDirectory(), "skips");
    writeFileSync(path, skips.map((skip) => `${JSON.stringify(skip)}\n`).join(""));
    return path;
  }

  test("has every kind of skip of a real run, also a step of a story and an optional part", () => {
    const directory = newDirectory();
    const log = join(directory, "skips");
    const moduleOf = (path: string): string => JSON.stringify(join(root, "test", path));
    symlinkSync(join(root, "node_modules"), join(directory, "node_modules"));
    writeFileSync(
      join(directory, "vitest.config.mjs"),
      `import { SkipLog } from ${moduleOf("skips/skip-log.ts")};
      export default { cacheDir: "cache", test: { reporters: [new SkipLog(${JSON.stringify(log)})] } };`,
    );
    writeFileSync(
      join(directory, "sample.test.js"),
      `import { describe, test } from "vitest";
      import { skipWithout } from ${moduleOf("optional-programs.ts")};
      import { optionalPart } from ${moduleOf("skips/optional-part.ts")};
      import { story } from ${moduleOf("system/support/story.ts")};
      test("runs", () => {});
      test.skipIf(true)("condition", () => {});
      describe.skipIf(true)("suite", () => test("inner", () => {}));
      test("program", (context) => skipWithout(context, "no-such-program"));
      const step = story("story");
      step.skipIf(false)("first", () => {});
      step.skipIf(true)("second", () => { throw new Error("it ran"); });
      if (!optionalPart("present", null) || optionalPart("absent", "it is missing")) throw new Error("wrong answer");`,
    );
    const vitest = [join(root, "node_modules/vitest/vitest.mjs"), "run", "--configLoader=runner"];
    expect(spawnSync(process.execPath, vitest, { cwd: directory, encoding: "utf8" })).toMatchObject({ status: 0 });
    const file = "sample.test.js";
    expect(readSkips(log)).toEqual([
      { file, title: "condition" },
      { file, title: "suite > inner" },
      { file, title: "program", note: "no-such-program is not installed" },
      { file, title: "story: second" },
      { file, title: "absent", note: "it is missing" },
    ]);
  });

  test("passes if the list has a reason for each skip, and prints the reasons", () => {
    const { status, stdout } = check(
      logOf(...allowedSkips.map(({ file, title }) => ({ file, title: `a > ${title}` }))),
    );
    expect(status).toBe(0);
    for (const { reason } of allowedSkips) expect(stdout).toContain(reason);
  });

  test("fails for another test of a listed file, and for a listed title in another file", () => {
    const { file, title } = allowedSkips[0]!;
    const { status, stdout } = check(logOf({ file, title }, { file, title: "other" }, { file: "other", title }));
    expect(status).toBe(1);
    expect(stdout.match(/(?<=^ FAIL .*reason: ).*/gm)).toEqual([`${file} > other`, `other > ${title}`]);
  });

  test("fails if no run has written it", () => {
    const stdout = expect.stringContaining("does not exist");
    expect(check(join(newDirectory(), "none"))).toMatchObject({ status: 1, stdout });
  });

  test.each(allowedSkips)("$file has the listed test", ({ file, title }) => {
    expect(readFileSync(join(root, file), "utf8")).toContain(title);
  });
});
