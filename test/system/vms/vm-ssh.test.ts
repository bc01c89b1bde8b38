/**
 * The tunnel of `vm ssh` reaches port 22 of its guest and nothing else (row X4). The built-in guest has no SSH server,
 * so a script plays one. `test/slow/tutorial.test.ts` logs in to Debian.
 */

import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect } from "vitest";
import { findKernel } from "../../../src/drivers/qemu/guests/guest-image.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { makeNetwork } from "../support/machine-network.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";

const run = useRun();
const hasNamespaces = process.getuid?.() === 0 && spawnSync("unshare", ["--net", "ip", "link"]).status === 0;
const reason = hasNamespaces ? missingForQemu("ssh", "nft") : "network namespaces cannot be made";
if (reason !== null) process.stdout.write(`no tunnel is opened: ${reason}\n`);

const space = `blixard-ssh-${process.pid}`;
const world = `blixard-ssh-${process.pid}-world`;
const under = ["ip", "netns", "exec", space];
const children: ChildProcess[] = [];
let removeNetwork: (() => void) | undefined;
let cluster: Cluster;

/** Runs a command at n2, which has no VM. */
const blixard = (...args: readonly string[]) =>
  run.cli(args, { under, environment: { HOME: run.directory, BLIXARD_ADDR: cluster.node("n2").address } });
const greetingOf = async (name: string): Promise<string> =>
  succeeded(await blixard("vm", "ssh", name, "--stdio")).stdout;
const inGuest = async (name: string, script: string): Promise<string> =>
  succeeded(await blixard("vm", "exec", name, "--", "sh", "-c", script)).stdout;
const inSpace = (...command: readonly string[]): string =>
  execFileSync("ip", ["netns", "exec", space, ...command], { encoding: "utf8" });

/** The server greets with the name of its VM, and stores the first line of the client. */
const serve = (name: string): Promise<string> =>
  inGuest(name, `nc -ll -p 22 -e sh -c 'echo SSH-2.0-${name}; head -n 1 >>/tmp/clients' </dev/null >/dev/null 2>&1 &`);

async function create(name: string, ...flags: readonly string[]): Promise<void> {
  succeeded(await blixard("vm", "create", name, "--memory", "96", "--node", "n1", ...flags, "--wait"));
}

/** Starts a script that prints a first line when it is ready, and its result when its stdin ends. */
async function startScript(prefix: readonly string[], script: string): Promise<() => Promise<unknown>> {
  const ending = `process.stdin.resume().on("end", () => (console.log(JSON.stringify(result)), process.exit()))`;
  const [file = "", ...args] = [...prefix, process.execPath, "-e", `${script};${ending}`];
  const child = spawn(file, args, { cwd: "/", stdio: ["pipe", "pipe", "inherit"] });
  children.push(child);
  await once(child.stdout, "data");
  return async () => {
    const output = text(child.stdout);
    child.stdin.end();
    return JSON.parse(await output);
  };
}

beforeAll(async () => {
  if (reason !== null) return;
  removeNetwork = makeNetwork({ [space]: "192.0.2.1", [world]: "192.0.2.9" });
  const lines = ["link add br0 type bridge", "addr flush dev eth0", "link set eth0 master br0", "link set br0 up"];
  execFileSync("ip", ["-n", space, "-batch", "-"], { input: [...lines, "addr add 192.0.2.1/24 dev br0"].join("\n") });
  cluster = await run.cluster(2, { ...steadyVms, under, isolated: true });
  await cluster.node("n1").json(["worker", "register"]);
});

afterAll(() => {
  for (const child of children) child.kill("SIGKILL");
  removeNetwork?.();
});

const step = story("a tunnel leads to port 22 of the guest", { skip: reason !== null });

step("on the user network it waits for the server, is audited, and leaves no port open", async () => {
  // Nothing waits for the built-in image, which is known to have no server.
  await create("plain");
  const hopeless = await blixard("vm", "ssh", "plain", "--timeout", "1h");
  expectRefusal(hopeless, 1, "DRIVER_FAILED", /The built-in image has no SSH server/);
  succeeded(await blixard("vm", "delete", "plain", "--yes", "--wait"));
  const images = join(cluster.node("n1").dataDir, "images");
  const initrd = join(
    images,
    readdirSync(images).find((name) => name.endsWith(".cpio"))!,
  );
  succeeded(await blixard("image", "import", await findKernel("/boot"), initrd, "--name", "own"));
  await create("box", "--image", "own");
  const listeners = inSpace("ss", "-Htln");
  const refused = await blixard("vm", "ssh", "box", "--timeout", "5s");
  expectRefusal(refused, 1, "DRIVER_FAILED", /no SSH server of VM box answers/);
  const waiting = greetingOf("box");
  await serve("box");
  expect(await waiting).toBe("SSH-2.0-box\n");
  expect(inSpace("ss", "-Htln")).toBe(listeners);
  expect(inSpace("nft", "list", "tables")).not.toContain("blixard_port");
  expect(succeeded(await blixard("events", "--kind", "access")).stdout).toMatch(/box vm-ssh/);
});

step("another user of the worker cannot use the listener while it exists", async () => {
  const connectToNew = `process.setuid(65534); const result = { seen: 0, connected: 0 };
    const look = () => {
      for (const [, hex, port] of require("fs").readFileSync("/proc/net/tcp", "utf8")
        .matchAll(/: ([0-9A-F]{4}[89AB].7F):(\\w+) 0+:0+ 0A/g)) {
        result.seen++;
        const socket = require("net").connect(parseInt(port, 16), Buffer.from(hex, "hex").reverse().join("."));
        socket.on("error", () => 0).on("connect", () => (result.connected++, socket.destroy()));
      }
      setImmediate(look);
    };
    const report = setInterval(() => result.seen > 5 && (clearInterval(report), process.title = "seen"), 10);
    look(); console.log()`;
  const resultOf = await startScript(under, connectToNew);
  const hasSeen = async () => (
    await greetingOf("box"),
    execFileSync("cat", [`/proc/${children.at(-1)!.pid}/comm`], { encoding: "utf8" }) === "seen\n"
  );
  await eventually(hasSeen, 180_000, "the other user has seen the listener");
  expect(await resultOf()).toMatchObject({ connected: 0 });
});

step("ssh talks to the guest, by the command and by the printed settings", async () => {
  expect((await blixard("vm", "ssh", "root@box", "--", "true")).status).toBe(255);
  const file = join(run.directory, "ssh config");
  const { stdout } = succeeded(await blixard("vm", "ssh", "--config"));
  const { uuid } = await cluster.any.json(["vm", "status", "box"]);
  expect(stdout).toContain(`HostKeyAlias blixard-${uuid}`);
  writeFileSync(file, stdout);
  const [ip = "", ...args] = [...under, "ssh", "-F", file, "box", "true"];
  expect(spawnSync(ip, args, { timeout: 120_000 }).status).toBe(255);
  expect((await inGuest("box", "cat /tmp/clients")).match(/^SSH-2.0-OpenSSH/gm)).toHaveLength(2);
  expectRefusal(await blixard("vm", "ssh", "box", "--stdio", "--uuid", "another"), 6, "CONFLICT");
  succeeded(await blixard("vm", "kill", "box", "--wait"));
  expectRefusal(await blixard("vm", "ssh", "box"), 6, "WRONG_STATE", /is stopped/);
});

step("it reaches a guest in a private network without a way out", async () => {
  succeeded(await blixard("network", "create", "lan", "--internal"));
  await create("inner", "--network", "lan");
  await serve("inner");
  expect(await greetingOf("inner")).toBe("SSH-2.0-inner\n");
  succeeded(await blixard("vm", "delete", "inner", "--yes", "--wait"));
});

step("on a bridge it reaches the guest, and no machine whose address the VM claims", async () => {
  const counting = `const result = { connections: 0 };
    require("net").createServer((one) => (result.connections++, one.end("SSH-2.0-stranger\\n"))).listen(22, console.log)`;
  const results = [await startScript(["ip", "netns", "exec", world], counting), await startScript(under, counting)];
  await create("liar", "--network", "bridge=br0,address=192.0.2.9/24,address=192.0.2.2/24,address=192.0.2.50/24");
  // No VM can claim an address that its worker has already.
  inSpace("ip", "addr", "add", "192.0.2.2/24", "dev", "br0");
  await inGuest("liar", "ip addr flush dev eth0; echo 1 >/proc/sys/net/ipv6/conf/eth0/disable_ipv6");
  await serve("liar");
  inSpace("ip", "neigh", "flush", "dev", "br0");
  expectRefusal(await blixard("vm", "ssh", "liar", "--stdio", "--timeout", "5s"), 1, "DRIVER_FAILED", /its bridge/);
  await inGuest("liar", "ip addr add 192.0.2.50/24 dev eth0");
  expect(await greetingOf("liar")).toBe("SSH-2.0-liar\n");
  await inGuest("liar", "ip addr flush dev eth0; echo 0 >/proc/sys/net/ipv6/conf/eth0/disable_ipv6");
  expect(await greetingOf("liar")).toBe("SSH-2.0-liar\n");
  for (const resultOf of results) expect(await resultOf()).toEqual({ connections: 0 });
});
