/** The thread of `reflection.ts`. It gets encoded requests, and sends one encoded response for each. */

import { EventEmitter } from "node:events";
import { fileURLToPath } from "node:url";
import { parentPort } from "node:worker_threads";
import type { MethodDefinition } from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { ReflectionService } from "@grpc/reflection";
import { present } from "../base/assert.ts";
import type { Reflected } from "./reflection.ts";
import { protoPath } from "./wire.ts";

const port = present(parentPort, "this module runs in a thread");
const send = (response: Reflected): void => port.postMessage(response);

const healthPath = fileURLToPath(new URL("health.proto", import.meta.url));
// Each type contains the descriptors of all files, and the service would decode them once for each type.
const types = loadSync([protoPath, healthPath], { keepCase: true });
const service = new ReflectionService({ any: present(types["blixard.v1.Hello"], "the proto has a message Hello") });

// The package adds the same handler for each version of the protocol. One stream of the first serves all clients.
service.addToServer({
  addService(definition, implementation) {
    if (port.listenerCount("message") > 0) return;
    const method = definition["ServerReflectionInfo"] as MethodDefinition<object, object>;
    const write = (response: object): void => send(new Uint8Array(method.responseSerialize(response)));
    const stream = Object.assign(new EventEmitter(), { write });
    (implementation["ServerReflectionInfo"] as (call: unknown) => void)(stream);
    port.on("message", (request: Uint8Array) => {
      try {
        stream.emit("data", method.requestDeserialize(Buffer.from(request)));
      } catch {
        // The request is malformed.
        send(null);
      }
    });
  },
});
