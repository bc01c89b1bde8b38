/**
 * The standard service for health checks (`grpc.health.v1`). Everybody may call it, so it must be cheap from the first
 * call on. The package `grpc-health-check` parses its proto when it is loaded, which would stall the daemon.
 */

import { EventEmitter, once } from "node:events";
import { UserError } from "../../base/errors.ts";
import { ignore } from "../../base/os/expected-errors.ts";
import type { CallContext, StreamHandlers, UnaryHandlers } from "../service.ts";
import { type Init, type ReadMessage, type WriteMessage, method } from "../wire.ts";

const serving = 1;
const notServing = 2;
const serviceUnknown = 3;

interface HealthRequest {
  readonly service: string;
}
interface HealthResponse {
  readonly status: number;
}
interface HealthList {
  readonly statuses: readonly (HealthResponse & HealthRequest)[];
}

const readRequest: ReadMessage<HealthRequest> = (reader, end) => {
  let service = "";
  while (reader.at < end) {
    const tag = reader.uint();
    if (tag === 0x0a) service = reader.string("service");
    else reader.unknown(tag);
  }
  return { service };
};
const writeResponse: WriteMessage<HealthResponse> = (writer, { status = 0 }) => writer.uint(0x08, status);
const writeEntry: WriteMessage<HealthResponse & HealthRequest> = (writer, { service = "", status }) => {
  writer.string(0x0a, service);
  writer.nested(0x12, writeResponse, { status });
};
const writeList: WriteMessage<HealthList> = (writer, { statuses = [] }) => {
  for (const entry of statuses) writer.nested(0x0a, writeEntry, entry);
};

function ofClient(): never {
  throw new Error("blixard is not a client of the health service");
}

function healthMethod<Response, IsStream extends boolean>(
  name: string,
  isStream: IsStream,
  write: WriteMessage<Response>,
) {
  const path = `/grpc.health.v1.Health/${name}`;
  return method<HealthRequest, Response, false, IsStream>(
    path,
    { may: ["stranger"], project: "open" },
    [false, isStream],
    [ofClient, readRequest],
    [write, ofClient],
  );
}

export const healthMethods = {
  check: healthMethod<HealthResponse, false>("Check", false, writeResponse),
  list: healthMethod<HealthList, false>("List", false, writeList),
  watch: healthMethod<HealthResponse, true>("Watch", true, writeResponse),
};

/** Reports one status for the daemon, whose name is empty, and for each of its services. */
export class Health implements UnaryHandlers<typeof healthMethods>, StreamHandlers<typeof healthMethods> {
  readonly #names: readonly string[];
  readonly #changes = new EventEmitter().setMaxListeners(0);
  #status = notServing;

  constructor(services: readonly string[]) {
    this.#names = ["", ...services];
  }

  setServing(isServing: boolean): void {
    this.#status = isServing ? serving : notServing;
    this.#changes.emit("change");
  }

  async check({ service }: HealthRequest): Promise<Init<HealthResponse>> {
    if (this.#names.includes(service)) return { status: this.#status };
    throw new UserError("NOT_FOUND", `there is no service ${JSON.stringify(service.slice(0, 100))}`, {
      next: "Leave the name empty to check the whole daemon.",
    });
  }

  async list(): Promise<Init<HealthList>> {
    return { statuses: this.#names.map((service) => ({ service, status: this.#status })) };
  }

  async *watch({ service }: HealthRequest, { signal }: CallContext): AsyncGenerator<Init<HealthResponse>> {
    for (let sent = 0; !signal.aborted;) {
      const status = this.#names.includes(service) ? this.#status : serviceUnknown;
      if (status === sent) await once(this.#changes, "change", { signal }).catch(ignore("AbortError"));
      else yield { status };
      sent = status;
    }
  }
}
