/**
 * `Vm.ReadDisk` and `Vm.ReadHeldDisk`: sections of a volume, from one worker to another. They are sent and received
 * directly on HTTP/2 frames. With grpc-js, most of the time of a move would be spent on copies of the data.
 */

import { returnMemory } from "../base/chunk-memory.ts";
import { UserError } from "../base/errors.ts";
import { parseAddress } from "./address.ts";
import { AnswerReader, AnswerSender } from "./serving/answers.ts";
import { daemonSilenceMs } from "./channel.ts";
import { insecure } from "./access/credentials.ts";
import { DialledStream } from "./http2/dialled-stream.ts";
import type { MessageStream, Refusal } from "./http2/message-stream.ts";
import { type VmDiskPiece, vmMethods } from "./messages.generated.ts";
import type { CallContext } from "./service.ts";
import { fromStatus } from "./status.ts";
import type { Dialled } from "./volume-stream.ts";
import { encode, type Init, type Method } from "./wire.ts";

type SectionMethod<Request> = Method<Request, VmDiskPiece, false, true>;

const { responseSerialize, responseDeserialize } = vmMethods.readDisk;

/** Tag of the field `data` of `VmDiskPiece`: number 5, type bytes. */
const dataTag = 42;
const noBytes = Buffer.alloc(0);
/** Flow-control window of the receiver, and the size of its reads. */
const windowBytes = 8 * 1024 * 1024;
const readBytes = 256 * 1024;

/** A piece whose `data` is sent in these portions, each when it is yielded. The receiver gets one message. */
export interface PacedPiece extends Init<VmDiskPiece> {
  readonly portions?: AsyncIterable<Uint8Array>;
}

export interface SectionParts<Request> {
  readonly method: SectionMethod<Request>;
  readonly read: (request: Request, context: CallContext) => AsyncIterable<PacedPiece>;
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
      await sendPiece(answers, piece);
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
async function sendPiece(answers: AnswerSender, { data = noBytes, portions, ...others }: PacedPiece): Promise<void> {
  const fields = responseSerialize(others);
  if (data.length === 0) return answers.send(fields);
  const head = encode((writer) => writer.bytesHead(dataTag, data.length), undefined);
  const messageBytes = fields.length + head.length + data.length;
  let sentBytes = 0;
  for await (const portion of portions ?? [data]) {
    const part = Buffer.from(portion.buffer, portion.byteOffset, portion.length);
    const outgoing = sentBytes === 0 ? { messageBytes, parts: [fields, head, part] } : { parts: [part] };
    sentBytes += part.length;
    await answers.send(outgoing, sentBytes === data.length ? () => returnMemory(data) : undefined);
    if (answers.over) return;
  }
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
