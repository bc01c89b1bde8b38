/** Commands that read all VMs or all disks, when these do not fit into one message. */

import { afterAll, beforeAll, expect, test } from "vitest";
import { volumePage } from "../../../../src/daemon/services/disks/volume-service.ts";
import { insecure } from "../../../../src/transport/access/credentials.ts";
import type { VmListRequest, VolumeListRequest } from "../../../../src/transport/messages.generated.ts";
import { type RunningServer, createServer } from "../../../../src/transport/server.ts";
import type { ServiceHandlers } from "../../../../src/transport/service.ts";
import { blixard } from "../captured.ts";

const namesOf = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, at) => String(at).padStart(63, "0"));

const details = JSON.stringify({ failover: "never", description: "d".repeat(4_000) });
const vms = namesOf(1_100).map((name) => ({ name, driver: "qemu", ownerName: "n2", desired: "running", details }));
const volumes = namesOf(7_000).flatMap((vm) =>
  ["disk", "in-sync", "kept"].map((state) => ({
    vm,
    state,
    uuid: "u".repeat(36),
    nodeId: "i".repeat(36),
    nodeName: vm,
  })),
);

async function listVms({ after }: VmListRequest) {
  const rest = vms.filter(({ name }) => name > (after ?? ""));
  return after === null ? { vms } : { vms: rest.slice(0, 500), truncated: rest.length > 500 };
}

const handlers = {
  cluster: { nodeStatus: async () => ({ program: { most: 9 } }) },
  kv: {},
  image: {},
  task: {},
  vm: { list: listVms, listVolumes: async ({ after }: VolumeListRequest) => volumePage(volumes, after) },
  service: { list: listVms },
  worker: { setAdmin: async () => ({ worker: { name: "n2", admin: "draining" } }) },
};

let server: RunningServer;
let addr: string;

beforeAll(async () => {
  server = await createServer({ node: "n1", security: insecure, handlers: handlers as unknown as ServiceHandlers });
  addr = await server.bind("127.0.0.1:0");
});
afterAll(() => server.close(0));

async function ask(line: string) {
  const outcome = await blixard(...line.split(" "), "--json", "--timeout", "100s", "--addr", addr);
  expect(outcome.exit, outcome.stderr).toBe(0);
  return outcome;
}

test("`export` has all VMs and services", async () => {
  const exported = JSON.parse((await ask("export")).stdout) as Record<string, object>;
  expect(Object.values(exported).map((kind) => Object.keys(kind).length)).toEqual([1_100, 1_100]);
});

test("`worker drain --dead` names the first pinned VMs, and counts the others", async () => {
  const { stderr } = await ask("worker drain n2 --dead --assert off --confirm n2");
  expect(stderr).toMatch(/may now fail over: 0+ \(should be running\), .*019 \(should be running\) and 1080 more\./);
});

test("`volume list` has each copy once", async () => {
  const listed = (JSON.parse((await ask("volume list")).stdout) as { volumes: typeof volumes }).volumes;
  const texts = (all: typeof volumes): string => all.map(({ vm, state }) => `${vm} ${state}`).join();
  expect(texts(listed) === texts(volumes)).toBe(true);
});

test("a client without support for pages gets all copies in one answer", () => {
  expect(volumePage(volumes, null).volumes).toHaveLength(volumes.length);
});
