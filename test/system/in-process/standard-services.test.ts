/** The services for health and reflection, as generic tools such as `grpcurl` use them. */

import { once } from "node:events";
import { Client, type ServiceDefinition, credentials, status } from "@grpc/grpc-js";
import { loadFileDescriptorSetFromBuffer, loadSync } from "@grpc/proto-loader";
import { expect, onTestFinished, test } from "vitest";
import { vmMethods } from "../../../src/transport/messages.generated.ts";
import { encode, protoPath } from "../../../src/transport/wire.ts";
import { handlersOf, startServer, until } from "../../unit/transport/loopback.ts";
import { type Reflected, askHealth, reflect, watchHealth } from "../../unit/transport/standard-clients.ts";

// Services have methods; messages and enumerations have descriptors.
const names = Object.entries(loadSync(protoPath)).flatMap(([name, type]) =>
  "fileDescriptorProtos" in type ? [] : [name],
);

async function served() {
  const { address, server, reports } = await startServer(handlersOf({}));
  const client = new Client(`ipv4:${address}`, credentials.createInsecure());
  onTestFinished(() => client.close());
  return { client, server, reports };
}

test("the health service shows whether the daemon serves", async () => {
  const { client, server } = await served();
  expect(names).toContain("blixard.v1.Kv");
  for (const expected of ["NOT_SERVING", "SERVING"]) {
    const all = ["", ...names];
    for (const service of all) expect(await askHealth(client, "Check", { service })).toEqual({ status: expected });
    expect(await askHealth(client, "List")).toEqual({
      statuses: Object.fromEntries(all.map((name) => [name, { status: expected }])),
    });
    server.setServing(true);
  }
  await expect(askHealth(client, "Check", { service: "other" })).rejects.toMatchObject({ code: status.NOT_FOUND });
});

test("a watcher of the health gets each change, and an unknown service stays unknown", async () => {
  const { client, server } = await served();
  const seen = ["", "other"].map((service) => {
    const statuses: string[] = [];
    const stream = watchHealth(client, service).on("error", () => {});
    stream.on("data", (answer: { status: string }) => statuses.push(answer.status));
    onTestFinished(() => stream.cancel());
    return statuses;
  });
  await until(() => expect(seen).toEqual([["NOT_SERVING"], ["SERVICE_UNKNOWN"]]));
  server.setServing(true);
  await until(() => expect(seen[0]).toHaveLength(2));
  server.setServing(false);
  await until(() => expect(seen).toEqual([["NOT_SERVING", "SERVING", "NOT_SERVING"], ["SERVICE_UNKNOWN"]]));
});

/** Makes a client of the service from nothing but the answer of reflection. */
function serviceIn(answer: Reflected | undefined, name: string): ServiceDefinition {
  const files = answer?.fileDescriptorResponse?.fileDescriptorProto ?? [];
  const set = encode((writer) => files.forEach((file) => writer.bytes(0x0a, file)), null);
  return loadFileDescriptorSetFromBuffer(set, { keepCase: true })[name] as ServiceDefinition;
}

test.each(["v1", "v1alpha"] as const)("reflection %s describes all services and that for health", async (version) => {
  const [list, vm, health, unknown] = await reflect((await served()).client, version, [
    { listServices: "" },
    { fileContainingSymbol: "blixard.v1.Vm" },
    { fileContainingSymbol: "grpc.health.v1.Health" },
    { fileContainingSymbol: "other" },
  ]);
  const listed = list?.listServicesResponse?.service.map(({ name }) => name);
  expect(listed?.toSorted()).toEqual([...names, "grpc.health.v1.Health"].toSorted());
  // Fields have the names that the proto gives them.
  const request = serviceIn(vm, "blixard.v1.Vm")["Create"]?.requestSerialize({ memory_mib: 64 }) as Buffer;
  expect(vmMethods.create.requestDeserialize(request).memoryMib).toBe(64);
  expect(Object.keys(serviceIn(health, "grpc.health.v1.Health"))).toContain("Check");
  // Tools that are written in Go refuse a map whose entries have another name.
  expect(String(health?.fileDescriptorResponse?.fileDescriptorProto[0])).toContain("StatusesEntry");
  expect(unknown?.errorResponse?.errorCode).toBe(status.NOT_FOUND);
});

test("a malformed request for reflection ends its own stream only", async () => {
  const { client, reports } = await served();
  const asIs = (bytes: Buffer): Buffer => bytes;
  const stream = client.makeBidiStreamRequest("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", asIs, asIs);
  const other = reflect(client, "v1", [{ listServices: "" }]);
  stream.write(Buffer.from([0x0f]));
  expect((await once(stream.resume(), "error"))[0]).toMatchObject({ code: status.INVALID_ARGUMENT });
  expect(await other).toHaveLength(1);
  expect(reports).toEqual([]);
});
