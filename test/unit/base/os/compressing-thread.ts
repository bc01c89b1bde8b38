/** A thread that uses zlib without end. It writes "(" before each call and ")" after it. */

import { writeSync } from "node:fs";
import { parentPort } from "node:worker_threads";
import { gzipSync } from "node:zlib";
import { uninterrupted } from "../../../../src/base/os/start-thread.ts";

parentPort?.postMessage("started", []);
for (;;) {
  uninterrupted(() => {
    writeSync(1, "(");
    for (let call = 0; call < 200; call++) gzipSync("");
    writeSync(1, ")");
  });
}
