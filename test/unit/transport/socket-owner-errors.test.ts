/** A failure to read the list of connections concerns only the connections that wait for it. */

import { once } from "node:events";
import type * as fs from "node:fs";
import { type AddressInfo, type Socket, connect, createServer } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";

/** The calls that fail next. */
const failing = vi.hoisted(() => ({ open: 0, read: 0 }));

vi.mock("node:fs", async (original) => {
  const real = await original<typeof fs>();
  const failingWhenAsked = <Call extends object>(name: keyof typeof failing, call: Call): Call =>
    new Proxy(call, {
      apply(target, self, args: unknown[]) {
        if (failing[name] === 0) return Reflect.apply(target as () => void, self, args);
        failing[name] -= 1;
        return (args.at(-1) as (error: Error) => void)(new Error("too many open files"));
      },
    });
  return { ...real, open: failingWhenAsked("open", real.open), read: failingWhenAsked("read", real.read) };
});

test.each(["open", "read"] as const)("after a failed %s, the owner of a connection is found again", async (call) => {
  const server = createServer();
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  const [socket] = (await once(server, "connection")) as [Socket];
  onTestFinished(() => {
    client.destroy();
    server.close();
  });
  // The module keeps its file open.
  vi.resetModules();
  const { SocketOwners } = await import("../../../src/transport/access/socket-owner.ts");
  const owners = new SocketOwners();
  failing[call] = 6;
  expect(await owners.of(socket)).toBe(null);
  failing[call] = 0;
  expect(await owners.of(socket)).toBe(process.getuid?.());
});
