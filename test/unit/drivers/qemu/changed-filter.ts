/**
 * A program for a network namespace of its own, in which an admin changes the filter and the kernel. After each step it
 * prints which sockets of the guests' group reach its server on loopback, and what the daemon says.
 */

import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";

import { markSettings, setMarksCeph } from "../../../../src/drivers/qemu/network/ceph-connections.ts";
import { UserNetwork } from "../../../../src/drivers/qemu/network/user-network.ts";

const dir = { path: mkdtempSync(join(tmpdir(), "blixard-filter-")) };
const network = new UserNetwork();
const steps: Record<string, unknown> = {};
const gid = 65525;

execFileSync("ip", ["link", "set", "lo", "up"]);
await once(createServer((socket) => socket.on("error", () => undefined)).listen(7200, "127.0.0.1"), "listening");

// Node.js cannot set the buffer of a TCP socket.
const connecting = `use Socket; socket(S, AF_INET, SOCK_STREAM, 0);
  setsockopt(S, SOL_SOCKET, SO_RCVBUF, 0 + $ARGV[0]) if $ARGV[0];
  connect(S, sockaddr_in(7200, inet_aton("127.0.0.1"))) or exit 1;`;
const reaches = (bytes: string): boolean => spawnSync("perl", ["-e", connecting, bytes], { gid }).status === 0;

await setMarksCeph(dir, true);
const cephBytes = markSettings(dir).join().replaceAll(/\D/g, "");
await setMarksCeph(dir, false);

async function check(step: string): Promise<void> {
  const access = await network.open(dir.path);
  if ("isolated" in access) return void (steps[step] = [access.isolated]);
  const sockets = Object.entries({ guest: "0", ceph: cephBytes }).filter(([, bytes]) => reaches(bytes));
  steps[step] = [...sockets.map(([name]) => name), ...(access.cephObstacle === null ? [] : [access.cephObstacle])];
}

await check("no guest in Ceph");
await setMarksCeph(dir, true);
await check("a guest in Ceph");
for (const change of [
  "flush ruleset",
  "flush table inet blixard_guests",
  "add table inet blixard_guests { flags dormant; }",
  "insert rule inet blixard_guests guests accept",
]) {
  execFileSync("nft", [change]);
  await check(change);
}

// It has no mark. Ceph's library connects again only if it learns that the connection has ended.
execFileSync("nft", ["flush ruleset"]);
const writing = `${connecting} $| = 1; print STDERR "open"; <STDIN>; alarm 10; syswrite(S, "x");
  sysread(S, $_, 1); print $!{ECONNRESET} ? "reset" : $!`;
const early = spawn("perl", ["-e", writing, cephBytes], { gid });
await once(early.stderr, "data");
await network.open(dir.path);
early.stdin.end("\n");
steps["a connection from a time without the table"] = await text(early.stdout);

const { PATH } = process.env;
const reloading = `#!/bin/sh\nPATH=${PATH}\nnft "$@" || exit\n[ "$1" != -f ] || nft flush ruleset\n`;
writeFileSync(join(dir.path, "nft"), reloading, { mode: 0o700 });
execFileSync("nft", ["flush ruleset"]);
process.env["PATH"] = `${dir.path}:${PATH}`;
await check("a reload just after the table is set");
process.env["PATH"] = PATH;
await check("the next check");

// Both settings belong to this namespace.
writeFileSync("/proc/sys/net/ipv4/tcp_rmem", "4096 131072 262144");
await check("small buffers for all");
writeFileSync("/proc/sys/net/ipv4/tcp_rmem", "4096 131072 6291456");
execFileSync("ip", "route change local 127.0.0.1 dev lo table local window 100000".split(" "));
await check("a small window for all");

rmSync(dir.path, { recursive: true });
process.stdout.write(JSON.stringify(steps), () => process.exit(0));
