import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeEach, expect, onTestFinished, test, vi } from "vitest";

import type { VmSpec } from "../../../../../src/core/state-machine/model/records.ts";
import { describeGuest, guestWatch } from "../../../../../src/drivers/qemu/guests/guest-watch.ts";

const dir = { path: "" };
beforeEach(() => {
  dir.path = mkdtempSync(join(tmpdir(), "blixard-guest-"));
  greeting = "";
  return () => rmSync(dir.path, { recursive: true });
});
const showPrompt = (): void =>
  writeFileSync(join(dir.path, "console.log"), "Debian GNU/Linux 12 shop ttyS0\r\n\r\nshop login: ");

let greeting = "";
const server: Server = createServer((socket) => socket.end(greeting)).listen(0, "127.0.0.1");
afterAll(() => server.close());

/** A VM with an SSH key and this published port. */
const spec = (bootDeadlineMs: number, at = server): VmSpec => {
  const { port } = at.address() as AddressInfo;
  const publish = [{ protocol: "tcp", address: "0.0.0.0", port, guestPort: 22 }];
  return { name: "web", bootDeadlineMs, publish, cloudInit: { sshKeys: ["ssh-ed25519 AAAA"] } } as unknown as VmSpec;
};

test("a guest with SSH keys is up when its SSH server answers, and not at its prompt", async () => {
  await describeGuest(spec(600_000), false, dir);
  const isUp = guestWatch(dir);
  expect(await isUp()).toBe(false);
  showPrompt();
  expect(await isUp()).toBe(false);
  greeting = "SSH-2.0-OpenSSH_9.2\r\n";
  expect(await isUp()).toBe(true);
});

test("a guest without an SSH server is up before its time is over", async () => {
  showPrompt();
  await describeGuest(spec(0), false, dir);
  expect(await guestWatch(dir)()).toBe(true);
});

test("a system that was set up elsewhere is up when its machine runs", async () => {
  await describeGuest(spec(600_000), true, dir);
  expect(await guestWatch(dir)()).toBe(true);
});

test("a guest is up also if its SSH server needs longer for the greeting than one check waits", async () => {
  const clients: Socket[] = [];
  const slow = createServer((socket) => clients.push(socket.on("error", () => undefined))).listen(0, "127.0.0.1");
  onTestFinished(() => void slow.close());
  await once(slow, "listening");
  await describeGuest(spec(600_000, slow), false, dir);
  const isUp = guestWatch(dir);
  expect(await isUp()).toBe(false);
  await vi.waitFor(() => expect(clients).toHaveLength(1), 20_000);
  clients[0]!.write("SSH-2.0-OpenSSH_9.2\r\n");
  expect((await isUp()) || (await isUp())).toBe(true);
  // The connections that still wait are closed.
  await vi.waitFor(() => expect(clients.filter((client) => !client.resume().closed)).toEqual([]), 20_000);
});
