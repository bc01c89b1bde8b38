import { execFileSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chmodSync, chownSync, existsSync, renameSync, statSync } from "node:fs";
import { connect, createServer } from "node:net";
import { dirname } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { connectCommand, prepareSocketPath } from "../../../src/transport/admin-socket.ts";
import type { Caller } from "../../../src/transport/access/caller.ts";
import type { Connection } from "../../../src/transport/client.ts";
import { handlersOf, startServer } from "./loopback.ts";

const isRoot = process.getuid?.() === 0;

/** Starts a daemon's server with a Unix socket. `callers` gets the caller of each request. */
async function serve(): Promise<{ address: string; socket: string; callers: Caller[]; close: () => Promise<void> }> {
  const callers: Caller[] = [];
  const get = (_request: unknown, { caller }: { caller: Caller }): Promise<object> => {
    callers.push(caller);
    return Promise.resolve({});
  };
  const { server, address, close } = await startServer(handlersOf({ kv: { get } }));
  return { address, socket: await server.bindSocket(address), callers, close };
}

function command(address: string): Connection {
  const client = connectCommand(address, { timeoutMs: 5_000 });
  onTestFinished(() => client.close());
  return client;
}

test("a command uses the Unix socket, which only its owner can open, and a daemon that stops removes it", async () => {
  const { address, socket, callers, close } = await serve();
  expect(statSync(socket).mode & 0o777).toBe(0o600);
  expect(statSync(dirname(socket)).mode & 0o022).toBe(0);
  await command(address).kv.get({ key: "/k" });
  expect(callers).toEqual([{ kind: "local", role: "admin", source: "local:n1" }]);
  await close();
  expect(existsSync(socket)).toBe(false);
});

test("the socket of a daemon that was killed is replaced, and until then commands use TCP", async () => {
  const { server, address } = await startServer(handlersOf({ kv: { get: () => Promise.resolve({}) } }));
  const socket = prepareSocketPath(address);
  const killed = createServer().listen(`${socket}.new`);
  await once(killed, "listening");
  renameSync(`${socket}.new`, socket);
  chmodSync(socket, 0o600);
  killed.close();
  await once(killed, "close");
  expect(existsSync(socket)).toBe(true);
  await command(address).kv.get({ key: "/k" });
  expect(await server.bindSocket(address)).toBe(socket);
  await once(connect(socket), "connect");
});

test("a socket that other users could have made is refused", async () => {
  const { address, socket } = await serve();
  chmodSync(socket, 0o666);
  expect(() => command(address)).toThrow(
    `${socket} is refused, because other users could have made it: its mode is 666`,
  );
});

test.skipIf(!isRoot)("a socket of another user is refused (needs root)", async () => {
  const { address, socket } = await serve();
  chownSync(socket, 65534, 65534);
  expect(() => command(address)).toThrow("it belongs to the user with id 65534");
});

const canUnshare = isRoot && spawnSync("unshare", ["--net", "setpriv", "--version"]).status === 0;

test.skipIf(!canUnshare)(
  "each network namespace has sockets of its own, also without the right to trace processes (needs root and util-linux)",
  () => {
    const module = new URL("../../../src/transport/admin-socket.ts", import.meta.url);
    const program = `import("${module.href}").then((found) => console.log(found.prepareSocketPath("127.0.0.1:1")))`;
    const node = [process.execPath, "-e", program];
    const inOther = execFileSync("unshare", ["--net", "setpriv", "--bounding-set=-sys_ptrace", ...node]);
    expect(String(inOther).trim()).toMatch(/127\.0\.0\.1:1@\d+\.sock$/);
    expect(String(inOther).trim()).not.toBe(prepareSocketPath("127.0.0.1:1"));
  },
);
