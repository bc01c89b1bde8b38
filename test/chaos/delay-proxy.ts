/**
 * Forwards connections between hosts with a delay, because the kernel may lack `tc netem`. There is one port for each
 * ordered pair of hosts. The argument is the number of hosts. The process prints a line when it listens, and ends when
 * its standard input is closed.
 */

import { once } from "node:events";
import { type Socket, connect, createServer } from "node:net";

import { daemonPort, proxyListen, proxyPort, proxyTarget } from "./hosts.ts";

const hosts = Number(process.argv[2]);
const delayMs = 60;
const jitterMs = 60;

/** Forwards data with a delay, in order. */
function carry(from: Socket, to: Socket): void {
  let freeAt = 0;
  from.on("data", (bytes) => {
    // The delay is random without a seed, because the timing of real processes cannot be repeated anyway.
    freeAt = Math.max(freeAt, performance.now() + delayMs + Math.random() * jitterMs);
    setTimeout(() => to.writable && to.write(bytes), freeAt - performance.now());
  });
  from.on("close", () => setTimeout(() => to.destroy(), delayMs + jitterMs));
  from.on("error", () => from.destroy());
}

for (let from = 0; from < hosts; from += 1) {
  for (let to = 0; to < hosts; to += 1) {
    if (from === to) continue;
    const server = createServer((near) => {
      const far = connect(daemonPort, proxyTarget(to));
      carry(near, far);
      carry(far, near);
    });
    await once(server.listen(proxyPort(from, to), proxyListen), "listening");
  }
}
process.stdout.write("listening\n");
process.stdin.resume().on("end", () => process.exit(0));
