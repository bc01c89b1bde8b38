// Runs npm for the scripts that install and pack the program.
import { createHash } from "node:crypto";
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { runQuietly, step } from "./build.js";

const root = join(import.meta.dirname, "../..");
const lockFile = join(root, "package-lock.json");
const installed = join(root, "node_modules", ".package-lock.json");
const stamp = join(root, "node_modules", ".blixard-lock");

/** An unpacked package has no lock file. */
export const isCheckout = existsSync(lockFile);

/** Runs npm for the package in `directory`. The options undo those of an npm that has started this script. */
export function npm(directory, args, variables = {}) {
  const words = [...args, "--prefix", directory, "--global=false", "--dry-run=false"];
  const options = { cwd: directory, env: { ...process.env, ...ownHeaders(), ...variables, BLIXARD_SETUP: "1" } };
  // Under `npm start`, uses the npm that runs this script, otherwise the one in the path.
  const own = process.env.npm_execpath;
  if (own?.endsWith("npm-cli.js")) return runQuietly(process.execPath, [own, ...words], options);
  return runQuietly(process.platform === "win32" ? "npm.cmd" : "npm", words, options);
}

/**
 * Names the headers that are installed with this Node. Otherwise node-gyp downloads them, and not from the registry.
 */
function ownHeaders() {
  if (process.env.npm_config_nodedir !== undefined) return {};
  const prefix = dirname(dirname(process.execPath));
  const header = join(prefix, "include/node/node_version.h");
  const version = `#define NODE_MAJOR_VERSION ${process.versions.node.split(".")[0]}\n`;
  if (!existsSync(header) || !readFileSync(header, "utf8").includes(version)) return {};
  // A Node with shared libraries, as that of conda-forge, has the headers of libuv one level above its own.
  return { npm_config_nodedir: prefix, CPPFLAGS: `${process.env.CPPFLAGS ?? ""} -I${join(prefix, "include")}` };
}

function lockHash() {
  return createHash("sha256").update(readFileSync(lockFile)).digest("hex");
}

/**
 * Whether the packages of the current lock file are installed. If npm was run by hand, there is no hash, and the age of
 * the files decides.
 */
function isInstalled() {
  if (!existsSync(installed) || !hasBuildTools()) return false;
  if (existsSync(stamp) && readFileSync(stamp, "utf8") === lockHash()) return true;
  return statSync(installed).mtimeMs >= statSync(lockFile).mtimeMs;
}

/** False after `npm install --omit=dev`, too. */
export const hasBuildTools = () => existsSync(join(root, "node_modules/typescript"));

/** Installs the packages of the lock file. Existing packages stay, so that sqlite3 is not compiled again. */
export function installPackages(...options) {
  const how = existsSync(installed) ? ["install", "--no-save"] : ["ci"];
  return npm(root, [...how, "--include=dev", "--include=optional", "--no-audit", "--no-fund", ...options]);
}

/** Installs the packages, unless they are those of the lock file already. `options` go to npm. */
export async function ensurePackages(...options) {
  if (!isInstalled()) await step("install packages", () => installPackages(...options));
  if (existsSync(stamp) && readFileSync(stamp, "utf8") === lockHash()) return;
  // Replaces the file instead of changing it, because copies of `node_modules` may share it by hard links.
  rmSync(stamp, { force: true });
  writeFileSync(stamp, lockHash());
}
