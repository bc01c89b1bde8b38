/**
 * Random sequences of valid and damaged HTTP/2 frames, from a stranger and from a user, must not end a daemon, fill its
 * memory, or keep it from serving others (row R7).
 *
 * BLIXARD_FRAMES_SECONDS sets the duration. BLIXARD_SEED repeats the bytes of each connection, but not their timing.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setImmediate as turn } from "node:timers/promises";
import { type ConnectionOptions, type TLSSocket, connect, createSecureContext } from "node:tls";
import { expect, test } from "vitest";
import { seededRandom } from "../../../src/core/raft/random.ts";
import {
  FrameReader,
  errorCode,
  flag,
  frameOf,
  frameType,
  preface,
  settingsFrame,
} from "../../../src/transport/http2/frames.ts";
import { openSession } from "../../../src/transport/session.ts";
import { seed } from "../../seeds.ts";
import { steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { succeeded } from "../support/program.ts";
import { RandomFrames } from "../support/random-frames.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const durationMs = 1000 * Number(process.env["BLIXARD_FRAMES_SECONDS"] ?? 5);
/** A slow machine takes longer instead of testing less. */
const fewestConnections = 300;
const concurrentConnections = 8;
/** Most of this is garbage that V8 has not collected yet. */
const mostGrowthMib = 256;
/** A damaged length can hide a ping from the daemon, so the client waits no longer than this for its answer. */
const pingPatienceMs = 300;
const ownPing = Buffer.from("own ping");

type Party = "stranger" | "user";

/** Counts of what the daemon has sent to a party, which show that the frames get far enough. */
class Answers {
  connections = 0;
  ownData = 0;
  relayedData = 0;
  streamErrors = 0;
  connectionErrors = 0;
}

/** Returns the options for TLS of both parties. The stranger has no certificate. */
async function optionsOfParties(node: TestNode): Promise<Record<Party, ConnectionOptions>> {
  const token = succeeded(await node.cli(["user", "add", "anna", "--role", "operator"])).stdout.trim();
  const environment = { XDG_CONFIG_HOME: join(run.directory, "config") };
  succeeded(await run.cli(["login", node.address, "--token", token, "--context", "anna"], { environment }));
  const read = (file: string): Buffer => readFileSync(join(run.directory, "config/blixard/contexts/anna", file));
  const port = Number(node.address.split(":")[1]);
  const common = { host: "127.0.0.1", port, ALPNProtocols: ["h2"], rejectUnauthorized: false };
  return {
    stranger: { ...common, secureContext: createSecureContext() },
    user: { ...common, secureContext: createSecureContext({ key: read("key.pem"), cert: read("cert.pem") }) },
  };
}

/** Counts the frames of the daemon, and returns a list to which their violations of the protocol are added. */
function watchAnswers(socket: TLSSocket, relayed: ReadonlySet<number>, answers: Answers): readonly string[] {
  const violations: string[] = [];
  const ended = new Set<number>();
  const reader = new FrameReader((type, flags, stream, bytes, at, end) => {
    if (type === frameType.data || type === frameType.headers) {
      if (ended.has(stream)) violations.push(`a frame of type ${type} after the end of stream ${stream}`);
      if ((flags & flag.endStream) !== 0) ended.add(stream);
      if (type === frameType.data) answers[relayed.has(stream) ? "relayedData" : "ownData"] += 1;
    } else if (type === frameType.reset) {
      ended.add(stream);
      if (bytes.readUInt32BE(at) === errorCode.protocol) answers.streamErrors += 1;
    } else if (type === frameType.goAway) {
      answers.connectionErrors += 1;
      if (bytes.readUInt32BE(at + 4) === errorCode.internal) violations.push("an internal error");
    } else if (type === frameType.ping && ownPing.equals(bytes.subarray(at, end))) socket.emit("pong");
  }, 2 ** 20);
  socket.on("data", (bytes: Buffer) => reader.read(bytes));
  return violations;
}

/** Waits until the daemon has read all frames so far. Resolves to false if it does not answer. */
function ping(socket: TLSSocket): Promise<boolean> {
  if (!socket.writable) return Promise.resolve(false);
  return new Promise((resolve) => {
    const settle = (isAnswered: boolean): void => {
      clearTimeout(timer);
      socket.off("pong", yes).off("close", no);
      resolve(isAnswered);
    };
    const yes = (): void => settle(true);
    const no = (): void => settle(false);
    const timer = setTimeout(no, pingPatienceMs);
    socket.on("pong", yes).on("close", no);
    socket.write(frameOf(frameType.ping, 0, 0, ownPing));
  });
}

/** Sends the frames of one connection in random portions, and closes it in a random way. */
async function sendFrames(options: ConnectionOptions, drawn: RandomFrames, answers: Answers): Promise<void> {
  const frames = [...drawn.frames()];
  const socket = connect(options).setNoDelay(true);
  const closed = new Promise((resolve) => socket.on("error", () => {}).on("close", resolve));
  const violations = watchAnswers(socket, drawn.relayed, answers);
  await Promise.race([closed, new Promise((resolve) => socket.once("secureConnect", resolve))]);
  if (socket.writable) answers.connections += 1;
  const flushRate = drawn.one([0, 0.1, 0.5]);
  let waits = true;
  let portion = [preface, settingsFrame([])];
  for (const frame of frames) {
    portion.push(frame);
    if (!drawn.chance(flushRate)) continue;
    socket.write(Buffer.concat(portion));
    portion = [];
    if (drawn.chance(0.3) && waits) waits = await ping(socket);
    else await turn();
  }
  socket.write(Buffer.concat(portion));
  if (drawn.chance(0.7) && waits) await ping(socket);
  if (drawn.chance(0.5)) socket.destroy();
  else socket.destroySoon();
  await closed;
  expect(violations).toEqual([]);
}

async function expectService(node: TestNode, sequence: number): Promise<void> {
  const request = { client: "honest", sequence, acknowledged: sequence - 1 };
  await node.ask((client) => client.kv.put({ request, key: "/honest", value: String(sequence) }));
  const { item } = await node.ask((client) => client.kv.get({ key: "/honest", read: { consistent: true } }));
  expect(item?.value).toBe(String(sequence));
}

function memoryMib({ pid }: TestNode, field: "VmRSS" | "VmHWM"): number {
  const [, kibibytes] = new RegExp(`^${field}:\\s+(\\d+)`, "m").exec(readFileSync(`/proc/${pid}/status`, "utf8")) ?? [];
  return Math.round(Number(kibibytes) / 1024);
}

async function expectNothingOpen({ address }: TestNode): Promise<true> {
  const metrics = await (await fetch(`http://${address}/metrics`)).text();
  expect(metrics).toMatch(/^blixard_connections\{.*"local"/m);
  const open = metrics.match(/^blixard_(?:rpc_streams\{.*|connections\{.*"(?:stranger|user)".*) [1-9]\d*$/gm);
  if (open !== null) throw new Error(open.join("\n"));
  return true;
}

test(`a daemon survives random frames, seed ${seed}`, { timeout: durationMs + 1_200_000 }, async () => {
  const node = (await run.cluster(1, steadyLeader)).any;
  const options = await optionsOfParties(node);
  // More data than a client accepts at once if it does not send window updates.
  const session = openSession(node.address, { timeoutMs: 60_000 });
  await Promise.all(Array.from({ length: 20 }, (_, at) => session.put(`/large/${at}`, "v".repeat(4_000))));
  session.close();
  const beforeMib = memoryMib(node, "VmRSS");
  const answers = { stranger: new Answers(), user: new Answers() };
  const endMs = performance.now() + durationMs;
  let begun = 0;
  let served = 0;
  let honest = Promise.resolve();
  const connectRepeatedly = async (): Promise<void> => {
    while (begun < fewestConnections || performance.now() < endMs) {
      const number = (begun += 1);
      const party = number % 2 === 0 ? "stranger" : "user";
      const drawn = new RandomFrames(seededRandom(seed * 1_009 + number), party === "stranger");
      await sendFrames(options[party], drawn, answers[party]);
      if (!node.isUp) throw new Error(`the daemon has ended near connection ${number}\n${node.log.slice(-3000)}`);
      if (number % 20 === 0) await (honest = honest.then(() => expectService(node, (served += 1))));
    }
  };
  await Promise.all(Array.from({ length: concurrentConnections }, connectRepeatedly));
  await eventually(() => expectNothingOpen(node), 60_000, "the calls and connections of both parties have ended");
  await expectService(node, served + 1);
  const peakMib = memoryMib(node, "VmHWM");
  if (process.env["BLIXARD_FRAMES_SECONDS"] !== undefined)
    process.stdout.write(`${JSON.stringify({ node: process.version, seed, answers, served, beforeMib, peakMib })}\n`);
  expect(peakMib - beforeMib).toBeLessThan(mostGrowthMib);
  expect(node.log).not.toMatch(/"level":"error"|Warning/);
  for (const counts of Object.values(answers)) expect(Object.values(counts), JSON.stringify(answers)).not.toContain(0);
});
