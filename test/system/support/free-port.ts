/**
 * Ports for daemons. A restarted daemon needs the same port again, so they are below the range from which the kernel
 * assigns ports. Each process reserves blocks of them: a port also seems free while its daemon starts or is stopped.
 */

import { createServer, type ListenOptions, type Server } from "node:net";
import { SerialQueue } from "../../../src/base/serial-queue.ts";
import { eventually } from "./eventually.ts";

const first = 20_000;
const blockPorts = 50;
const blocks = 240;
const reserved: number[] = [];
const callers = new SerialQueue();

/** Returns a free address on loopback, which no other test gets while this process lives. */
export function freeAddress(): Promise<string> {
  return callers.run(nextAddress);
}

async function nextAddress(): Promise<string> {
  for (;;) {
    const port = reserved.shift();
    if (port === undefined) reserved.push(...(await reserveBlock(process.pid)));
    else if (await isFree(port)) return `127.0.0.1:${port}`;
  }
}

/**
 * Returns the ports of the first block from `wanted` on that is not reserved. The reservation is an abstract socket,
 * which belongs to the network namespace as the ports do, and ends with its process.
 */
export async function reserveBlock(wanted: number): Promise<readonly number[]> {
  for (let tried = 0; tried < blocks; tried++) {
    const lowest = first + ((wanted + tried) % blocks) * blockPorts;
    const reservation = await listen({ path: `\0blixard-test-ports-${lowest}` });
    if (reservation === null) continue;
    reservation.unref();
    return Array.from({ length: blockPorts }, (_, at) => lowest + at);
  }
  throw new Error(`tests have reserved all ${blocks * blockPorts} ports from ${first} on`);
}

/** The addresses of the nodes in stored data, which cannot take free ones. They lie below all blocks. */
export const fixedAddresses = [1, 2, 3, 4].map((at) => `127.0.0.1:${first - blockPorts + at}`);

/** Waits until no other process uses `fixedAddresses`. Returns the function that releases them. */
export async function reserveFixedAddresses(): Promise<() => void> {
  const reserve = (): Promise<Server | null> => listen({ path: "\0blixard-test-ports-fixed" });
  const reservation = await eventually(reserve, 600_000, "another test releases the fixed addresses");
  reservation.unref();
  return () => void reservation.close();
}

async function isFree(port: number): Promise<boolean> {
  const server = await listen({ port, host: "127.0.0.1" });
  return server !== null && new Promise((resolve) => server.close(() => resolve(true)));
}

function listen(endpoint: ListenOptions): Promise<Server | null> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(null));
    server.listen(endpoint, () => resolve(server));
  });
}
