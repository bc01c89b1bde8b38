/** Health checks of a running VM. Each has a time limit and uses no shell. */

import { once } from "node:events";
import { request } from "node:http";
import { connect, type Socket } from "node:net";

import type { HealthProbe, VmSpec } from "../../core/state-machine/model/records.ts";
import { ignore } from "../../base/os/expected-errors.ts";
import { consoleWatch } from "./console-log.ts";
import type { RunDir, VmHandle } from "../driver.ts";

/** How long a connection must stay open. QEMU's user network accepts a connection before it has contacted the guest. */
const openMs = 500;

/** Where the worker reaches a port of the guest. */
interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** Connects to a port of the guest. The connection ends with the signal. */
export type Reach = (port: number, signal: AbortSignal) => Promise<Socket>;

/**
 * A health check. Returns null if the VM is healthy, otherwise the reason. Never rejects, and settles soon after
 * `timeoutMs`.
 */
export type ProbeOnce = (timeoutMs: number) => Promise<string | null>;

/**
 * Creates the health check for this VM. `wasHealthy`: the expected text has already appeared on the console, and may
 * have been trimmed since. `reach` is needed where a published port accepts clients although the guest does not.
 */
export function probeOf(
  spec: VmSpec,
  probe: HealthProbe,
  handle: VmHandle,
  dir: RunDir,
  wasHealthy: boolean,
  reach = publishedReach(spec),
): ProbeOnce {
  const ask = asker(reach, probe, handle, dir, wasHealthy);
  return async (timeoutMs) => {
    const signal = AbortSignal.timeout(timeoutMs);
    const late = new Promise<string>((resolve) => {
      signal.addEventListener("abort", () => resolve(`there was no answer within ${timeoutMs} ms`), { once: true });
    });
    try {
      return await Promise.race([ask(timeoutMs, signal), late]);
    } catch (error) {
      return signal.aborted ? await late : error instanceof Error ? error.message : String(error);
    }
  };
}

type Asker = (timeoutMs: number, signal: AbortSignal) => Promise<string | null>;

function asker(reach: Reach, probe: HealthProbe, handle: VmHandle, dir: RunDir, wasHealthy: boolean): Asker {
  switch (probe.kind) {
    case "process":
      return async (timeoutMs) => {
        const status = await handle.status(timeoutMs);
        return status === "running" ? null : `the VM is ${status}`;
      };
    case "console": {
      const said = consoleWatch(dir, (line) => line.includes(probe.text));
      return async () =>
        wasHealthy || (await said()) ? null : `the console does not contain ${JSON.stringify(probe.text)}`;
    }
    case "tcp":
      return (timeoutMs, signal) => accepts(reach, probe.port, handle, Math.min(openMs, timeoutMs / 2), signal);
    case "http":
      return async (_, signal) => answers(await reach(probe.port, signal), probe, signal);
    case "exec":
      return (_, signal) => succeeds(handle, probe.argv, signal);
  }
}

export function publishedReach(spec: VmSpec): Reach {
  return (port, signal) => connectTo(endpointOf(spec, port), signal);
}

/** A guest of the process driver shares the ports of its worker. Other guests are reached by their published ports. */
function endpointOf({ driver, publish = [] }: VmSpec, port: number): Endpoint {
  const published = publish.find(({ protocol, guestPort }) => protocol === "tcp" && guestPort === port);
  if (published !== undefined)
    return { host: published.address === "0.0.0.0" ? "127.0.0.1" : published.address, port: published.port };
  if (driver !== "process") throw new Error(`port ${port} of the guest is not published`);
  return { host: "127.0.0.1", port };
}

async function connectTo(endpoint: Endpoint, signal: AbortSignal): Promise<Socket> {
  const socket = connect({ ...endpoint, signal });
  await once(socket, "connect");
  return socket;
}

/**
 * Succeeds when data arrives, or when the connection stays open for `stayMs` and the guest has answered it. QEMU's
 * user network also keeps it open if the guest never answers, so QEMU is asked about that.
 */
async function accepts(
  reach: Reach,
  port: number,
  handle: VmHandle,
  stayMs: number,
  signal: AbortSignal,
): Promise<string | null> {
  // If QEMU cannot tell, nothing is known against the guest.
  const unanswered = async () => (await handle.unansweredConnections?.(port).catch(ignore("DRIVER_FAILED"))) ?? [];
  const earlier = await unanswered();
  const socket = await reach(port, signal);
  const ended = new Promise<string | null>((resolve) => {
    socket.once("data", () => resolve(null));
    for (const end of ["end", "close"]) socket.once(end, () => resolve("the connection was closed at once"));
    socket.once("error", (error) => resolve(error.message));
  });
  try {
    let waiting: readonly number[] | undefined;
    do {
      const found = await Promise.race([ended, pause(stayMs)]);
      if (found !== undefined) return found;
      const former = waiting;
      waiting = (await unanswered()).filter((one) => former?.includes(one) ?? !earlier.includes(one));
    } while (waiting.length > 0);
    // A refusal that QEMU has just received closes the connection.
    return (await Promise.race([ended, pause(0)])) ?? null;
  } finally {
    socket.destroy();
  }
}

/** If this process was suspended, it handles the events of the meantime before the pause ends. */
function pause(ms: number): Promise<undefined> {
  return new Promise((resolve) => setTimeout(() => setImmediate(resolve, undefined), ms));
}

function answers(
  socket: Socket,
  { port: guestPort, path }: Extract<HealthProbe, { kind: "http" }>,
  signal: AbortSignal,
): Promise<string | null> {
  const { remoteAddress: host = "127.0.0.1", remotePort: port = guestPort } = socket;
  return new Promise((resolve) => {
    const asked = request(
      { host, port, path, signal, createConnection: () => socket, headers: { connection: "close" } },
      ({ statusCode = 0 }) => {
        resolve(statusCode >= 200 && statusCode < 400 ? null : `the answer had the status ${statusCode}`);
        asked.destroy(); // the body may be long
      },
    );
    asked.on("error", (error) => resolve(error.message));
    asked.end();
  });
}

async function succeeds(handle: VmHandle, argv: readonly string[], signal: AbortSignal): Promise<string | null> {
  for await (const piece of handle.exec(argv, signal)) {
    if (piece.kind === "exit") return piece.code === 0 ? null : `the command ended with ${piece.code}`;
  }
  return "the command did not end";
}
