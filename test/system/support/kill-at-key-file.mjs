/**
 * Loaded into a daemon before its program (`node --import`). When the daemon replaces the key file that DATA_DIR.kill-at names, it is killed, as by
 * kill -9: `before seal.key` before the new file is in place, `after seal.key` right after that.
 */

import { existsSync, readFileSync, rmSync } from "node:fs";
import promises from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { basename } from "node:path";

const at = process.argv.indexOf("--data-dir");
const order = `${process.argv[at + 1]}.kill-at`;
const rename = promises.rename;

function dieAt(step) {
  if (!existsSync(order) || readFileSync(order, "utf8") !== step) return;
  rmSync(order);
  process.kill(process.pid, "SIGKILL");
}

if (at > 0) {
  promises.rename = async (from, to) => {
    dieAt(`before ${basename(String(to))}`);
    await rename(from, to);
    dieAt(`after ${basename(String(to))}`);
  };
  syncBuiltinESMExports();
}
