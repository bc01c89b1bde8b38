/** Clients of the standard services for health and reflection, made from the protos of the gRPC project. */

import { once } from "node:events";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import type { Client, ClientReadableStream, MethodDefinition, ServiceDefinition } from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { service as healthService } from "grpc-health-check";

type AnyDefinition = MethodDefinition<object, object>;

export function askHealth(client: Client, name: "Check" | "List", request: object = {}): Promise<unknown> {
  const { path, requestSerialize, responseDeserialize } = healthService[name] as AnyDefinition;
  return new Promise((resolve, reject) => {
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, (error, response) =>
      error === null ? resolve(response) : reject(error),
    );
  });
}

export function watchHealth(client: Client, service: string): ClientReadableStream<object> {
  const { path, requestSerialize, responseDeserialize } = healthService["Watch"] as AnyDefinition;
  return client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, { service });
}

export interface Reflected {
  readonly listServicesResponse?: { readonly service: readonly { readonly name: string }[] };
  readonly fileDescriptorResponse?: { readonly fileDescriptorProto: readonly Buffer[] };
  readonly errorResponse?: { readonly errorCode: number };
}

const protos = join(dirname(createRequire(import.meta.url).resolve("@grpc/reflection")), "../proto/grpc/reflection");

/** Sends all requests on one stream, and returns the answers. */
export async function reflect(
  client: Client,
  version: "v1" | "v1alpha",
  requests: readonly object[],
): Promise<readonly Reflected[]> {
  const types = loadSync(join(protos, version, "reflection.proto"));
  const service = types[`grpc.reflection.${version}.ServerReflection`] as ServiceDefinition;
  const { path, requestSerialize, responseDeserialize } = service["ServerReflectionInfo"] as AnyDefinition;
  const stream = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
  const answers: Reflected[] = [];
  stream.on("data", (answer: Reflected) => answers.push(answer));
  for (const request of requests) stream.write(request);
  stream.end();
  await once(stream, "end");
  return answers;
}
