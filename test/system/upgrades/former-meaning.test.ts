/**
 * Former programs keep their meaning. Recorded requests and commands go to daemons of 0.6.0 and of the present
 * release, and must have the same effects there. `former-calls.test.ts` compares only the form of answers.
 */

import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { runProgram } from "../../../src/cli/program/program.ts";
import { effectOf, type Topic } from "../../upgrade/cluster-effects.ts";
import { formerBuild } from "../../upgrade/former-build.ts";
import { recordedCommands } from "../../upgrade/recorded-commands.ts";
import { type Call, largeWorker, notReplayed, recordedRequests } from "../../upgrade/recorded-requests.ts";
import { variantsOf } from "../../upgrade/request-variants.ts";
import { steadyVms } from "../support/cluster.ts";
import { FormerClient } from "../support/former-client.ts";
import { type Json, programUnderTest } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
const { directory: former = "", missing } = await formerBuild();
const reason = missing === undefined ? "" : `: skipped, ${missing}`;
const protoFile = join(former, "src/transport/blixard.proto");

const mailServer = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
await once(mailServer, "listening");
afterAll(() => void mailServer.close());
const smtpServer = `smtp://127.0.0.1:${(mailServer.address() as AddressInfo).port}`;

/** A zero in this request resets the other sizes. */
const zeroCpus = 'Worker.Register (0), {"cpus":0,"memoryMib":512}';

/** The outcome and the effect of each request or command, by its title. */
type Effects = Record<string, Json>;

/** A cluster of one worker, and a client of the former release for it. `program`: by default the present one. */
async function startWorker(program?: string) {
  const node = await (await run.cluster(0)).make("n1");
  node.launchOptions = program === undefined ? steadyVms : { ...steadyVms, program };
  await node.start();
  const client = new FormerClient(protoFile, { keepsConnections: true });
  onTestFinished(() => client.close());
  const call = async ([method, fields]: Call): Promise<string> => {
    const request = { client: randomUUID(), sequence: 1, acknowledged: 1 };
    return (await client.call(node.address, method, { request, ...fields })).code;
  };
  const reset = async (): Promise<void> => {
    expect(await call(["Worker.Register", largeWorker])).toBe("OK");
    expect(await call(["Worker.SetAdmin", { node: "n1", admin: "active" }])).toBe("OK");
  };
  await call(["Cluster.Initialize", {}]);
  await reset();
  const effect = (topic: Topic, name: string) => effectOf(client, node.address, topic, name);
  return { address: node.address, call, reset, effect };
}

async function replayRequests(program?: string, onlyMethod?: string): Promise<Effects> {
  const { call, reset, effect } = await startWorker(program);
  const effects: Effects = {};
  let number = 0;
  for (const [at, sample] of recordedRequests("sample", 0).entries()) {
    if (onlyMethod !== undefined && sample.method !== onlyMethod) continue;
    for (const [variant, { title }] of variantsOf(sample.fields, sample.crossed).entries()) {
      const name = `x${(number += 1)}`;
      const { method, fixed, fields, crossed, before = [], topic } = recordedRequests(name, number, smtpServer)[at]!;
      for (const step of before) expect(await call(step), `${step[0]} before ${method}`).toMatch(/^(OK|NOT_FOUND)$/);
      const code = await call([method, { ...fixed, ...variantsOf(fields, crossed)[variant]!.fields }]);
      effects[`${method} (${at}), ${title}`] = { code, effect: await effect(topic, name) };
    }
    if (sample.topic === "worker") await reset();
  }
  return effects;
}

/** Runs the commands of the program in the directory `commands` within this process, because there are many. */
async function replayCommands(commands: string, daemon?: string): Promise<Effects> {
  const { address, effect } = await startWorker(daemon);
  const program =
    commands === programUnderTest ? { runProgram } : await import(join(commands, "dist/program/program.js"));
  const effects: Effects = {};
  for (const [topic, lines] of Object.entries(recordedCommands))
    for (const [at, line] of lines.entries()) {
      const exit = await withoutOutput(() => program.runProgram([...line.split(" "), "--addr", address], commands));
      effects[`${line} (${at})`] = { exit, effect: await effect(topic as Topic, "one") };
    }
  return effects;
}

async function withoutOutput(work: () => Promise<number>): Promise<number> {
  const discard = (...given: readonly Json[]): boolean => {
    given.find((one) => typeof one === "function")?.();
    return true;
  };
  const spies = [process.stdout, process.stderr].map((stream) => vi.spyOn(stream, "write").mockImplementation(discard));
  try {
    return await work();
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
}

test.skipIf(missing !== undefined)(`each change of 0.6.0 is replayed, or has a reason${reason}`, () => {
  const proto = readFileSync(protoFile, "utf8");
  const withId = [...proto.matchAll(/^message (\w+) \{[^}]*\bRequestId request\b/gm)].map(([, name]) => name);
  const changes = [...proto.matchAll(/^service (\w+) \{(.*?)^\}/gms)].flatMap(([, service, calls = ""]) =>
    [...calls.matchAll(/rpc (\w+)\((\w+)\)/g)].flatMap(([, call, request]) =>
      withId.includes(request) ? [`${service}.${call}`] : [],
    ),
  );
  const replayed = new Set(recordedRequests("sample", 0).map(({ method }) => method));
  expect([...replayed, ...Object.values(notReplayed).flat()].sort()).toEqual(changes.sort());
});

test.skipIf(missing !== undefined)(
  `requests of 0.6.0 keep their effects, also with zeros and missing fields${reason}`,
  async () => {
    const [before, pinned] = await Promise.all([replayRequests(former), replayRequests()]);
    // The one change, which is in the changelog: a VM with a disk is pinned also if the API creates it.
    const unpinned = (effects: Effects): Effects =>
      JSON.parse(JSON.stringify(effects), (key, it) => (key === "failover" && it === "never" ? undefined : it));
    const present = unpinned(pinned);
    expect(present).toEqual(unpinned(before));
    // No pin is lost.
    expect(pinned).toMatchObject(JSON.parse(JSON.stringify(before)));
    expect(present[zeroCpus].effect).toMatchObject({ memoryMib: 512, diskMib: "of the machine" });
    // A request that is refused in all variants would compare nothing.
    const methodOf = (title: string): string => title.split(",")[0]!;
    const accepted = Object.keys(before).filter((title) => before[title].code === "OK");
    expect(new Set(accepted.map(methodOf))).toEqual(new Set(Object.keys(before).map(methodOf)));
  },
);

test.skipIf(missing !== undefined)(
  `commands of 0.6.0 keep their effects, with the former command line and with the present one${reason}`,
  async () => {
    const before = await replayCommands(former, former);
    expect(await replayCommands(former)).toEqual(before);
    expect(await replayCommands(programUnderTest)).toEqual(before);
  },
);
