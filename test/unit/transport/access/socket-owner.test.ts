import { spawn } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, type Socket, connect, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { local } from "../../../../src/transport/access/caller.ts";
import { Permissions } from "../../../../src/transport/access/permissions.ts";
import { identifyOwner } from "../../../../src/transport/access/local-caller.ts";
import { SocketOwners } from "../../../../src/transport/access/socket-owner.ts";

const me = process.getuid?.() ?? 0;
const nobody = 65534;

/** Listens on `host`. `accept` resolves to the next connections when there are `count`. */
async function listen(host: string): Promise<{ port: number; accept: (count: number) => Promise<readonly Socket[]> }> {
  const server = createServer((socket) => void socket.on("error", () => {}));
  server.listen(0, host);
  await once(server, "listening");
  onTestFinished(() => void server.close());
  const accept = (count: number): Promise<readonly Socket[]> =>
    new Promise((resolve) => {
      const sockets: Socket[] = [];
      onTestFinished(() => sockets.forEach((socket) => socket.destroy()));
      server.on("connection", (socket) => {
        if (sockets.push(socket) === count) resolve(sockets);
      });
    });
  return { port: (server.address() as AddressInfo).port, accept };
}

test.each([
  ["127.0.0.1", "127.0.0.1"],
  ["::1", "::1"],
  ["127.0.0.1", "::ffff:127.0.0.1"],
  ["127.9.8.7", "127.9.8.7"],
])("the owner of a connection to %s is found, also if the client used the address %s", async (host, target) => {
  const { port, accept } = await listen(host);
  const accepted = accept(1);
  const client = connect(port, target);
  onTestFinished(() => void client.destroy());
  const [socket] = await accepted;
  expect(await new SocketOwners().of(socket as Socket)).toBe(me);
});

test("the owners of many simultaneous connections are found", async () => {
  const { port, accept } = await listen("127.0.0.1");
  const accepted = accept(500);
  const clients = Array.from({ length: 500 }, () => connect(port, "127.0.0.1"));
  onTestFinished(() => clients.forEach((client) => client.destroy()));
  const owners = new SocketOwners();
  const found = await Promise.all((await accepted).map((socket) => owners.of(socket)));
  expect(new Set(found)).toEqual(new Set([me]));
});

test.skipIf(me !== 0)(
  "a connection of another user is refused, and has no owner after the client has closed it (needs root)",
  async () => {
    const { port, accept } = await listen("127.0.0.1");
    const accepted = accept(1);
    const client = spawn("bash", ["-c", `exec 3<>/dev/tcp/127.0.0.1/${port}; read`], {
      uid: nobody,
      cwd: "/",
      stdio: ["pipe", "ignore", "ignore"],
    });
    const [socket] = (await accepted) as [Socket];
    const owners = new SocketOwners();
    expect(await owners.of(socket)).toBe(nobody);
    const reason = `the connection belongs to the user with id ${nobody}`;
    expect(await identifyOwner(false)(socket)).toMatchObject({ kind: "stranger", reason });
    expect(await identifyOwner(true)(socket)).toEqual(local);
    client.stdin.end("\n");
    await once(client, "exit");
    expect(await owners.of(socket)).toBe(null);
  },
);

test("a connection with an unknown owner is accepted only if the daemon accepts every user", async () => {
  // As if another network namespace had connected by address translation.
  const ends = { remoteAddress: "192.0.2.1", remotePort: 1, localAddress: "127.0.0.1", localPort: 2 } as Socket;
  expect(await new SocketOwners().of(ends)).toBe(null);
  expect(await identifyOwner(true)(ends)).toEqual(local);
  expect(await identifyOwner(false)(ends)).toMatchObject({ kind: "stranger" });
});

test("an unencrypted connection from another machine is refused, also if the daemon accepts every user", async () => {
  const ends = { remoteAddress: "192.0.2.1", remotePort: 1, localAddress: "192.0.2.2", localPort: 2 } as Socket;
  for (const isOpen of [true, false]) {
    const caller = await identifyOwner(isOpen)(ends);
    const { message, place } = new Permissions("n1", []).refusal("/blixard.v1.Vm/List", caller);
    expect(message).toBe("n1 does not know you: connections from other machines must use TLS");
    expect(place.next).toContain("blixard login");
  }
});
