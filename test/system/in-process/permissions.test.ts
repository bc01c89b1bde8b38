import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { status } from "@grpc/grpc-js";
import { expect, onTestFinished, test } from "vitest";
import type { Caller } from "../../../src/transport/access/caller.ts";
import { connectClient } from "../../../src/transport/client.ts";
import { readProjectAccess, readRequirements } from "../../../src/transport/generate-schema.ts";
import { errorCode, flag, frameOf, frameType, headerFrames } from "../../../src/transport/http2/frames.ts";
import { headerBlock } from "../../../src/transport/http2/header-block.ts";
import type { MessageStream } from "../../../src/transport/http2/message-stream.ts";
import { createServer } from "../../../src/transport/server.ts";
import type { ServiceHandlers } from "../../../src/transport/service.ts";
import { hashOfKey } from "../../../src/transport/tls/certificate.ts";
import { securityOfUser } from "../../../src/transport/tls/user-security.ts";
import { createUserKeys } from "../../../src/transport/tls/user-keys.ts";
import { protoPath } from "../../../src/transport/wire.ts";
import { calls } from "../support/call-table.ts";
import { type RawClient, rawClient, requestFields } from "../../unit/transport/http2/raw-client.ts";
import { clusterId, errorOf, until } from "../../unit/transport/loopback.ts";
import { createAuthority, keysOf } from "../../unit/transport/tls/test-keys.ts";
import type { Security } from "../../../src/transport/access/security.ts";

const callers = {
  stranger: { kind: "stranger" },
  node: { kind: "node", id: "n2" },
  former: { kind: "former", id: "n3" },
  viewer: { kind: "user", name: "anna", role: "viewer", number: 7 },
  operator: { kind: "user", name: "anna", role: "operator", number: 7 },
  admin: { kind: "user", name: "anna", role: "admin", number: 7 },
  // The Unix socket does not ask who connects.
  socket: { kind: "stranger" },
  web: { kind: "web" },
  open: { kind: "local", role: "admin", mayBeNode: true },
} satisfies Record<string, Caller>;

const methods = Object.entries(calls).map(([name, { may }]) => ({ name, allowed: new Set(may.split(" ")) }));

test("the table has every method of the proto", () => {
  const proto = [...readRequirements(readFileSync(protoPath, "utf8")).keys()];
  expect(methods.map(({ name }) => name).toSorted()).toEqual(proto.toSorted());
});

test("the generator refuses a method without a role or with an unknown one", () => {
  const proto = (end: string): string => `service Kv {\n  rpc Get(A) returns (B);${end}\n}`;
  expect(readRequirements(proto("  // may: node, viewer"))).toEqual(new Map([["Kv.Get", ["node", "viewer"]]]));
  for (const end of ["", "  // reads a key", "  // may: ", "  // may: root", "  // may: viewer,operator"])
    expect(() => readRequirements(proto(end))).toThrow("Kv.Get ends with a comment");
});

test("each method declares what it means for a user of projects", () => {
  const declared = readProjectAccess(readFileSync(protoPath, "utf8"));
  expect(methods.map(({ name }) => name).filter((name) => !declared.has(name))).toEqual([]);
});

test("the generator refuses an unknown declaration for users of projects", () => {
  const proto = (end: string): string => `service Vm {\n  rpc Get(A) returns (B);  // may: viewer${end}\n}`;
  expect(readProjectAccess(proto("; project: vm new_name"))).toEqual(new Map([["Vm.Get", "vm newName"]]));
  for (const end of [";", "; project: all", "; project: vm", "; projects: open"])
    expect(() => readProjectAccess(proto(end))).toThrow("Vm.Get declares");
});

/** Serves all methods to `caller`. `reached` gets the name of each method whose handler is called. */
function serveTo(caller: Caller): Promise<Served> {
  return serve({ kind: "insecure", identify: () => caller });
}

interface Served {
  readonly address: string;
  readonly socket: string;
  readonly reached: Set<string>;
}

async function serve(security: Security): Promise<Served> {
  const reached = new Set<string>();
  const reach = (service: string, name: string): void => {
    reached.add(`${service}.${name.charAt(0).toUpperCase()}${name.slice(1)}`);
  };
  const answer = (service: string, name: string) => (stream: MessageStream) => {
    reach(service, name);
    stream.listen({ message: () => {}, ended: () => {}, failed: () => {} });
    stream.end();
  };
  const handlers = (service: string): object =>
    new Proxy(
      {},
      {
        // Handlers of streams must return an iterable, those of other methods a promise.
        get: (_target, name) => () => {
          reach(service, String(name));
          const result = Promise.resolve({});
          return Object.assign(result, { async *[Symbol.asyncIterator]() {}, ended: () => {} });
        },
      },
    );
  const names = ["cluster", "kv", "vm", "service", "task", "worker", "image"];
  const server = await createServer({
    node: "n1",
    security,
    handlers: Object.fromEntries(
      names.map((name) => [name, handlers(name.charAt(0).toUpperCase() + name.slice(1))]),
    ) as unknown as ServiceHandlers,
  });
  server.servePeers({ connect: answer("Peer", "connect"), pullSnapshot: answer("Peer", "pullSnapshot") });
  onTestFinished(() => server.close(0));
  const address = await server.bind("127.0.0.1:0");
  return { address, socket: await server.bindSocket(address), reached };
}

/** Calls the method with an empty message, and returns the status. */
async function call(client: RawClient, stream: number, path: string): Promise<string> {
  client.send(
    headerFrames(stream, 0, headerBlock(requestFields(path))),
    frameOf(frameType.data, flag.endStream, stream, Buffer.alloc(5)),
  );
  await until(() => expect(client.statusOf(stream)).not.toBe(undefined));
  return client.statusOf(stream)!;
}

/** Calls each method once, and compares those that answer with the table. */
async function expectRights(client: RawClient, name: string, reached: Set<string>): Promise<void> {
  const statuses: string[] = [];
  // A stranger has one call at a time.
  for (const method of methods) {
    statuses.push(await call(client, 2 * statuses.length + 1, `/blixard.v1.${method.name.replace(".", "/")}`));
    // It has the handler of the method that follows it.
    if (method.name === "Vm.WriteChunks" && reached.delete("Vm.WriteDisk")) reached.add(method.name);
  }
  const refused = String(name === "stranger" ? status.UNAUTHENTICATED : status.PERMISSION_DENIED);
  expect(statuses.map((code) => code === refused)).toEqual(methods.map(({ allowed }) => !allowed.has(name)));
  expect([...reached].toSorted()).toEqual(
    methods.flatMap((method) => (method.allowed.has(name) ? [method.name] : [])).toSorted(),
  );
}

test.each(Object.entries(callers))(
  "caller %s reaches exactly the handlers that its role allows",
  async (name, caller) => {
    const { address, socket, reached } = await serveTo(caller);
    await expectRights(rawClient(name === "socket" ? socket : address), name, reached);
  },
);

test.each(["stranger", "node", "former", "viewer", "operator", "admin"] as const)(
  "a key of kind %s gives exactly these rights by TLS",
  async (name) => {
    const authority = createAuthority();
    const server = keysOf("n1", authority);
    const { address, reached } = await serve(server);
    if (name === "former") server.former.add("n3");
    if (name === "node" || name === "former") {
      const security = keysOf(name === "node" ? "n2" : "n3", authority);
      return expectRights(rawClient(address, security), name, reached);
    }
    const keys = createUserKeys("anna");
    const hash = hashOfKey(new X509Certificate(keys.cert).publicKey);
    if (name !== "stranger") server.users.set("anna", { keys: [hash], role: name, number: 7 });
    const cluster = { clusterId, authorities: [authority.certificate], nodeKeys: new Map() };
    return expectRights(rawClient(address, securityOfUser(keys, cluster)), name, reached);
  },
);

test("every caller may check the health, and every user may read the schema", async () => {
  const reflection = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
  for (const [caller, expected] of [
    [callers.stranger, status.UNAUTHENTICATED],
    [callers.former, status.PERMISSION_DENIED],
    [callers.viewer, status.OK],
    [callers.admin, status.OK],
  ] as const) {
    const client = rawClient((await serveTo(caller)).address);
    expect(await call(client, 1, "/grpc.health.v1.Health/Check")).toBe("0");
    expect(await call(client, 3, reflection)).toBe(String(expected));
  }
});

test("every caller gets UNIMPLEMENTED for an unknown method, so that a newer client can detect an older daemon", async () => {
  const client = rawClient((await serveTo(callers.stranger)).address);
  expect(await call(client, 1, "/blixard.v1.Vm/Teleport")).toBe(String(status.UNIMPLEMENTED));
});

test("a request with two paths is refused", async () => {
  const { address, reached } = await serveTo(callers.viewer);
  const client = rawClient(address);
  const fields = [{ name: ":path", value: "/blixard.v1.Vm/Delete" }, ...requestFields("/blixard.v1.Vm/List")];
  client.send(headerFrames(1, flag.endStream, headerBlock(fields)));
  const reset = () => client.answers.find(({ type }) => type === frameType.reset);
  await until(() => expect(reset()?.payload.readUInt32BE(0)).toBe(errorCode.protocol));
  expect(reached.size).toBe(0);
});

test("the error names the caller and the role that it needs", async () => {
  const errors = await Promise.all(
    [callers.stranger, callers.viewer, callers.node].map(async (caller) => {
      const client = connectClient((await serveTo(caller)).address, { timeoutMs: 5_000 });
      onTestFinished(() => client.close());
      const { code, exit, message } = await errorOf(client.vm.forgetVolume({ vm: "db" }));
      return [code, exit, message];
    }),
  );
  expect(errors).toEqual([
    ["UNAUTHENTICATED", 1, "n1 does not know you"],
    ["FORBIDDEN", 1, "anna is viewer; vm forget-volume needs operator"],
    ["FORBIDDEN", 1, "n2 is a node; vm forget-volume needs operator"],
  ]);
});
