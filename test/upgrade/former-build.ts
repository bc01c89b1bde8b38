/**
 * Builds a released version from the history of this repository, once per machine: `git archive`, a link to the present
 * `node_modules`, and the version's own build script. No packages are downloaded.
 *
 * Each process builds in its own directory and renames it when the build is complete. An interrupted build is therefore
 * never used, and parallel builds do not disturb each other. A process that finds another one building waits for it.
 *
 * A fresh clone takes the build from an archive in the user's cache. The archive lacks the link to `node_modules`, so
 * no checkout depends on another.
 */

import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, readdirSync, renameSync, rmSync, statSync, symlinkSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { cacheDirectory } from "../cache-directory.ts";

/** The first release. */
export const level1Commit = "dafe35a";

/** The last program of level 5. */
export const level5Commit = "5e49073e";

/** The last program of level 6. */
export const level6Commit = "7f81afda";

/** The last program of level 7. */
export const level7Commit = "8652f09e";

/** The last program of level 8. */
export const level8Commit = "31489f4a";

/** The last program of level 9. */
export const level9Commit = "7072aec3";

/** Release 0.7.0, the first of level 10. */
export const level10Commit = "3fc88752";

/** Whether this is the directory of a build whose daemon present commands do not change. */
export function isOlderThanPromised(directory = ""): boolean {
  return directory.includes("/blixard-former/") && ![level9Commit, level10Commit].includes(basename(directory));
}

/** `missing` is the reason why there is no build. Tests show it when they are skipped. */
export type FormerBuild =
  | { readonly directory: string; readonly missing?: undefined }
  | { readonly directory?: undefined; readonly missing: string };

const ownRoot = resolve(dirname(fileURLToPath(import.meta.url)), "../..");
/** Maximum duration of a build. After this time, the process id may belong to another process. */
const longestBuildMs = 15 * 60_000;
/** Processes that a killed build has started may still write to the directory for a moment. */
const removal = { recursive: true, force: true, maxRetries: 20, retryDelay: 100 } as const;

/** Returns the directory with the build of `commit` from the repository at `root`. Throws if the build fails. */
export async function formerBuild(
  commit: string = level9Commit,
  root: string = ownRoot,
  archives: string = cacheDirectory("former"),
): Promise<FormerBuild> {
  const target = join(root, "node_modules/.cache/blixard-former", commit);
  while (!existsSync(target)) {
    const missing = whyMissing(commit, root);
    if (missing !== null) return { missing };
    if (othersBuilding(target).length > 0) await sleep(100);
    else build(commit, root, target, archives);
  }
  return { directory: target };
}

function whyMissing(commit: string, root: string): string | null {
  const { status, error, stderr } = spawnSync("git", ["cat-file", "-e", `${commit}^{commit}`], {
    cwd: root,
    encoding: "utf8",
  });
  if (status === 0) return null;
  const why = error?.message ?? stderr.trim().split("\n")[0];
  return `this clone has no commit ${commit}; fetch the whole history with \`git fetch --unshallow\` (${why})`;
}

/** Returns the ids of other processes that are building `target`. Removes the remains of interrupted builds. */
function othersBuilding(target: string): readonly number[] {
  const directory = dirname(target);
  if (!existsSync(directory)) return [];
  const others: number[] = [];
  for (const name of readdirSync(directory).filter((name) => name.startsWith(`${basename(target)}.`))) {
    const pid = Number(name.slice(name.lastIndexOf(".") + 1));
    if (pid === process.pid) continue;
    if (isAlive(pid) && isRecent(join(directory, name))) others.push(pid);
    else rmSync(join(directory, name), removal);
  }
  return others;
}

function isRecent(path: string): boolean {
  const stat = statSync(path, { throwIfNoEntry: false });
  return stat !== undefined && Date.now() - stat.mtimeMs < longestBuildMs;
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}

function build(commit: string, root: string, target: string, archives: string): void {
  const own = `${target}.${process.pid}`;
  rmSync(own, removal);
  mkdirSync(own, { recursive: true });
  try {
    // If two processes begin at the same time, the one with the lower id continues.
    if (othersBuilding(target).some((pid) => pid < process.pid)) return;
    const archive = join(archives, archiveName(commit, root));
    const isBuilt = spawnSync("tar", ["-xzf", archive], { cwd: own }).status === 0;
    if (!isBuilt) unpackSources(commit, root, own);
    symlinkSync(relative(own, join(root, "node_modules")), join(own, "node_modules"));
    if (!isBuilt) {
      run(process.execPath, [existsSync(join(own, "bin/build.js")) ? "bin/build.js" : "bin/build/build.js"], own);
      saveArchive(own, archive);
    }
    moveInto(target, own);
  } finally {
    rmSync(own, removal);
  }
}

function unpackSources(commit: string, root: string, directory: string): void {
  // A damaged archive may have left files.
  for (const name of readdirSync(directory)) rmSync(join(directory, name), removal);
  run("git", ["archive", "--format=tar", `--output=${join(directory, "archive.tar")}`, commit], root);
  run("tar", ["-xf", "archive.tar"], directory);
  rmSync(join(directory, "archive.tar"));
}

/** A build contains code of the present packages, and code caches for this version of Node.js. */
function archiveName(commit: string, root: string): string {
  const id = run("git", ["rev-parse", `${commit}^{commit}`], root).trim();
  const hash = createHash("sha256").update(`${process.version} ${process.arch}\n`);
  hash.update(readFileSync(join(root, "package-lock.json")));
  return `${id}-${hash.digest("hex").slice(0, 16)}.tar.gz`;
}

/** Replaces the other archives of the same commit. */
function saveArchive(directory: string, archive: string): void {
  const archives = dirname(archive);
  const [id = ""] = basename(archive).split("-");
  const unfinished = `${archive}.${process.pid}`;
  try {
    mkdirSync(archives, { recursive: true });
    for (const name of readdirSync(archives)) if (name.startsWith(id)) rmSync(join(archives, name), { force: true });
    run("tar", ["--exclude=./node_modules", "-czf", unfinished, "."], directory);
    renameSync(unfinished, archive);
  } catch {
    // Without a writable cache, the next clone builds again.
  }
}

function moveInto(target: string, own: string): void {
  try {
    renameSync(own, target);
  } catch (error) {
    // Another process was faster. Its build is equivalent.
    if (!existsSync(target)) throw error;
  }
}

function run(program: string, args: readonly string[], cwd: string): string {
  const { status, error, stdout, stderr } = spawnSync(program, args, { cwd, encoding: "utf8" });
  if (status !== 0)
    throw new Error(`${program} ${args.join(" ")} failed in ${cwd}: ${error?.message ?? `${stdout}${stderr}`}`);
  return stdout;
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? "").href) {
  const commits = [level1Commit, level5Commit, level6Commit, level7Commit, level8Commit, level9Commit, level10Commit];
  for (const commit of commits) {
    const { missing } = await formerBuild(commit);
    if (missing === undefined) continue;
    console.error(missing);
    process.exitCode = 1;
  }
}
