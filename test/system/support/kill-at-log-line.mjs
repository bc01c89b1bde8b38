/**
 * Loaded into a daemon before its program (`node --import`). When the daemon logs a line that contains the text of the file DATA_DIR.kill-at, it is
 * killed at once, as by kill -9, so that a test can kill it at an exact step.
 */

import { existsSync, readFileSync, rmSync } from "node:fs";

const at = process.argv.indexOf("--data-dir");
const order = `${process.argv[at + 1]}.kill-at`;
const write = process.stderr.write.bind(process.stderr);

if (at > 0) {
  process.stderr.write = (text, ...rest) => {
    const written = write(text, ...rest);
    if (existsSync(order) && String(text).includes(readFileSync(order, "utf8"))) {
      rmSync(order);
      process.kill(process.pid, "SIGKILL");
    }
    return written;
  };
}
