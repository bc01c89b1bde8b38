import { once } from "node:events";
import { setImmediate } from "node:timers/promises";
import { Client, Metadata, type ServiceError, credentials } from "@grpc/grpc-js";
import { expect, onTestFinished, test, vi } from "vitest";
import { UserError } from "../../../src/base/errors.ts";
import { connectClient, type Connection } from "../../../src/transport/client.ts";
import type { ServiceHandlers } from "../../../src/transport/service.ts";
import { errorOf, handlersOf, startRelay, startServer, until } from "./loopback.ts";
import type { VmListRequest } from "../../../src/transport/messages.generated.ts";

function clientOf(address: string, timeoutMs = 25_000): Connection {
  const client = connectClient(address, { timeoutMs });
  onTestFinished(() => client.close());
  return client;
}

async function served(given: Parameters<typeof handlersOf>[0], timeoutMs?: number): Promise<Connection> {
  return clientOf((await startServer(handlersOf(given))).address, timeoutMs);
}

test("the handler gets the request and its deadline, and the client gets the response", async () => {
  const get = vi.fn<ServiceHandlers["kv"]["get"]>((request) =>
    Promise.resolve({
      item: { key: request.key, value: "v", version: 2 ** 40 },
      freshness: { nodeId: "a", stale: true },
    }),
  );
  const client = await served({ kv: { get } }, 20_000);
  const response = await client.kv.get({ key: "k", read: { consistent: true } });
  expect(response).toEqual({
    freshness: { nodeId: "a", appliedIndex: 0, stale: true, lagMs: null },
    item: { key: "k", value: "v", version: 2 ** 40, createdIndex: 0, changedIndex: 0 },
  });
  const [request, context] = get.mock.calls[0] ?? [];
  expect(request).toEqual({ key: "k", read: { consistent: true, maxAgeMs: 0 } });
  expect(context?.deadlineMs).toBeGreaterThan(0);
  expect(context?.deadlineMs).toBeLessThanOrEqual(20_000);
});

test("missing fields have the value zero, and missing optional fields null", async () => {
  const compareAndSwap = vi.fn<ServiceHandlers["kv"]["compareAndSwap"]>(() => Promise.resolve({}));
  const client = await served({ kv: { compareAndSwap } });
  expect(await client.kv.compareAndSwap({ key: "k", ifVersion: 0 })).toEqual({ index: 0, version: 0 });
  expect(compareAndSwap.mock.calls[0]?.[0]).toEqual({
    request: null,
    key: "k",
    value: "",
    ifVersion: 0,
    ifValue: null,
  });
});

test("the client gets a UserError of the handler unchanged", async () => {
  const details = { node: "n1", group: "meta", leader: "127.0.0.1:7", next: "Ask ünser leader." };
  const client = await served({
    vm: { create: () => Promise.reject(new UserError("NOT_LEADER", "nicht hier: ü", details)) },
  });
  const error = await errorOf(client.vm.create({ name: "vm" }));
  expect([error.code, error.message, error.place]).toEqual(["NOT_LEADER", "nicht hier: ü", details]);
});

test("a handler that gives up because its client has left is no bug", async () => {
  let signal: AbortSignal | undefined;
  const list: ServiceHandlers["worker"]["list"] = (_request, context) => {
    signal = context.signal;
    return new Promise((_resolve, reject) => signal!.addEventListener("abort", () => reject(signal!.reason)));
  };
  const { address, reports } = await startServer(handlersOf({ worker: { list } }));
  const relay = await startRelay(address);
  const failed = errorOf(clientOf(relay.address).worker.list({}));
  await until(() => expect(signal).toBeDefined());
  const aborted = once(signal!, "abort");
  relay.cut();
  await Promise.all([failed, aborted]);
  await setImmediate();
  expect(reports).toEqual([]);
});

test("a bug in a handler is reported in full by the daemon, and the client gets a general error", async () => {
  const { address, reports } = await startServer(
    handlersOf({ worker: { list: () => Promise.reject(new Error("secret detail")) } }),
  );
  const error = await errorOf(clientOf(address).worker.list({}));
  expect(error.code).toBe("FAILED");
  expect(error.message).not.toContain("secret");
  expect(reports).toMatchObject([{ method: "/blixard.v1.Worker/List", error: { message: "secret detail" } }]);
});

test("an answer that cannot be encoded counts as a bug, and the client gets an error", async () => {
  const { address, reports } = await startServer(handlersOf({ kv: { put: () => Promise.resolve({ index: -1 }) } }));
  expect((await errorOf(clientOf(address, 5_000).kv.put({ key: "k" }))).code).toBe("FAILED");
  expect(reports).toMatchObject([{ method: "/blixard.v1.Kv/Put" }]);
});

test("a method that the daemon does not have fails with NOT_IMPLEMENTED", async () => {
  expect((await errorOf((await served({})).vm.list({}))).code).toBe("NOT_IMPLEMENTED");
});

test("a call to a closed port fails at once with UNREACHABLE and the address", async () => {
  const { address, close } = await startServer(handlersOf({}));
  await close();
  const error = await errorOf(clientOf(address).vm.list({}));
  expect([error.code, error.message]).toEqual([
    "UNREACHABLE",
    `no daemon can be reached at ${address}: the connection was refused`,
  ]);
  expect(error.place.next).toContain("`blixard init`");
});

test("if only one node can answer, the advice is not to ask another one", async () => {
  const { address, close } = await startServer(handlersOf({}));
  await close();
  const client = connectClient(address, { timeoutMs: 30_000, node: "n2" });
  const { place } = await errorOf(client.vm.list({}).finally(() => client.close()));
  expect(place.next).toContain("cluster health");
  expect(place.next).not.toContain("--addr");
});

test("a call without an answer in time fails with TIMEOUT, and the text for a write says that its outcome is unknown", async () => {
  const never = (): Promise<never> => new Promise(() => {});
  const client = await served({ kv: { put: never, get: never } });
  // The connection is established first. On a busy machine this may take longer than 50 ms, and the request would then
  // not be sent.
  expect((await errorOf(client.vm.list({}))).code).toBe("NOT_IMPLEMENTED");
  const write = await errorOf(client.kv.put({ key: "k" }, { timeoutMs: 50 }));
  expect([write.code, write.message]).toEqual(["TIMEOUT", expect.stringMatching(/within 50 ms: outcome unknown$/)]);
  const read = await errorOf(client.kv.get({ key: "k" }, { timeoutMs: 50 }));
  expect([read.code, read.message]).toEqual(["TIMEOUT", expect.stringMatching(/within 50 ms$/)]);
});

test("a time limit is shown in whole milliseconds", async () => {
  const client = await served({ kv: { get: () => new Promise(() => {}) } });
  expect((await errorOf(client.vm.list({}))).code).toBe("NOT_IMPLEMENTED");
  expect((await errorOf(client.kv.get({ key: "k" }, { timeoutMs: 49.941171 }))).message).toMatch(/within 50 ms$/);
});

test("no call that a viewer may make has an unknown outcome", async () => {
  const never = (): Promise<never> => new Promise(() => {});
  const cluster = { listBackups: never, listProjects: never, listNetworks: never, listUsers: never };
  const client = await served({ cluster, vm: { listSnapshots: never }, worker: { reservations: never } });
  expect((await errorOf(client.vm.list({}))).code).toBe("NOT_IMPLEMENTED");
  const { listBackups, listProjects, listNetworks, listUsers } = client.cluster;
  const calls = [
    listBackups,
    listProjects,
    listNetworks,
    listUsers,
    client.vm.listSnapshots,
    client.worker.reservations,
  ];
  const errors = await Promise.all(calls.map((call) => errorOf(call({}, { timeoutMs: 50 }))));
  for (const { message } of errors) expect(message).toMatch(/within 50 ms$/);
});

test("when the daemon stops, calls in progress end at once with an unknown outcome", async () => {
  let calls = 0;
  const never = (): Promise<never> => {
    calls += 1;
    return new Promise(() => {});
  };
  const { address, close } = await startServer(handlersOf({ kv: { put: never, get: never } }));
  const client = clientOf(address);
  const both = [errorOf(client.kv.put({ key: "k" })), errorOf(client.kv.get({ key: "k" }))];
  await until(() => expect(calls).toBe(2));
  await close();
  // The calls end long before their own deadline, which would give TIMEOUT.
  expect((await Promise.all(both)).map(({ code }) => code)).toEqual(["OUTCOME_UNKNOWN", "OUTCOME_UNKNOWN"]);
});

test("when the connection breaks, a write in progress has an unknown outcome, and a read fails with UNREACHABLE", async () => {
  let calls = 0;
  const never = (): Promise<never> => {
    calls += 1;
    return new Promise(() => {});
  };
  const { address } = await startServer(handlersOf({ kv: { put: never, get: never } }));
  const relay = await startRelay(address);
  const client = clientOf(relay.address);
  const both = [errorOf(client.kv.put({ key: "k" })), errorOf(client.kv.get({ key: "k" }))];
  await until(() => expect(calls).toBe(2));
  relay.cut();
  expect((await Promise.all(both)).map(({ code }) => code)).toEqual(["OUTCOME_UNKNOWN", "UNREACHABLE"]);
});

test("a call survives a pause of the daemon of two seconds, as on a busy machine", async () => {
  const get: ServiceHandlers["kv"]["get"] = async () => ({ item: { key: "k", value: "v" } });
  const put: ServiceHandlers["kv"]["put"] = async () => ({ index: 7, version: 1 });
  const relay = await startRelay((await startServer(handlersOf({ kv: { get, put } }))).address);
  const client = clientOf(relay.address, 60_000);
  await client.kv.get({ key: "k" });
  const release = relay.pause();
  const written = client.kv.put({ key: "k", value: "v" });
  setTimeout(release, 2_000);
  expect(await written).toMatchObject({ index: 7 });
});

test("the signal of a handler aborts when the client disconnects", async () => {
  let came = false;
  let aborted = false;
  const get: ServiceHandlers["kv"]["get"] = (_, { signal }) => {
    came = true;
    return new Promise(() => signal.addEventListener("abort", () => (aborted = true)));
  };
  const relay = await startRelay((await startServer(handlersOf({ kv: { get } }))).address);
  const call = errorOf(clientOf(relay.address).kv.get({ key: "k" }));
  await until(() => expect(came).toBe(true));
  expect(aborted).toBe(false);
  relay.cut();
  await call;
  await until(() => expect(aborted).toBe(true));
});

test("the signal of a handler aborts when the deadline of the call passes", async () => {
  const came: AbortSignal[] = [];
  const get: ServiceHandlers["kv"]["get"] = (_, { signal }) => {
    came.push(signal);
    return new Promise(() => {});
  };
  const client = await served({ kv: { get } });
  // On a slow machine, a short deadline may pass before the call arrives, so longer ones are tried.
  for (let timeoutMs = 50; came.length === 0; timeoutMs *= 2) await errorOf(client.kv.get({ key: "k" }, { timeoutMs }));
  await until(() => expect(came.every(({ aborted }) => aborted)).toBe(true));
});

test("requests and answers that are too large fail with MESSAGE_TOO_LARGE", async () => {
  const client = await served({
    kv: { put: () => Promise.resolve({}), get: () => Promise.resolve({ item: { value: "x".repeat(5e6) } }) },
  });
  expect((await errorOf(client.kv.put({ key: "k", value: "x".repeat(5e6) }))).code).toBe("MESSAGE_TOO_LARGE");
  expect((await errorOf(client.kv.get({ key: "k" }))).code).toBe("MESSAGE_TOO_LARGE");
});

test("a call ends with its error also if the error text is so long that it is truncated within a character", async () => {
  const refuse = (text: string): never => {
    throw new UserError("NOT_FOUND", text);
  };
  const client = await served({
    vm: {
      get: ({ name }) => refuse(name),
      async *logs({ name }) {
        yield refuse(name);
      },
    },
  });
  for (const name of ["😀".repeat(1500), `x${"😀".repeat(1500)}`]) {
    expect((await errorOf(client.vm.get({ name }))).code).toBe("NOT_FOUND");
    expect((await errorOf(client.vm.logs({ name })[Symbol.asyncIterator]().next())).code).toBe("NOT_FOUND");
  }
});

/** Sends bytes to a method and returns its error. */
async function sendBytes(address: string, path: string, bytes: Buffer): Promise<ServiceError> {
  const client = new Client(`ipv4:${address}`, credentials.createInsecure(), { "grpc.max_send_message_length": -1 });
  onTestFinished(() => client.close());
  const asIs = (value: Buffer): Buffer => value;
  return new Promise((resolve, reject) => {
    client.makeUnaryRequest(path, asIs, asIs, bytes, new Metadata(), { deadline: Date.now() + 25_000 }, (error) => {
      if (error === null) reject(new Error("an error was expected"));
      else resolve(error);
    });
  });
}

test("an invalid request, and one above 4 MiB, is refused with the reason", async () => {
  const put = vi.fn<ServiceHandlers["kv"]["put"]>(() => Promise.resolve({}));
  const { address, reports } = await startServer(handlersOf({ kv: { put } }));
  const malformed = await sendBytes(address, "/blixard.v1.Kv/Put", Buffer.from([0xff, 0xff]));
  expect([malformed.code, malformed.details]).toEqual([3, "the request is malformed: a message is cut short"]);
  const large = await sendBytes(address, "/blixard.v1.Kv/Put", Buffer.alloc(5 * 1024 * 1024));
  expect([large.code, large.details]).toEqual([8, expect.stringContaining("larger than max")]);
  expect([put.mock.calls, reports]).toEqual([[], []]);
});

test("a stream of logs ends with the logs, with an error, or when the client stops reading", async () => {
  let stopped = false;
  const client = await served({
    vm: {
      async *logs({ name, tail }, { signal }) {
        signal.addEventListener("abort", () => (stopped = true));
        if (name === "gone") throw new UserError("NOT_FOUND", "no such vm");
        for (let line = 0; line < tail; line++) yield { text: Buffer.from(`${line}\n`) };
        if (name === "endless") while (!signal.aborted) yield { text: Buffer.alloc(1000) };
      },
    },
  });
  let text = "";
  for await (const chunk of client.vm.logs({ name: "vm", tail: 100 })) text += chunk.text.toString();
  expect(text.split("\n")).toHaveLength(101);
  expect((await errorOf(client.vm.logs({ name: "gone" })[Symbol.asyncIterator]().next())).code).toBe("NOT_FOUND");
  for await (const chunk of client.vm.logs({ name: "endless" })) if (chunk.text.length > 0) break;
  await until(() => expect(stopped).toBe(true));
});

test.each([
  ["nonsense", "INVALID_ARGUMENT", "must have the form host:port"],
  ["127.0.0.1:99999", "INVALID_ARGUMENT", "the port must be"],
  ["192.0.2.1:7001", "INVALID_ARGUMENT", "not an address of this machine"],
  ["no-such-host.invalid:7001", "INVALID_ARGUMENT", "not an address of this machine"],
])("listening on %s is refused", async (address, code, message) => {
  const error = await errorOf(startServer(handlersOf({}), address));
  expect([error.code, error.message]).toEqual([code, expect.stringContaining(message)]);
});

test("listening on a port that is in use fails with PORT_IN_USE and the address", async () => {
  const { address } = await startServer(handlersOf({}));
  const error = await errorOf(startServer(handlersOf({}), address));
  expect([error.code, error.message]).toEqual([
    "PORT_IN_USE",
    `cannot listen on ${address}: another program uses this port`,
  ]);
});

test("the parts of a response arrive as one message, and an error after some of them is the whole answer", async () => {
  async function* list({ after }: VmListRequest) {
    yield { freshness: { appliedIndex: 7 } };
    yield { vms: [{ name: "a" }, { name: "b" }] };
    if (after === "fail") throw new UserError("MESSAGE_TOO_LARGE", "too many");
    yield { vms: [{ name: "c" }], truncated: true };
  }
  const { vm } = clientOf((await startServer(handlersOf({ vm: { list } }))).address);
  expect(await vm.list({})).toMatchObject({
    freshness: { appliedIndex: 7 },
    vms: [{ name: "a" }, { name: "b" }, { name: "c" }],
    truncated: true,
  });
  await expect(vm.list({ after: "fail" })).rejects.toMatchObject({ code: "MESSAGE_TOO_LARGE" });
});

test("a server can listen on IPv6 and on localhost", async () => {
  const vm = {
    async *list() {
      yield {};
    },
  };
  const six = await startServer(handlersOf({ vm }), "[::1]:0");
  expect(six.address).toMatch(/^\[::1\]:\d+$/);
  expect((await clientOf(six.address).vm.list({})).vms).toEqual([]);
  const local = await startServer(handlersOf({ vm }), "localhost:0");
  expect((await clientOf(local.address.replace("127.0.0.1", "localhost")).vm.list({})).vms).toEqual([]);
});
