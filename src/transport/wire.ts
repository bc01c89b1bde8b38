/**
 * Basic types and functions for the code that is generated from `blixard.proto`, and the path of that file. The proto
 * is not parsed by commands, since that would add 50 ms to the start of each one; `generate.ts` creates
 * `messages.generated.ts` from it.
 */

import { fileURLToPath } from "node:url";
import type { ProjectAccess, Requirement } from "./access/permissions.ts";
import { Reader, Writer } from "./wire-buffer.ts";

/** A message as input for encoding: omitted fields are zero. */
export type Init<T> = T extends Uint8Array
  ? Uint8Array
  : T extends readonly (infer Item)[]
    ? readonly Init<Item>[]
    : T extends { readonly kind: infer Kind; readonly value: infer Value }
      ? { readonly kind: Kind; readonly value: Init<Value> }
      : T extends object
        ? { readonly [Field in keyof T]?: Init<T[Field]> | undefined }
        : T;

export type WriteMessage<T> = (writer: Writer, message: Init<T>) => void;
export type ReadMessage<T> = (reader: Reader, end: number) => T;

/** A method of a service, in the form that grpc-js expects. */
export interface Method<Request, Response, RequestStream extends boolean, ResponseStream extends boolean> {
  readonly path: string;
  /** Roles that may call the method. */
  readonly may: readonly Requirement[];
  /** Default: closed. */
  readonly project?: ProjectAccess;
  readonly requestStream: RequestStream;
  readonly responseStream: ResponseStream;
  readonly requestSerialize: (message: Init<Request>) => Buffer;
  readonly requestDeserialize: (bytes: Buffer) => Request;
  readonly responseSerialize: (message: Init<Response>) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => Response;
}

/** A method with any message types. */
export interface AnyMethod {
  readonly path: string;
  readonly may: readonly Requirement[];
  readonly project?: ProjectAccess;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
  readonly requestSerialize: (message: never) => Buffer;
  readonly requestDeserialize: (bytes: Buffer) => unknown;
  readonly responseSerialize: (message: never) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => unknown;
}

/** Shared by all messages, since encoding is synchronous and never nested. */
const writer = new Writer();

export function encode<Message>(write: (writer: Writer, message: Message) => void, message: NoInfer<Message>): Buffer {
  return writer.encode(write, message);
}

/** Decodes one message; throws `WireError` if it is invalid. */
export function decode<T>(read: ReadMessage<T>, bytes: Buffer): T {
  return Reader.decode(read, bytes);
}

/** Defines a method; called by the generated code. */
export function method<Request, Response, RequestStream extends boolean, ResponseStream extends boolean>(
  path: string,
  { may, project }: { readonly may: readonly Requirement[]; readonly project: ProjectAccess },
  [requestStream, responseStream]: readonly [RequestStream, ResponseStream],
  [writeRequest, readRequest]: readonly [WriteMessage<Request>, ReadMessage<Request>],
  [writeResponse, readResponse]: readonly [WriteMessage<Response>, ReadMessage<Response>],
): Method<Request, Response, RequestStream, ResponseStream> {
  return {
    path,
    may,
    project,
    requestStream,
    responseStream,
    requestSerialize: (message) => encode(writeRequest, message),
    requestDeserialize: (bytes) => decode(readRequest, bytes),
    responseSerialize: (message) => encode(writeResponse, message),
    responseDeserialize: (bytes) => decode(readResponse, bytes),
  };
}

/** Path of the proto. It is the same from `src/transport` and from `dist/transport`. */
export const protoPath = fileURLToPath(new URL("../../src/transport/blixard.proto", import.meta.url));
