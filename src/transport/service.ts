/** Interface of the request handlers of a daemon: one function for each method, with types from the proto. */

import type {
  SessionRequest,
  SessionResponse,
  VmCarryRequest,
  VmListResponse,
  clusterMethods,
  imageMethods,
  kvMethods,
  serviceMethods,
  taskMethods,
  vmMethods,
  workerMethods,
} from "./messages.generated.ts";
import type { UserError } from "../base/errors.ts";
import type { Caller } from "./access/caller.ts";
import type { VolumeConnection } from "./volume-stream.ts";
import type { Init, Method } from "./wire.ts";

/** Properties of a call besides its request. */
export interface CallContext {
  readonly caller: Caller;
  /** Milliseconds until the client gives up. */
  readonly deadlineMs: number;
  /** Aborted when the client has disconnected or the deadline has passed. */
  readonly signal: AbortSignal;
  /** Gets the index of each entry that is applied for the call, if the trace records its request. */
  readonly noteEntry?: (index: number) => void;
}

/**
 * A long response. Each part is encoded when it is yielded, and the client gets them as one message: in protobuf, the
 * lists of messages that follow each other are joined.
 */
export type InParts<Response> = AsyncIterable<Init<Response>>;

export function isInParts<Response>(answer: Promise<unknown> | InParts<Response>): answer is InParts<Response> {
  return Symbol.asyncIterator in answer;
}

/** Handlers of the unary methods of a service. */
export type UnaryHandlers<Methods> = {
  readonly [
    Name in keyof Methods as Methods[Name] extends Method<infer _Request, infer _Response, false, false> ? Name : never
  ]: Methods[Name] extends Method<infer Request, infer Response, false, false>
    ? (
        request: Request,
        context: CallContext,
      ) => Response extends VmListResponse ? InParts<Response> : Promise<Init<Response>>
    : never;
};

/** Handlers of the methods that return a stream. */
export type StreamHandlers<Methods> = {
  readonly [
    Name in keyof Methods as Methods[Name] extends Method<infer _Request, infer _Response, false, true> ? Name : never
  ]: Methods[Name] extends Method<infer Request, infer Response, false, true>
    ? (request: Request, context: CallContext) => AsyncIterable<Init<Response>>
    : never;
};

/** Session of a program, as the handler sees it: sends responses to the client. */
export interface SessionStream {
  readonly caller: Caller;
  /** Sends the response to a request: exactly one for each, in any order. */
  respond(response: Init<SessionResponse>): void;
  /** Sends an error as the response to a request. */
  refuse(sequence: number, error: UserError): void;
  /** Ends the session with an error. */
  close(error: UserError): void;
}

/** Handler for the requests of a session. */
export interface SessionHandler {
  /**
   * Called with the requests in the order in which the client sent them. If it throws a `UserError`, that becomes the
   * response.
   */
  request(request: SessionRequest): void;
  /** The stream has ended, and no more responses can be sent. */
  ended(): void;
}

export interface ServiceHandlers {
  readonly cluster: UnaryHandlers<typeof clusterMethods> & StreamHandlers<typeof clusterMethods>;
  readonly kv: UnaryHandlers<typeof kvMethods> &
    StreamHandlers<typeof kvMethods> & { session(stream: SessionStream): SessionHandler };
  readonly vm: UnaryHandlers<typeof vmMethods> &
    StreamHandlers<typeof vmMethods> & {
      /** Called when the target of a live migration has opened the connection for the disk. */
      mirrorDisk(move: VmCarryRequest, disk: VolumeConnection): void;
    };
  readonly service: UnaryHandlers<typeof serviceMethods> & StreamHandlers<typeof serviceMethods>;
  readonly task: UnaryHandlers<typeof taskMethods> & StreamHandlers<typeof taskMethods>;
  readonly worker: UnaryHandlers<typeof workerMethods>;
  readonly image: UnaryHandlers<typeof imageMethods> & StreamHandlers<typeof imageMethods>;
}
