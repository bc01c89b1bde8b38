import { X509Certificate } from "node:crypto";
import { Client, Metadata, credentials } from "@grpc/grpc-js";
import { expect, onTestFinished, test } from "vitest";
import {
  type Caller,
  administrator,
  callerField,
  secretField,
  sourceField,
  local,
  readCaller,
  readClient,
  stranger,
  writeCaller,
} from "../../../../src/transport/access/caller.ts";
import { type Connection, connectClient } from "../../../../src/transport/client.ts";
import { kvMethods } from "../../../../src/transport/messages.generated.ts";
import { hashOfKey } from "../../../../src/transport/tls/certificate.ts";
import { securityOfUser } from "../../../../src/transport/tls/user-security.ts";
import { createUserKeys } from "../../../../src/transport/tls/user-keys.ts";
import { clusterId, errorOf, handlersOf, startServer } from "../loopback.ts";
import { createAuthority, keysOf } from "../tls/test-keys.ts";
import type { Security } from "../../../../src/transport/access/security.ts";

const localAtN1 = { ...local, source: "local:n1" };

test.each<Caller>([
  stranger,
  { kind: "node", id: "n1" },
  { kind: "user", name: "ännä", role: "viewer", number: 7 },
  local,
])("the header for grpc-js keeps every field of a caller of kind $kind", (caller) => {
  expect(writeCaller(caller)).toMatch(/^[\x20-\x7e]+$/);
  expect(readCaller(writeCaller(caller))).toEqual(caller);
});

test("handlers get the caller of each call, also of calls that grpc-js serves", async () => {
  const callers: Caller[] = [];
  const { address } = await startServer(
    handlersOf({
      kv: {
        get: (_request, { caller }) => {
          callers.push(caller);
          return Promise.resolve({});
        },
        async *watch(_request, { caller }) {
          callers.push(caller);
          yield* [];
        },
      },
    }),
  );
  const client = connectClient(address, { timeoutMs: 5_000 });
  onTestFinished(() => client.close());
  await client.kv.get({ key: "k" });
  for await (const change of client.kv.watch({ prefix: "" })) expect(change).toBeUndefined();
  expect(callers).toEqual([localAtN1, localAtN1]);
});

test("a client cannot name its address, or that of a login", async () => {
  const callers: Caller[] = [];
  const get = (_request: unknown, { caller }: { caller: Caller }) => (callers.push(caller), Promise.resolve({}));
  const { address } = await startServer(handlersOf({ kv: { get } }));
  const client = new Client(address, credentials.createInsecure());
  onTestFinished(() => client.close());
  const metadata = new Metadata();
  metadata.set(sourceField, "192.0.2.7");
  const { path, requestSerialize, responseDeserialize } = kvMethods.get;
  const call = () =>
    new Promise((done) => client.makeUnaryRequest(path, requestSerialize, responseDeserialize, {}, metadata, done));
  expect(await call()).toBeNull();
  metadata.set(secretField, "secret");
  expect(await call()).not.toBeNull();
  expect(callers).toEqual([localAtN1]);
});

test("a client cannot choose its identity by this header", async () => {
  const callers: Caller[] = [];
  const { address } = await startServer(
    handlersOf({
      kv: {
        async *watch(_request, { caller }) {
          callers.push(caller);
          yield* [];
        },
      },
    }),
  );
  const client = new Client(address, credentials.createInsecure());
  onTestFinished(() => client.close());
  const metadata = new Metadata();
  metadata.set(callerField, writeCaller({ kind: "user", name: "eve", role: "admin", number: 7 }));
  const { path, requestSerialize, responseDeserialize } = kvMethods.watch;
  const answers = client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, {}, metadata);
  for await (const change of answers) expect(change).toBeUndefined();
  expect(callers).toEqual([localAtN1]);
});

test("a node names only users and local programs as its clients", () => {
  const node: Caller = { kind: "node", id: "n2" };
  const user: Caller = { kind: "user", name: "anna", role: "viewer", number: 7 };
  expect(readClient(node, writeCaller(user))).toEqual({ ...user, isForwarded: true });
  for (const text of [writeCaller(stranger), writeCaller({ kind: "node", id: "n3" }), "%", "anna"])
    expect(readClient(node, text)).toBeNull();
  for (const caller of [user, stranger, administrator]) expect(readClient(caller, writeCaller(user))).toBeNull();
});

test("a node names the client for whom it calls, and a user may not do so", async () => {
  const callers: Caller[] = [];
  const vm = {
    inspect: (_request: unknown, { caller }: { readonly caller: Caller }) => {
      callers.push(caller);
      return Promise.resolve({});
    },
    async *logs(_request: unknown, { caller }: { readonly caller: Caller }) {
      callers.push(caller);
      yield* [];
    },
  };
  const authority = createAuthority();
  const server = keysOf("n1", authority);
  const { address } = await startServer(handlersOf({ vm }), undefined, undefined, server);
  const anna: Caller = { kind: "user", name: "anna", role: "operator", number: 7 };
  const connectAs = (security: Security): Connection => {
    const connection = connectClient(address, { timeoutMs: 5_000, security, client: anna });
    onTestFinished(() => connection.close());
    return connection;
  };
  const node = connectAs(keysOf("n2", authority));
  await node.vm.inspect({ name: "web" });
  for await (const chunk of node.vm.logs({ name: "web" })) expect(chunk).toBeUndefined();
  const forwarded = { ...anna, isForwarded: true };
  expect(callers).toEqual([forwarded, forwarded]);

  const keys = createUserKeys("eve");
  const hash = hashOfKey(new X509Certificate(keys.cert).publicKey);
  server.users.set("eve", { keys: [hash], role: "admin", number: 8 });
  const eve = connectAs(securityOfUser(keys, { clusterId, authorities: [authority.certificate], nodeKeys: new Map() }));
  const { code, message } = await errorOf(eve.vm.inspect({ name: "web" }));
  expect([code, message]).toEqual(["FORBIDDEN", "only nodes may make calls for others"]);
  expect(callers).toHaveLength(2);
});
