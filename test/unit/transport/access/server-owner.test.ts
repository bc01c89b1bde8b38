/** Without TLS, a client sends nothing before it knows whose process listens at the port. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, Socket, createServer } from "node:net";
import { text } from "node:stream/consumers";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { connectCommand } from "../../../../src/transport/admin-socket.ts";
import { insecure, openSocket } from "../../../../src/transport/access/credentials.ts";
import { checkServerOwner } from "../../../../src/transport/access/server-owner.ts";
import { blixard } from "../../cli/captured.ts";
import { startedDaemon } from "../../daemon/started-daemon.ts";
import { handlersOf, startServer } from "../loopback.ts";

const other = 65534;
const isRoot = process.getuid?.() === 0;
const next = (): string => "Trust it.";

afterEach(() => void vi.unstubAllEnvs());

/** Starts a process of another user that listens on a free port. `received` ends it, and returns what it has read. */
async function listenAsOther(): Promise<{ address: string; port: number; received: () => Promise<string> }> {
  const program = `
    const server = require("node:net").createServer((socket) => {
      socket.on("error", () => 0).once("data", (data) => (process.stderr.write(data), socket.destroy()));
    });
    server.listen(0, "127.0.0.1", () => console.log(server.address().port));
    process.stdin.resume().on("end", () => server.close());`;
  // Some builds of Node.js refuse `process.setuid`. This name of the program also works if it is below /root.
  const child = spawn("/proc/self/exe", ["-e", program], { cwd: "/", uid: other });
  onTestFinished(() => void child.kill("SIGKILL"));
  await once(child.stdout, "readable");
  const port = Number(String(child.stdout.read() ?? expect.fail(await text(child.stderr))));
  return { address: `127.0.0.1:${port}`, port, received: () => (child.stdin.end(), text(child.stderr)) };
}

describe.skipIf(!isRoot)("another user listens at the port (only root can start its process)", () => {
  test.each([
    ["kv", "put", "/db/password", "SECRET"],
    ["cluster", "join", "127.0.0.1:1", "--token", "a.SECRET"],
  ])("%s %s sends nothing", async (...argv) => {
    const { address, received } = await listenAsOther();
    const { exit, stderr } = await blixard(...argv, "--addr", address);
    expect(await received()).toBe("");
    expect(exit).toBe(1);
    expect(stderr).toContain(`nothing was sent to ${address}: the program there belongs to the user with id ${other}`);
    expect(stderr).toContain(`BLIXARD_DAEMON_UID=${other}`);
  });

  test("a command connects if BLIXARD_DAEMON_UID names this user", async () => {
    const { address, received } = await listenAsOther();
    vi.stubEnv("BLIXARD_DAEMON_UID", String(other));
    await blixard("node", "status", "--addr", address);
    expect(await received()).toContain("HTTP/2.0");
  });

  test("a daemon does not send a join token that has no pin", async () => {
    const { address, received } = await listenAsOther();
    const daemon = await startedDaemon();
    const { stderr } = await blixard("cluster", "join", address, "--token", "a.SECRET", "--addr", daemon.address);
    expect(await received()).toBe("");
    expect(stderr).toContain(`nothing was sent to ${address}`);
  });

  test("a stream to a member without a key sends nothing", async () => {
    const { port, received } = await listenAsOther();
    const socket = openSocket({ ...insecure, checkServer: checkServerOwner({ next }) }, { host: "127.0.0.1", port });
    socket.write("SECRET");
    expect(await once(socket, "error")).toMatchObject([{ code: "UNAUTHENTICATED" }]);
    expect(await received()).toBe("");
  });

  test("a stream that ends during the check sends nothing", async () => {
    const { port, received } = await listenAsOther();
    const socket = openSocket({ ...insecure, checkServer: checkServerOwner({ next }) }, { host: "127.0.0.1", port });
    socket.on("error", () => {}).once("connect", () => socket.end("SECRET"));
    await new Promise((resolve) => socket.on("close", resolve));
    expect(await received()).toBe("");
  });
});

test("a command reaches a daemon of its own user that has no Unix socket", async () => {
  const { address } = await startServer(handlersOf({ kv: { get: () => Promise.resolve({ item: { value: "1" } }) } }));
  const client = connectCommand(address, { timeoutMs: 25_000 });
  onTestFinished(() => client.close());
  expect(await client.kv.get({ key: "/k" })).toMatchObject({ item: { value: "1" } });
});

test("a stream to a process of the same user sends and receives after the check", async () => {
  const server = createServer((socket) => void socket.pipe(socket)).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const socket = openSocket({ ...insecure, checkServer: checkServerOwner({ next }) }, { host: "127.0.0.1", port });
  onTestFinished(() => void socket.destroy());
  socket.write("hello");
  expect(String(await once(socket, "data"))).toBe("hello");
});

test("a server on another machine is refused, because the connection is not encrypted", async () => {
  const ends = { localAddress: "192.0.2.1", localPort: 40_000, remoteAddress: "192.0.2.2", remotePort: 7100 };
  const socket = new Socket();
  for (const [name, value] of Object.entries(ends)) Object.defineProperty(socket, name, { value });
  await expect(checkServerOwner({ next })(socket)).rejects.toMatchObject({
    code: "UNAUTHENTICATED",
    message: "nothing was sent to 192.0.2.2:7100: connections to other machines must use TLS",
  });
});

test("the variable that names the user of the daemon must be a number", async () => {
  vi.stubEnv("BLIXARD_DAEMON_UID", "anna");
  expect(() => connectCommand("127.0.0.1:1", { timeoutMs: 1 })).toThrow('BLIXARD_DAEMON_UID is "anna"');
});
