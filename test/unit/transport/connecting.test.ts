/** The time limit of a call also holds for its connection. A slow daemon is not given up for another one. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { type ClientOptions, type Connection, connectClient } from "../../../src/transport/client.ts";
import { errorOf, handlersOf, startRelay, startServer, until } from "./loopback.ts";
import { startSlowDaemon } from "./slow-daemon.ts";

/** Longer than a test may take. */
const hourMs = 3_600_000;
const refusing = "127.0.0.1:1";

function clientOf(address: string, options: Partial<ClientOptions> = {}): Connection {
  const client = connectClient(address, { timeoutMs: hourMs, ...options });
  onTestFinished(() => client.close());
  return client;
}

async function daemonNamed(value: string): Promise<string> {
  return (await startServer(handlersOf({ kv: { get: async () => ({ item: { value } }) } }))).address;
}

/** Returns the address of a stopped process whose backlog is full, so that the kernel ignores further connections. */
async function machineThatIsOff(): Promise<string> {
  const program = `
    const server = require("node:net").createServer().listen({ port: 0, host: "127.0.0.1", backlog: 1 }, () => {
      require("node:fs").writeSync(1, String(server.address().port));
      process.kill(process.pid, "SIGSTOP");
    });`;
  const child = spawn(process.execPath, ["-e", program]);
  onTestFinished(() => void child.kill("SIGKILL"));
  const port = Number(String(await once(child.stdout, "data")));
  const backlog = [0, 1].map(() => connect(port, "127.0.0.1").on("error", () => {}));
  onTestFinished(() => backlog.forEach((socket) => socket.destroy()));
  await Promise.all(backlog.map((socket) => once(socket, "connect")));
  return `127.0.0.1:${port}`;
}

test("a slow daemon gets the request although the next address was tried as well", async () => {
  const first = await startSlowDaemon();
  const second = await startSlowDaemon();
  const answer = clientOf(first.address, { others: [second.address, refusing] }).kv.get({ key: "k" });
  await until(() => expect(second.connections).toHaveLength(1));
  first.resume(await daemonNamed("first"));
  expect((await answer).item?.value).toBe("first");
  expect(first.connections).toHaveLength(1);
  second.discard();
  await until(() => expect(second.connections[0]?.closed).toBe(true));
});

test("the next daemon gets the request if the first stays silent", async () => {
  const client = clientOf((await startSlowDaemon()).address, { others: [refusing, await daemonNamed("third")] });
  expect((await client.kv.get({ key: "k" })).item?.value).toBe("third");
});

test("a call stays with a daemon that falls silent while no other one answers", async () => {
  let release: (() => void) | undefined;
  const get = async () => {
    release = relay.pause();
    return { item: { value: "first" } };
  };
  const first = await startSlowDaemon();
  const second = await startSlowDaemon();
  const relay = await startRelay((await startServer(handlersOf({ kv: { get } }))).address);
  first.resume(relay.address);
  const client = clientOf(first.address, { others: [second.address] });
  await errorOf(client.vm.list({}));
  const tried = second.connections.length;
  const answer = client.kv.get({ key: "k" }, { mayMove: true });
  await until(() => expect(release).toBeDefined());
  await until(() => expect(second.connections.length).toBeGreaterThan(tried));
  release?.();
  expect((await answer).item?.value).toBe("first");
});

test("a refused connection fails without waiting for the time limit", async () => {
  const { code, message } = await errorOf(clientOf(refusing, { others: ["127.0.0.1:2"] }).kv.get({ key: "k" }));
  expect([code, message]).toEqual(["UNREACHABLE", expect.stringMatching(/the connection was refused$/)]);
});

test("a daemon that accepts and stays silent is reported as such, and a later call can still use it", async () => {
  const slow = await startSlowDaemon();
  const client = clientOf(slow.address, { others: [refusing], acceptMs: 1 });
  await until(async () => {
    const { code, message, place } = await errorOf(client.kv.put({ key: "k" }, { timeoutMs: 100 }));
    expect(code).toBe("UNREACHABLE");
    expect(message).toContain(`${slow.address}: it has accepted the connection, but it does not answer`);
    expect(place.next).toMatch(/^The request was not sent\. .*--timeout/);
  });
  const answer = client.kv.get({ key: "k" });
  slow.resume(await daemonNamed("slow"));
  expect((await answer).item?.value).toBe("slow");
  expect(slow.connections).toHaveLength(1);
});

test("a machine that is off is reported at the time limit, or earlier if it has a limit of its own", async () => {
  const off = await machineThatIsOff();
  for (const limit of [{ timeoutMs: 100 }, { acceptMs: 100 }]) {
    const { code, message, place } = await errorOf(clientOf(off, limit).kv.get({ key: "k" }));
    expect([code, message]).toEqual(["UNREACHABLE", `no daemon can be reached at ${off}: it does not answer`]);
    expect(place.next).toContain("off or behind a firewall");
  }
});

test("closing the client ends the calls that wait for a connection, and closes its socket", async () => {
  const slow = await startSlowDaemon();
  slow.discard();
  const client = clientOf(slow.address);
  const failure = errorOf(client.kv.get({ key: "k" }));
  await until(() => expect(slow.connections).toHaveLength(1));
  client.close();
  expect((await failure).code).toBe("UNREACHABLE");
  await until(() => expect(slow.connections[0]?.closed).toBe(true));
});

test("a signal ends a stream that waits for its connection", async () => {
  const slow = await startSlowDaemon();
  const controller = new AbortController();
  const stream = clientOf(slow.address).kv.watch({}, { signal: controller.signal });
  const first = stream[Symbol.asyncIterator]().next();
  await until(() => expect(slow.connections).toHaveLength(1));
  controller.abort(new Error("enough"));
  await expect(first).rejects.toThrow("enough");
});
