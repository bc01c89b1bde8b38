/**
 * The network process in a real namespace, without daemon and guests. A server at the address of the worker stands for
 * a guest. The published ports are on loopback.
 */

import { execFileSync, spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtempSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { afterEach, beforeEach, describe, expect, test } from "vitest";

import type { NetworkPlan } from "../../../src/core/state-machine/model/networks/network-plan.ts";
import type { VmSpec } from "../../../src/core/state-machine/model/records.ts";
import type { VmHandle } from "../../../src/drivers/driver.ts";
import { probeOf } from "../../../src/drivers/guests/health-probe.ts";
import { JoinedNetwork } from "../../../src/drivers/network/joined-network.ts";
import { Namespace } from "../../../src/drivers/network/namespace.ts";
import { overlayObstacle } from "../../../src/drivers/network/overlay-support.ts";
import { eventually } from "../support/eventually.ts";
import { freeAddress } from "../support/free-port.ts";
import { endProcessesIn, guardProcessesIn, isAlive, processesIn } from "../support/own-processes.ts";
import { lonePlan } from "../../unit/drivers/network/plan.ts";
import { machineObstacle } from "../../../src/drivers/confinement/confinement-support.ts";
import { commandLine } from "../../../src/drivers/vm-process.ts";
import { expectConfined, lowPorts, userOf } from "../support/confined-process.ts";

const reason = await overlayObstacle();
if (reason !== null) process.stdout.write(`no network process is tested on this machine: ${reason}\n`);

const guestAddress = lonePlan.self.address;
const waitMs = 60_000;
/** Echoes on ports 7. Port 80 answers HTTP, and port 81 resets each connection that sends something. */
const guestProgram = `
  const udp = dgram.createSocket("udp4").bind(7).on("message", (text, from) => udp.send(text, from.port, from.address));
  net.createServer({ allowHalfOpen: true }, (socket) => socket.on("error", () => 0).pipe(socket)).listen(7);
  net.createServer((socket) => socket.on("data", () => socket.resetAndDestroy())).listen(81);
  http.createServer((_, response) => response.end()).listen(80, () => console.log());`;

describe.skipIf(reason !== null)("the network process", () => {
  let parent = "";
  let directory = "";
  let port = 0;
  let resetPort = 0;
  let plan: NetworkPlan;
  let network: JoinedNetwork;
  let dismissGuard = (): void => undefined;

  async function open(version: string, isConfined = true): Promise<JoinedNetwork> {
    const joined = await JoinedNetwork.open(directory, {
      version,
      resolvers: async () => [],
      confines: isConfined,
      onEnd: () => undefined,
    });
    await joined.apply(plan);
    expect((await joined.process.update(plan)).closed).toEqual([]);
    return joined;
  }

  const client = (to = port): Socket => connect({ host: "127.0.0.1", port: to, allowHalfOpen: true });
  const echoOf = async (socket: Socket, text: string): Promise<string> =>
    socket.write(text) ? String((await once(socket, "data"))[0]) : "";
  const programs = (): readonly number[] =>
    processesIn(directory).flatMap((it) => (/network-program/.test(it.commandLine.join()) ? it.pid : []));
  const openerOf = (pid: number): number =>
    readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8")
      .split(" ")
      .map(Number)
      .find((child) => commandLine(child).includes("socket-program"))!;
  const health = (probe: Parameters<typeof probeOf>[1]): Promise<string | null> =>
    probeOf({} as VmSpec, probe, {} as VmHandle, { path: "" }, false, (to, signal) =>
      network.process.connect(guestAddress, to, signal),
    )(waitMs);

  /** Starts the server that stands for a guest. The returned function lets it listen. */
  async function startGuest(): Promise<() => Promise<unknown>> {
    const program = `process.stdin.once("data", () => { ${guestProgram} }); console.log()`;
    const guest = spawn("nsenter", ["-n", "-t", String(network.pid), process.execPath, "-e", program], { cwd: parent });
    await once(guest.stdout, "data");
    return () => (guest.stdin.write("listen"), once(guest.stdout, "data"));
  }
  const startListeningGuest = async (): Promise<unknown> => (await startGuest())();

  beforeEach(async () => {
    parent = realpathSync(mkdtempSync(join(tmpdir(), "blixard-network-")));
    directory = join(parent, "7");
    dismissGuard = guardProcessesIn(parent);
    [port = 0, resetPort = 0] = [await freeAddress(), await freeAddress()].map((one) => Number(one.split(":")[1]));
    const common = { address: "127.0.0.1", port, guestPort: 7, vm: "web", guestAddress };
    const ports = (["tcp", "udp"] as const).map((protocol) => ({ ...common, protocol }));
    plan = { ...lonePlan, ports: [...ports, { ...common, protocol: "tcp", port: resetPort, guestPort: 81 }] };
    network = await open("1");
  });

  afterEach(async () => {
    await network.close();
    await endProcessesIn(parent);
    rmSync(parent, { recursive: true, force: true });
    dismissGuard();
  });

  test("lets a client wait for a guest that does not listen yet, which a health check does not", async () => {
    const listen = await startGuest();
    const early = client();
    await once(early, "connect");
    expect(await health({ kind: "tcp", port: 7 })).toContain("ECONNREFUSED");
    await listen();
    expect(await echoOf(early, "early")).toBe("early");
    early.destroy();
    expect(await health({ kind: "tcp", port: 7 })).toBeNull();
    expect(await health({ kind: "http", port: 80, path: "/" })).toBeNull();
  });

  test("passes on all bytes after the client has ended, and a reset as a reset", async () => {
    await startListeningGuest();
    const sent = Buffer.alloc(8 << 20, "0123456");
    expect((await buffer(client().end(sent))).equals(sent)).toBe(true);
    const broken = client(resetPort);
    broken.write("x");
    await expect(buffer(broken)).rejects.toMatchObject({ code: "ECONNRESET" });
  });

  test("gives each client of a UDP port its own answers", async () => {
    await startListeningGuest();
    const answers = ["one", "two"].map(async (text) => {
      const socket = createSocket("udp4");
      socket.send(text, port, "127.0.0.1");
      return String((await once(socket, "message").finally(() => socket.close()))[0]);
    });
    expect(await Promise.all(answers)).toEqual(["one", "two"]);
  });

  test("stays for another daemon, and is replaced for another version after its last connection", async () => {
    await startListeningGuest();
    const [former] = programs();
    const held = client();
    expect(await echoOf(held, "before")).toBe("before");
    await network.close();
    network = await open("1");
    expect(programs()).toEqual([former]);

    await network.close();
    network = await open("2");
    expect(programs()).toHaveLength(2);
    expect(await echoOf(held, "after")).toBe("after");
    held.destroy();
    await eventually(() => !programs().includes(former!), waitMs, "the former process ends");
    expect(String(await buffer(client().end("new")))).toBe("new");
  });

  test("has no root, nor has the child that opens its ports, unless the level of the cluster is too low", async (context) => {
    context.skip((await machineObstacle()) !== null, "this machine confines no program");
    const [pid = 0] = programs();
    expect(expectConfined(openerOf(pid), lowPorts)).toBe(expectConfined(pid));
    const low = { ...plan.ports[0]!, address: "127.0.0.77", port: 977 };
    expect((await network.process.update({ ...plan, ports: [low] })).closed).toEqual([]);
    await network.close();
    network = await open("1", false);
    await eventually(() => !programs().includes(pid), waitMs, "the former process ends");
    expect(programs().map(userOf)).toEqual([0]);
  });

  test("is replaced if the child that opens its ports has ended", async () => {
    const [pid = 0] = programs();
    process.kill(openerOf(pid), "SIGKILL");
    await eventually(() => !isAlive(pid), waitMs, "the process ends");
    expect((await network.process.update(plan)).closed).toEqual([]);
  });

  test("gives up its ports and its tunnel when the data directory is deleted", async () => {
    const hasTunnel = (): boolean => /^\s*vx:/m.test(readFileSync(`/proc/${network.pid}/net/dev`, "utf8"));
    // A network of one worker has no tunnel, so another device gets its name.
    execFileSync("nsenter", ["-n", "-t", String(network.pid), "ip", "link", "add", "vx", "type", "bridge"]);
    expect(hasTunnel()).toBe(true);
    rmSync(directory, { recursive: true });
    await eventually(() => programs().length === 0 && !hasTunnel(), waitMs, "the process ends");
  });

  test("ends with its network", async () => {
    const pids = processesIn(directory).map(({ pid }) => pid);
    await Namespace.remove(directory);
    await eventually(() => !pids.some(isAlive) && processesIn(directory).length === 0, waitMs, "all processes end");
    await expect(buffer(client())).rejects.toMatchObject({ code: "ECONNREFUSED" });
  });
});
