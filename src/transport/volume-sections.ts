/**
 * `Vm.ReadDisk` and `Vm.ReadHeldDisk`: sections of a volume, from one worker to another. They are sent and received
 * directly on HTTP/2 frames. With grpc-js, most of the time of a move would be spent on copies of the data.
 */

import { returnMemory } from "../base/chunk-memory.ts";
import { UserError } from "../base/errors.ts";
import type { NodeId } from "../raft/message.ts";
import { parseAddress } from "./address.ts";
import { AnswerReader, AnswerSender } from "./answers.ts";
import { daemonSilenceMs } from "./channel.ts";
import { insecure } from "./credentials.ts";
import { DialledStream } from "./http2/dialled-stream.ts";
import type { MessageStream, Refusal } from "./http2/message-stream.ts";
import { type VmDiskPiece, vmMethods } from "./messages.generated.ts";
import type { CallContext } from "./service.ts";
import { fromStatus } from "./status.ts";
import { encode, type Init, type Method } from "./wire.ts";
import type { Security } from "./security.ts";

type SectionMethod<Request> = Method<Request, VmDiskPiece, false, true>;

const { responseSerialize, responseDeserialize } = vmMethods.readDisk;

/** Tag of the field `data` of `VmDiskPiece`: number 5, type bytes. */
const dataTag = 42;
const noBytes = Buffer.alloc(0);
/** Flow-control window of the receiver, and the size of its reads. */
const windowBytes = 8 * 1024 * 1024;
const readBytes = 256 * 1024;

export interface SectionParts<Request> {
  readonly method: SectionMethod<Request>;
  readonly read: (request: Request, context: CallContext) => AsyncIterable<Init<VmDiskPiece>>;
  /** Registers a function that ends the stream when the daemon stops; returns a function that removes it. */
  readonly register: (end: (error: unknown) => void) => () => void;
  readonly toRefusal: (error: unknown) => Refusal;
}

export function serveSection<Request>(
  stream: MessageStream,
  { method, read, register, toRefusal }: SectionParts<Request>,
): void {
  const disconnected = new AbortController();
  const context = { caller: stream.caller, deadlineMs: Infinity, signal: disconnected.signal };
  const fail = (error: unknown): void => answers.refuse(toRefusal(error));
  const answers = new AnswerSender(stream, (bytes) => {
    const forget = register(fail);
    send(bytes).catch(fail).finally(forget);
  });
  const send = async (bytes: Buffer): Promise<void> => {
    for await (const piece of read(method.requestDeserialize(bytes), context)) {
      const { data } = piece;
      await answers.send(encoded(piece), data === undefined ? undefined : () => returnMemory(data));
      if (answers.over) return;
    }
    answers.end();
  };
  stream.listen({
    message: (bytes) => answers.message(bytes),
    ended: () => answers.ended(),
    failed() {
      disconnected.abort();
      answers.failed();
    },
  });
}

/** The data is not copied: it is the last field of the message. */
function encoded({ data = noBytes, ...others }: Init<VmDiskPiece>): readonly Buffer[] {
  if (data.length === 0) return [responseSerialize(others)];
  const head = encode((writer) => writer.bytesHead(dataTag, data.length), undefined);
  return [responseSerialize(others), head, Buffer.from(data.buffer, data.byteOffset, data.length)];
}

interface Dialled {
  readonly security?: Security;
  /** The node that must answer. */
  readonly node?: NodeId;
}

/** Requests a section from the worker at `address`. */
export async function* requestSection<Request>(
  address: string,
  { security = insecure, node }: Dialled,
  { path, requestSerialize }: SectionMethod<Request>,
  request: Init<Request>,
): AsyncGenerator<VmDiskPiece> {
  const silenceMs = daemonSilenceMs;
  const window = windowBytes;
  const stream = new DialledStream({
    address: parseAddress(address),
    security,
    node,
    path,
    silenceMs,
    window,
    readBytes,
  });
  const answers = new AnswerReader(stream, requestSerialize(request));
  const errorOf = (reason: Refusal): Error =>
    fromStatus(reason) ?? new UserError("UNREACHABLE", `the connection to ${address} broke: ${reason.details}`);
  try {
    for (let answer = await answers.next(errorOf); answer !== undefined; answer = await answers.next(errorOf))
      yield responseDeserialize(answer);
  } finally {
    stream.abort();
  }
}
