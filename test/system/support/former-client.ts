/** A gRPC client made from the .proto file of a former release, like the programs of users. It records every answer. */

import {
  type ClientDuplexStream,
  type ClientReadableStream,
  type GrpcObject,
  type ServiceClientConstructor,
  type ServiceError,
  credentials,
  loadPackageDefinition,
} from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { type Fields, fieldsOf } from "../../upgrade/json-fields.ts";
import { eventually } from "./eventually.ts";
import type { Json } from "./program.ts";

/** The result of a call: `OK` or the error code, and the fields of all messages. */
export interface CallOutcome {
  readonly code: string;
  readonly messages: readonly Json[];
}

/** Temporary errors of a daemon that has just started or is changing its members. */
const passing = ["NO_LEADER", "NOT_LEADER", "CHANGE_PENDING"];
const callMs = 60_000;

export class FormerClient {
  readonly #services: Readonly<Record<string, ServiceClientConstructor>>;
  readonly #answers = new Map<string, CallOutcome[]>();

  /** The open connections by address and service; null if each call has its own. */
  readonly #kept: Map<string, Json> | null;

  /** `keepsConnections` is for many calls. Such a client needs `close`. */
  constructor(protoFile: string, { keepsConnections = false } = {}) {
    this.#kept = keepsConnections ? new Map() : null;
    // Messages contain only the fields that were sent.
    const loaded = loadPackageDefinition(loadSync(protoFile, { longs: Number, defaults: false }));
    const { v1 } = loaded["blixard"] as { v1: GrpcObject };
    this.#services = Object.fromEntries(
      Object.entries(v1).filter((entry): entry is [string, ServiceClientConstructor] => "service" in entry[1]),
    );
  }

  /** The codes of all calls in order, and the fields of all answers, by method. */
  get answers(): Readonly<Record<string, { readonly codes: readonly string[]; readonly fields: Fields }>> {
    return Object.fromEntries(
      [...this.#answers].map(([method, calls]) => [
        method,
        {
          codes: calls.map(({ code }) => code),
          fields: fieldsOf(calls.flatMap(({ messages }) => messages.map(withoutText))),
        },
      ]),
    );
  }

  /**
   * Calls a method such as `Kv.Put` of the daemon at `address`. If the method takes a stream, all `requests` are sent.
   */
  async call(address: string, method: string, ...requests: readonly Json[]): Promise<CallOutcome> {
    const outcome = await eventually(
      async () => {
        const latest = await this.#callOnce(address, method, requests);
        if (passing.includes(latest.code)) throw new Error(latest.code);
        return latest;
      },
      callMs,
      `${method} is answered`,
    );
    this.#answers.set(method, [...(this.#answers.get(method) ?? []), outcome]);
    return outcome;
  }

  close(): void {
    for (const client of this.#kept?.values() ?? []) client.close();
  }

  #callOnce(address: string, name: string, requests: readonly Json[]): Promise<CallOutcome> {
    const [service = "", method = ""] = name.split(".");
    const constructor = this.#services[service]!;
    const definition = constructor.service[method]!;
    const key = `${address} ${service}`;
    const client: Json = this.#kept?.get(key) ?? new constructor(address, credentials.createInsecure());
    this.#kept?.set(key, client);
    const options = { deadline: Date.now() + callMs };
    const messages: Json[] = [];
    return new Promise<CallOutcome>((resolve) => {
      const end = (error: ServiceError | null): void =>
        resolve({ code: error === null ? "OK" : codeOf(error), messages });
      if (!definition.responseStream) {
        client[method](requests[0], options, (error: ServiceError | null, response: Json) => {
          if (error === null) messages.push(response);
          end(error);
        });
        return;
      }
      const stream: ClientReadableStream<Json> = definition.requestStream
        ? client[method](options)
        : client[method](requests[0], options);
      stream
        .on("data", (message) => messages.push(...(name === "Kv.Session" ? answersIn(message) : [message])))
        .on("error", end)
        .on("end", () => end(null));
      if (!definition.requestStream) return;
      const duplex = stream as ClientDuplexStream<Json, Json>;
      for (const request of requests) duplex.write(request);
      duplex.end();
    }).finally(() => this.#kept ?? client.close());
  }
}

/** Which answers of a session share a message depends on their timing. */
function answersIn({ more = [], ...first }: Json): readonly Json[] {
  return [first, ...more];
}

/** Returns blixard's error code, which the daemon sends in addition to that of gRPC. */
function codeOf({ code, metadata }: ServiceError): string {
  const [detail] = metadata.get("blixard-error-bin");
  return detail === undefined ? `gRPC ${code}` : (JSON.parse(detail.toString()) as { code: string }).code;
}

/** Parses JSON in text fields, so that its fields are compared as well. */
function withoutText(value: Json): Json {
  if (typeof value === "string" && /^[[{]/.test(value)) return JSON.parse(value);
  if (Array.isArray(value)) return value.map(withoutText);
  if (value === null || typeof value !== "object" || ArrayBuffer.isView(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, withoutText(field)]));
}
