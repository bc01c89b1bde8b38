#!/usr/bin/env node
// Makes sure that the native part of sqlite3 can be loaded. npm exits with 0 although it skipped the install script
// (npm 12), failed to compile it, or downloaded a binary that needs a newer C library than this machine has.
//
// npm runs this file after each installation, to replace such a binary.
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { BuildError, report, sqliteLoads, step } from "./build.js";
import { installPackages, isCheckout, npm } from "./npm.js";

/** The directory of sqlite3, or undefined: npm silently removes an optional package whose installation failed. */
function findSqlite() {
  const directories = createRequire(import.meta.url).resolve.paths("sqlite3");
  return directories.map((directory) => join(directory, "sqlite3")).find(existsSync);
}

function hasBinary() {
  const directory = findSqlite();
  return directory !== undefined && existsSync(join(directory, "build/Release/node_sqlite3.node"));
}

/** Runs the first half of the install script of sqlite3. It fails without access to the binaries of its makers. */
async function downloadSqlite() {
  await npm(findSqlite(), ["exec", "--no", "--call", "prebuild-install -r napi"]).catch((error) => {
    if (!(error instanceof BuildError)) throw error;
  });
}

/** The lowest level at which `npm run bench -- large` is as fast as at the default, -O3. The user's flags win. */
const optimisation = "-O1";

function compileSqlite() {
  report(
    "Daemons keep their data in SQLite. No binary of the package sqlite3 that works on this machine could be\n" +
      "downloaded, so its C and C++ sources are compiled, once. On a slow machine, this takes two minutes.\n",
  );
  const { CFLAGS = "", CXXFLAGS = "", JOBS = "max" } = process.env;
  const variables = { CFLAGS: `${optimisation} ${CFLAGS}`, CXXFLAGS: `${optimisation} ${CXXFLAGS}`, JOBS };
  return step("compile sqlite3", () =>
    npm(findSqlite(), ["run", "install"], { ...variables, npm_config_build_from_source: "true" }),
  );
}

/** Throws a `BuildError` if sqlite3 cannot be made to load. */
export async function ensureSqlite() {
  if (sqliteLoads()) return;
  let reason = "";
  try {
    if (findSqlite() === undefined) reason = await step("install sqlite3", () => installPackages("--ignore-scripts"));
    if (findSqlite() !== undefined && !hasBinary()) await step("look for a binary of sqlite3", downloadSqlite);
    if (findSqlite() !== undefined && !sqliteLoads()) reason = await compileSqlite();
  } catch (error) {
    reason = error.message;
  }
  if (sqliteLoads()) return;
  throw new BuildError(`${reason}\nsqlite3, which daemons keep their data in, has no binary for this machine: none that works could be downloaded, and compiling it failed.
  next   Install a C++ compiler, make and Python 3 (Debian: apt install build-essential python3), then run this again.`);
}

/**
 * A checkout denies the script of sqlite3, and compiles it here. The clone from which npm installs a Git URL needs no
 * sqlite3. Elsewhere, a missing binary means that the user has left out sqlite3 or its script.
 */
function isWanted() {
  if (process.env.BLIXARD_SETUP || findSqlite() === undefined) return false;
  return isCheckout ? process.env["_PACOTE_NO_PREPARE_"] === undefined : hasBinary();
}

// The installation does not fail, because only daemons need sqlite3. bin/setup.js checks it itself.
if (import.meta.url === pathToFileURL(process.argv[1] ?? "").href && isWanted())
  await ensureSqlite().catch((error) => process.stderr.write(`warning: ${error.message}\n`));
