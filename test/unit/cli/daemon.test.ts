import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import { realClock } from "../../../src/client/session/clock.ts";
import { UserError } from "../../../src/base/errors.ts";
import { insecure } from "../../../src/transport/access/credentials.ts";
import type { RequestId, VmView } from "../../../src/transport/messages.generated.ts";
import { type RunningServer, createServer } from "../../../src/transport/server.ts";
import type { ServiceHandlers } from "../../../src/transport/service.ts";
import type { Init } from "../../../src/transport/wire.ts";
import { blixard } from "./captured.ts";
import { FakeClock } from "../client/fake-clock.ts";

const web: Init<VmView> = {
  name: "web",
  uuid: "07458d67-01d3-456a-8306-2516eca169d5",
  driver: "process",
  cpus: 1,
  memoryMib: 128,
  image: "default",
  ownerId: "id-1",
  ownerName: "n1",
  desired: "running",
  observed: "running",
  generation: 1,
  changedIndex: 20,
  placement: JSON.stringify({ strategy: "manual", node: "id-1", score: 512, rejected: [] }),
};
const freshness = { nodeId: "id-1", appliedIndex: 20, stale: true };
const members = [
  { id: "id-1", name: "n1", address: "127.0.0.1:1", role: "voter" },
  { id: "id-2", name: "n2", address: "127.0.0.1:2", role: "" },
];

/** The next errors that the daemon returns for a create, and the request ids that it has received. */
const failures: UserError[] = [];
const requests: RequestId[] = [];
let seen: Init<VmView>[] = [];

const handlers = {
  cluster: {
    nodeStatus: async () => ({
      nodeId: "id-1",
      name: "n1",
      address: "127.0.0.1:1",
      program: { most: 9 },
      groups: [{ group: "meta", role: "follower", appliedIndex: 20, members }],
    }),
    clusterStatus: async () => ({ clusterId: "c", freshness, group: { group: "meta", members } }),
  },
  kv: {
    get: async ({ key }: { key: string }) => ({
      freshness,
      item: key === "/a" ? { key, value: "one\u001b[31m", version: 3 } : null,
    }),
    put: async ({ request }: { request: RequestId }) => {
      requests.push(request);
      const failure = failures.shift();
      if (failure !== undefined) throw failure;
      return { index: 7, version: 2 };
    },
  },
  vm: {
    list: async () => ({ vms: [web], freshness }),
    create: async () => ({ index: 19, vm: { ...web, observed: "pending", changedIndex: 19 } }),
    migrate: async () => ({ index: 21, vm: { ...web, movingTo: "id-2" } }),
    start: async () => ({ index: 21, vm: web }),
    resume: async () => ({ index: 21, vm: web }),
    get: async () => ({ vm: seen.shift() ?? web, freshness }),
    async *logs() {
      yield { text: Buffer.from("first\n") };
      yield { text: Buffer.from("second\n") };
    },
  },
  service: {},
  image: {},
  task: {},
  worker: {},
};

let server: RunningServer;
let addr: string;

beforeAll(async () => {
  server = await createServer({ node: "n1", security: insecure, handlers: handlers as unknown as ServiceHandlers });
  addr = await server.bind("127.0.0.1:0");
});
afterAll(() => server.close(0));

// The time of the command advances only while it waits for a retry, so the speed of the machine does not matter.
beforeEach(() => {
  const clock = new FakeClock();
  vi.spyOn(realClock, "now").mockImplementation(() => clock.now());
  vi.spyOn(realClock, "sleep").mockImplementation((ms) => clock.sleep(ms));
});
afterEach(() => vi.restoreAllMocks());

const ask = (...argv: readonly string[]) => blixard(...argv, "--addr", addr);

describe("answers", () => {
  test("are tables on stdout, with their freshness on stderr", async () => {
    const { exit, stdout, stderr } = await ask("vm", "list");
    expect({ exit, stdout }).toEqual({
      exit: 0,
      stdout: "NAME  STATE    OWNER  CPUS   MEMORY  IMAGE\nweb   running  n1        1  128 MiB  default\n",
    });
    expect(stderr).toMatch(/^warning: stale answer of unknown age: node id-1 reports no contact with a leader/);
  });

  test("are JSON with --json, with null for unknown values", async () => {
    const { stdout } = await ask("vm", "list", "--json");
    expect(JSON.parse(stdout)).toMatchObject({
      vms: [{ name: "web", pid: null, exit: null, failure: null, placement: { strategy: "manual", score: 512 } }],
      freshness: { nodeId: "id-1", appliedIndex: 20, stale: true },
    });
  });

  test("show a missing leader as none, and a role that was not reported as unknown (row M9)", async () => {
    expect((await ask("cluster", "status")).stdout).toMatch(/leader +none/);
    const { group } = JSON.parse((await ask("cluster", "status", "--json")).stdout);
    expect(group).toMatchObject({
      leaderId: null,
      leaderAddress: null,
      role: "unknown",
      members: [{ role: "voter" }, { role: "unknown" }],
    });
  });

  test("of kv get contain only the value; a missing key exits with 3", async () => {
    expect((await ask("kv", "get", "/a")).stdout).toBe("one\u001b[31m\n");
    expect((await ask("kv", "get", "/b")).exit).toBe(3);
  });

  test("of logs are the raw bytes, or one JSON object for each line", async () => {
    expect((await ask("vm", "logs", "web")).stdout).toBe("first\nsecond\n");
    expect((await ask("vm", "logs", "web", "--json")).stdout).toBe('{"text":"first\\n"}\n{"text":"second\\n"}\n');
  });

  test("of node list include nodes that do not answer", async () => {
    const { exit, stdout } = await ask("node", "list", "--json");
    expect(exit).toBe(0);
    expect(JSON.parse(stdout).nodes).toMatchObject([
      { name: "n1", reachable: true, role: "follower" },
      { name: "n2", reachable: false, role: "unknown", failure: expect.stringContaining("refused") },
    ]);
  });
});

describe("a write", () => {
  test("uses the same request id for all attempts", async () => {
    requests.length = 0;
    failures.push(new UserError("NO_LEADER", "no leader"), new UserError("OUTCOME_UNKNOWN", "the leader went away"));
    const { exit, stderr } = await ask("kv", "put", "/a", "1");
    expect(exit).toBe(0);
    expect(requests).toHaveLength(3);
    expect(new Set(requests.map(({ client }) => client)).size).toBe(1);
    expect(requests[0]).toMatchObject({ sequence: 1, acknowledged: 1, opened: null });
    // The daemon may have forgotten this id after many other sessions. `opened` prevents that it takes the repeated
    // request for a new one.
    expect(requests.slice(1)).toMatchObject([{ opened: 20 }, { opened: 20 }]);
    expect(stderr).toContain("waiting: no leader");
  });

  test.each([
    ["NO_LEADER", 4],
    ["OUTCOME_UNKNOWN", 5],
    ["CONFLICT", 6],
    ["MESSAGE_TOO_LARGE", 2],
    ["FAILED", 1],
  ] as const)("that ends in %s exits %i", async (code, status) => {
    failures.push(
      ...Array.from({ length: 100 }, () => new UserError(code, `it is ${code}`, { group: "meta", node: "id-1" })),
    );
    // The last attempt begins after 29.55 s. The rest of the time limit is real time for its answer.
    const { exit, stdout } = await ask("kv", "put", "/a", "1", "--timeout", "30500ms", "--json");
    const attempts = 100 - failures.splice(0).length;
    expect(attempts).toBe(status === 4 || status === 5 ? 34 : 1);
    expect(exit).toBe(status);
    expect(JSON.parse(stdout).error).toMatchObject({ code, node: "id-1", group: "meta" });
  });
});

describe("--wait", () => {
  test("ends when the VM is observed to run", async () => {
    seen = [
      { ...web, observed: "pending" },
      { ...web, observed: "starting" },
    ];
    const { exit, stdout, stderr } = await ask("vm", "create", "web", "--wait");
    expect(exit).toBe(0);
    expect(stdout).toBe("VM web created on n1: running\n");
    expect(stderr).toBe("VM web is about to run on n1\nVM web is starting on n1\n");
  });

  test("does not call a VM pending that a live migration has handed over", async () => {
    const moved = { ...web, ownerId: "id-2", ownerName: "n2" };
    seen = [{ ...moved, observed: "pending" }, moved];
    const { exit, stderr } = await ask("vm", "migrate", "web", "--live", "--wait");
    expect({ exit, stderr }).toEqual({ exit: 0, stderr: "VM web has moved to n2, where it does not run yet\n" });
  });

  test("ends with the driver's reason when it failed", async () => {
    seen = [{ ...web, observed: "failed", failure: "no kernel" }];
    const { exit, stderr } = await ask("vm", "create", "web", "--wait");
    expect(exit).toBe(1);
    expect(stderr).toContain("VM web failed on n1: no kernel");
  });

  test("times out with the last known state", async () => {
    seen = Array.from({ length: 100 }, () => ({ ...web, observed: "starting" }));
    const { exit, stderr } = await ask("vm", "create", "web", "--wait", "--timeout", "20s");
    expect(exit).toBe(5);
    expect(stderr).toContain("the last known state: VM web is starting on n1\n");
  });
});

test.each(["start", "start --wait", "resume", "resume --wait"])(
  "vm %s of a running VM reports no start",
  async (words) => {
    seen = [];
    expect(await ask("vm", ...words.split(" "), "web")).toEqual({
      exit: 0,
      stdout: "VM web is running on n1\n",
      stderr: "VM web was running already, so nothing was done\n",
    });
  },
);

test("cluster wait fails with what is missing", async () => {
  const { exit, stderr } = await ask("cluster", "wait", "--formed", "3", "--leader", "--timeout", "20s");
  expect(exit).toBe(5);
  expect(stderr).toContain("the cluster has no leader");
  expect(stderr).toContain("the cluster has 1 of 3 voters");
});
