#!/usr/bin/env node
// Installs missing packages and builds outdated files. A second run does nothing. It needs only Node and npm.
import { BuildError, build, failBuild } from "./build/build.js";
import { ensurePackages } from "./build/npm.js";
import { ensureSqlite } from "./build/sqlite.js";

function checkNode() {
  if (Number.parseInt(process.versions.node, 10) >= 26) return;
  throw new BuildError(`Node ${process.versions.node} is too old: blixard needs 26 or newer.`);
}

async function setup() {
  checkNode();
  // Only sqlite3 needs its install script. The next step does that work, and says what takes so long.
  await ensurePackages("--ignore-scripts");
  await ensureSqlite();
  await build();
}

await setup().catch(failBuild);
