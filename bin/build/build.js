#!/usr/bin/env node
// Builds `dist/` if a source is newer. tsc makes the modules, from which threads and child processes start. The program
// itself becomes several bundles, each with a code cache of V8.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { bundle } from "./bundle.js";
import { bundlePage, bundleReportScripts } from "./bundle-page.js";
import { writeCommit } from "./commit.js";

const root = join(import.meta.dirname, "../..");
const dist = join(root, "dist");
const next = join(root, "dist.next");
const lock = join(root, "node_modules", ".blixard-build");
const grammar = join(root, "node_modules/@tlaplus/tree-sitter-tlaplus/tree-sitter-tlaplus.wasm");
const inputs = [
  "src",
  "spec",
  "bin/blixard.js",
  "bin/build",
  "package.json",
  "tsconfig.json",
  "tsconfig.build.json",
  "tsconfig.client.json",
  "node_modules/.package-lock.json",
];

/** The bundles. Each contains the commands and these modules; `bin/blixard.js` loads one of them. */
const includedModules = {
  // One apply starts the provider four times.
  commands: ["cli/provider/plugin-server.js"],
  verify: ["cli/checks/trace-verification.js"],
  daemon: ["daemon/daemon.js"],
};

const progressEveryMs = 15_000;

/** Prints progress. npm hides the output of the scripts of an installation, so these also write to the terminal. */
export function report(text) {
  process.stderr.write(text);
  if (process.stderr.isTTY || !["prepare", "postinstall"].includes(process.env.npm_lifecycle_event)) return;
  try {
    writeFileSync("/dev/tty", text, { flag: "r+" });
  } catch {
    // There is no terminal.
  }
}

/**
 * Runs one step of the build and prints its name and duration. A long step also prints that it goes on. It uses stderr,
 * because `npm pack` prints the name of its file on stdout.
 */
export async function step(what, work) {
  const start = performance.now();
  const name = `${what.padEnd(42, " ")} `;
  const duration = () => `${((performance.now() - start) / 1000).toFixed(1).padStart(6)} s`;
  report(name);
  const progress = setInterval(() => report(`${duration()} so far\n${name}`), progressEveryMs);
  try {
    const result = await work();
    report(`${duration()}\n`);
    return result;
  } catch (error) {
    report("failed\n");
    throw error;
  } finally {
    clearInterval(progress);
  }
}

/** Runs a program, and returns the end of its output. If it fails, the error contains that. */
export async function runQuietly(program, args, { env = process.env, cwd = root } = {}) {
  const child = spawn(program, args, { cwd, env, stdio: ["ignore", "pipe", "pipe"] });
  const chunks = [];
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => chunks.push(chunk));
  const [status] = await once(child, "close").catch((error) => {
    throw new BuildError(`${program} cannot be run: ${error.message}`);
  });
  const output = Buffer.concat(chunks).toString().trim().split("\n").slice(-60).join("\n");
  if (status !== 0) throw new BuildError(`${[program, ...args].join(" ")} failed:\n${output}`);
  return output;
}

/** An expected error, which is printed without a stack. */
export class BuildError extends Error {}

/** Builds if anything has changed since the last build. If another process is building, this one waits for it. */
export async function build() {
  // The commit id can change without a change of the sources.
  if (isFresh()) return writeCommit(root, dist);
  if (!existsSync(join(root, "node_modules")))
    throw new BuildError("the packages are not installed: run `node bin/setup.js`.");
  await withLock(async () => {
    if (isFresh()) return;
    try {
      await make();
    } finally {
      rmSync(next, { recursive: true, force: true });
    }
  });
}

/** Builds in a separate directory. The old build remains usable until the new one is complete. */
async function make() {
  await step("generate the messages", () =>
    runQuietly(process.execPath, ["--import", "tsx", join(root, "src/transport/generate.ts")]),
  );
  const began = new Date();
  rmSync(next, { recursive: true, force: true });
  // `npm run types` checks the types. An installation need not wait for that.
  const tsc = join(root, "node_modules/typescript/bin/tsc");
  const compile = (project) => runQuietly(process.execPath, [tsc, "-p", project, "--outDir", next, "--noCheck"]);
  await step("compile", () => compile("tsconfig.build.json"));
  await step("write the types of the client", () => compile("tsconfig.client.json"));
  copyAssets(join(root, "src"), next);
  copyFileSync(grammar, join(next, "checker/verify", basename(grammar)));
  copyFileSync(join(dirname(grammar), "LICENSE"), join(next, "checker/verify", "tree-sitter-tlaplus.LICENSE"));
  await step("read the specification", readSpecification);
  await step("bundle the program", () => bundle(root, next, includedModules));
  await step("bundle the web page", () => bundlePage(root, join(next, "web/page")));
  await step("bundle the scripts of the reports", () => bundleReportScripts(root, next));
  await step("warm its code caches", () => warmCaches(next, dist));
  writeCommit(root, next);
  writeFileSync(join(next, ".built"), `${began.toISOString()} ${process.version}\n`);
  rmSync(dist, { recursive: true, force: true });
  renameSync(next, dist);
}

/** Writes the code caches of the bundles in `directory`, which will be used in `location`. */
export async function warmCaches(directory, location) {
  for (const kind of cachedBundles())
    await runQuietly(process.execPath, [join(root, "bin/build/code-cache.js"), kind, root, directory, location]);
}

async function readSpecification() {
  const [{ ownSpecDirectory, readModules }, { keepParsedModules }] = await Promise.all(
    ["load-specification", "parsed-modules"].map(
      (name) => import(pathToFileURL(join(next, "checker/verify", `${name}.js`)).href),
    ),
  );
  await keepParsedModules(readModules(ownSpecDirectory(), "BlixardTrace"));
}

/**
 * Returns the bundles that can run here. The daemon needs the native part of sqlite3, which may be missing if only a
 * package is made.
 */
function cachedBundles() {
  return Object.keys(includedModules).filter((kind) => kind !== "daemon" || sqliteLoads());
}

/** Whether sqlite3 can be loaded. A new process tries it, because this one would cache a failure. */
export function sqliteLoads() {
  return spawnSync(process.execPath, ["-e", 'require("sqlite3")'], { cwd: root, stdio: "ignore" }).status === 0;
}

function isFresh() {
  const stamp = join(dist, ".built");
  if (!existsSync(stamp)) return false;
  const [time = "", version] = readFileSync(stamp, "utf8").trim().split(" ");
  const built = Date.parse(time);
  // A code cache is valid only for the version of Node that made it.
  const isCached = existsSync(join(dist, "daemon.cache")) || !sqliteLoads();
  return isCached && version === process.version && !inputs.some((input) => newerThan(join(root, input), built));
}

function newerThan(path, time) {
  const stat = statSync(path, { throwIfNoEntry: false });
  if (stat === undefined) return false;
  // The time of a directory changes when files are added or removed.
  if (stat.mtimeMs > time) return true;
  return stat.isDirectory() && readdirSync(path).some((name) => newerThan(join(path, name), time));
}

function copyAssets(from, to) {
  cpSync(from, to, {
    recursive: true,
    filter: (path) => statSync(path).isDirectory() || /\.(json|proto|pl|sh|bash|zsh|fish)$/.test(path),
  });
}

async function withLock(work) {
  for (;;) {
    try {
      mkdirSync(lock);
      break;
    } catch (error) {
      if (error.code !== "EEXIST") throw error;
      if (!isAlive(readHolder())) rmSync(lock, { recursive: true, force: true });
      else await new Promise((done) => setTimeout(done, 100));
    }
  }
  try {
    writeFileSync(join(lock, "pid"), String(process.pid));
    await work();
  } finally {
    rmSync(lock, { recursive: true, force: true });
  }
}

/**
 * Returns the id of the process that builds. A process that has just created the lock may not have written its id yet;
 * the lock then counts as held for up to 5 seconds.
 */
function readHolder() {
  try {
    return Number(readFileSync(join(lock, "pid"), "utf8"));
  } catch {
    const stat = statSync(lock, { throwIfNoEntry: false });
    return stat !== undefined && Date.now() - stat.mtimeMs < 5000 ? process.pid : 0;
  }
}

function isAlive(pid) {
  if (!(pid > 0)) return false;
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return error.code === "EPERM";
  }
}

/** Prints the error and exits with status 1. */
export function failBuild(error) {
  process.stderr.write(`error: ${error instanceof BuildError ? error.message : error.stack}\n`);
  process.exit(1);
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? "").href) await build().catch(failBuild);
