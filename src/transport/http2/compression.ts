/** Unpacks the messages of clients that compress them. The daemon itself compresses nothing. */

import { gunzip, inflate } from "node:zlib";
import { Metadata, status } from "@grpc/grpc-js";
import { maxMessageBytes } from "../channel.ts";
import type { Refusal } from "./message-stream.ts";

/** Resolves to the message, or to the reason why its stream must end. The work is done outside of the event loop. */
export type Unpack = (bytes: Buffer) => Promise<Buffer | Refusal>;

const algorithms = new Map([
  ["gzip", gunzip],
  ["deflate", inflate],
]);

/** Returns the function for a value of the header `grpc-encoding`; undefined if it names no known compression. */
export function unpackerOf(encoding: string): Unpack | undefined {
  const unpack = algorithms.get(encoding);
  if (unpack === undefined) return undefined;
  return (bytes) =>
    new Promise((resolve) => {
      unpack(bytes, { maxOutputLength: maxMessageBytes }, (error, message) => {
        if (error === null) resolve(message);
        else if (error instanceof RangeError)
          resolve({
            code: status.RESOURCE_EXHAUSTED,
            details: `a message has more than ${maxMessageBytes} bytes when it is unpacked`,
          });
        else resolve({ code: status.INTERNAL, details: `a message is not valid ${encoding}: ${error.message}` });
      });
    });
}

/** Returns the refusal of a request with this `grpc-encoding`, or undefined if the daemon supports it. */
export function encodingRefusal(encoding: string): Refusal | undefined {
  if (encoding === "identity" || algorithms.has(encoding)) return undefined;
  const known = [...algorithms.keys()];
  const metadata = new Metadata();
  metadata.set("grpc-accept-encoding", ["identity", ...known].join(","));
  const details = `the compression ${JSON.stringify(encoding.slice(0, 40))} is not supported: use ${known.join(" or ")}`;
  return { code: status.UNIMPLEMENTED, details, metadata };
}
