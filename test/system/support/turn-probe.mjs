/**
 * Loaded into a daemon before its program (`node --import`). It measures the processor time that the thread of the event
 * loop spends between two runs of a timer, so other threads and other processes do not count. A connection to the
 * socket DATA_DIR.turns gets the longest such time since the last connection, in milliseconds.
 */

import { openSync, readSync } from "node:fs";
import { createServer } from "node:net";
import { isMainThread } from "node:worker_threads";

const at = process.argv.indexOf("--data-dir");

if (isMainThread && at > 0) {
  delete process.env.NODE_OPTIONS;
  const file = openSync("/proc/thread-self/schedstat", "r");
  const bytes = Buffer.alloc(64);
  const usedMs = () => Number.parseInt(bytes.toString("latin1", 0, readSync(file, bytes, 0, bytes.length, 0))) / 1e6;
  let lastMs = usedMs();
  let longestMs = 0;
  const endTurn = () => {
    const nowMs = usedMs();
    longestMs = Math.max(longestMs, nowMs - lastMs);
    lastMs = nowMs;
  };
  setInterval(endTurn, 1).unref();
  createServer((socket) => {
    endTurn();
    socket.on("error", () => {}).end(String(longestMs));
    longestMs = 0;
  })
    .listen(`${process.argv[at + 1]}.turns`)
    .unref();
}
