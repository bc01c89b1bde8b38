/** Tests with a small repository whose build takes half a second. */

import { spawn, spawnSync, type ChildProcess } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  realpathSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeEach, expect, test } from "vitest";
import { skipWithout } from "../../optional-programs.ts";
import { formerBuild, type FormerBuild } from "../../upgrade/former-build.ts";

const base = mkdtempSync(join(tmpdir(), "blixard-former-build-"));
afterAll(() => rmSync(base, { recursive: true, force: true }));
beforeEach((context) => skipWithout(context, "git"));

const buildScript = `
import { appendFileSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
appendFileSync("node_modules/builds", readdirSync("node_modules").includes("a-package") ? "with packages\\n" : "without packages\\n");
mkdirSync("dist");
await new Promise((done) => setTimeout(done, 500));
writeFileSync("dist/program", "built");
`;

function git(directory: string, ...args: readonly string[]): string {
  const identity = ["-c", "user.name=test", "-c", "user.email=test@example.org"];
  const { status, stdout, stderr } = spawnSync("git", [...identity, ...args], { cwd: directory, encoding: "utf8" });
  if (status !== 0) throw new Error(stderr);
  return stdout.trim();
}

/** Makes a repository with a release and a later commit that cannot be built. */
function repository(name: string): { readonly root: string; readonly release: string; readonly kept: string } {
  const root = join(base, name);
  mkdirSync(join(root, "bin"), { recursive: true });
  mkdirSync(join(root, "node_modules/a-package"), { recursive: true });
  writeFileSync(join(root, "package.json"), '{ "type": "module" }');
  writeFileSync(join(root, "bin/build.js"), buildScript);
  writeFileSync(join(root, "package-lock.json"), "{}");
  git(root, "init", "--quiet");
  git(root, "add", "bin", "package.json", "package-lock.json");
  git(root, "commit", "--quiet", "-m", "Release");
  const release = git(root, "rev-parse", "--short", "HEAD");
  writeFileSync(join(root, "bin/build.js"), "process.exit(1)");
  git(root, "commit", "--quiet", "-a", "-m", "Break the build");
  return { root, release, kept: join(root, "node_modules/.cache/blixard-former") };
}

const archivesOf = (root: string): string => `${root}-archives`;

/** Requests the build from a separate process. */
function ask(release: string, root: string): { readonly child: ChildProcess; readonly answer: Promise<FormerBuild> } {
  const module = new URL("../../upgrade/former-build.ts", import.meta.url).href;
  const script = `import { formerBuild } from ${JSON.stringify(module)}; console.log(JSON.stringify(await formerBuild(${JSON.stringify(release)}, ${JSON.stringify(root)}, ${JSON.stringify(archivesOf(root))})));`;
  const child = spawn(process.execPath, ["--input-type=module", "-e", script], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  let text = "";
  child.stdout.on("data", (data) => (text += String(data)));
  return {
    child,
    answer: new Promise((done) =>
      child.on("close", () => done(text === "" ? { missing: "it was killed" } : (JSON.parse(text) as FormerBuild))),
    ),
  };
}

test("simultaneous requests give one build of a release, with the packages of this checkout", async () => {
  const { root, release, kept } = repository("twice");
  const answers = await Promise.all([ask(release, root).answer, ask(release, root).answer]);
  const directory = join(kept, release);
  expect(answers).toEqual([{ directory }, { directory }]);
  expect(readFileSync(join(directory, "dist/program"), "utf8")).toBe("built");
  expect(await formerBuild(release, root, archivesOf(root))).toEqual({ directory });
  expect(readdirSync(kept)).toEqual([release]);
  expect(readFileSync(join(root, "node_modules/builds"), "utf8")).toMatch(/^(with packages\n){1,2}$/);
});

test("an interrupted build is repeated", async () => {
  const { root, release, kept } = repository("interrupted");
  const { child, answer } = ask(release, root);
  while (!existsSync(join(kept, `${release}.${child.pid}`, "dist"))) await sleep(10);
  child.kill("SIGKILL");
  await answer;
  expect(existsSync(join(kept, release))).toBe(false);
  const { directory = "" } = await formerBuild(release, root, archivesOf(root));
  expect(readFileSync(join(directory, "dist/program"), "utf8")).toBe("built");
  expect(readdirSync(kept)).toEqual([release]);
});

test("a fresh clone needs no build, unless its packages differ or the archive is damaged", async () => {
  const { root, release } = repository("first");
  const archives = archivesOf(root);
  await formerBuild(release, root, archives);
  const isBuiltIn = async (name: string, lock = "{}"): Promise<boolean> => {
    const clone = join(base, name);
    git(base, "clone", "--quiet", root, name);
    mkdirSync(join(clone, "node_modules"));
    writeFileSync(join(clone, "package-lock.json"), lock);
    const { directory = "" } = await formerBuild(release, clone, archives);
    expect(readFileSync(join(directory, "dist/program"), "utf8")).toBe("built");
    expect(realpathSync(join(directory, "node_modules"))).toBe(realpathSync(join(clone, "node_modules")));
    return existsSync(join(clone, "node_modules/builds"));
  };
  expect(await isBuiltIn("same")).toBe(false);
  truncateSync(join(archives, readdirSync(archives)[0]!), 100);
  expect(await isBuiltIn("damaged")).toBe(true);
  expect(await isBuiltIn("other-packages", '{ "packages": {} }')).toBe(true);
  expect(readdirSync(archives)).toHaveLength(1);
});

test("a missing commit is reported with advice, and a failed build is an error", async () => {
  const { root, release } = repository("whole");
  git(base, "clone", "--quiet", "--depth", "1", `file://${root}`, "shallow");
  const { missing } = await formerBuild(release, join(base, "shallow"));
  expect(missing).toContain(
    `this clone has no commit ${release}; fetch the whole history with \`git fetch --unshallow\``,
  );
  await expect(formerBuild("HEAD", root, archivesOf(root))).rejects.toThrow("bin/build.js failed");
});
