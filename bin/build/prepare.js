#!/usr/bin/env node
// Builds the program when npm prepares the package: for `npm pack`, after `npm install` in a checkout, and in the clone
// that npm makes to install blixard from a Git repository.
import { build, failBuild } from "./build.js";
import { ensurePackages, hasBuildTools, isCheckout } from "./npm.js";

const { npm_command: command, npm_config_global: global, BLIXARD_SETUP: setup } = process.env;

async function prepare() {
  // `npm pack` and `npm install -g .` install nothing in the checkout, and would succeed without a program.
  if (["pack", "publish"].includes(command) || global === "true") await ensurePackages();
  if (hasBuildTools()) await build();
  else process.stderr.write("blixard is not built: the development packages are not installed.\n");
}

// An unpacked package is built already. bin/setup.js starts the build itself, after it has checked sqlite3.
if (isCheckout && setup === undefined) await prepare().catch(failBuild);
