/**
 * `Vm.ReadDisk` and `Vm.ReadHeldDisk`: sections of a volume, from a worker to another one or to a command. They are
 * sent and received directly on HTTP/2 frames. With grpc-js, most of the time of a move would go to copies of the data.
 */

import { status } from "@grpc/grpc-js";
import { returnMemory } from "../base/chunk-memory.ts";
import { AnswerReader, AnswerSender } from "./serving/answers.ts";
import { type Dial, DialledStream } from "./http2/dialled-stream.ts";
import type { MessageStream, Refusal } from "./http2/message-stream.ts";
import { type VmDiskPiece, vmMethods } from "./messages.generated.ts";
import type { CallContext } from "./service.ts";
import { encode, type Init, type Method } from "./wire.ts";

type SectionMethod<Request> = Method<Request, VmDiskPiece, false, true>;

const { responseSerialize, responseDeserialize } = vmMethods.readDisk;

/** Tag of the field `data` of `VmDiskPiece` and of `DiskChunk`: number 5, type bytes. */
const dataTag = 42;
const noBytes = Buffer.alloc(0);
/** Flow-control window of the receiver, and the size of its reads. */
const windowBytes = 8 * 1024 * 1024;
const readBytes = 256 * 1024;

/** A piece whose `data` is sent in these portions, each when it is yielded. The receiver gets one message. */
export interface PacedPiece extends Init<VmDiskPiece> {
  readonly portions?: AsyncIterable<Uint8Array>;
}

export interface StreamParts {
  /** Registers a function that ends the stream when the daemon stops; returns a function that removes it. */
  readonly register: (end: (error: unknown) => void) => () => void;
  readonly toRefusal: (error: unknown) => Refusal;
}

export interface SectionParts<Request> extends StreamParts {
  readonly method: SectionMethod<Request>;
  readonly read: (request: Request, context: CallContext) => AsyncIterable<PacedPiece>;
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
  const head = dataHead(data.length);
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

/** Returns the bytes that precede the content of the field `data`. */
export function dataHead(bytes: number): Buffer {
  return encode((writer) => writer.bytesHead(dataTag, bytes), undefined);
}

export interface SectionLimits {
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

/** Requests a section. The caller may return the memory of each piece. */
export async function* requestSection<Request>(
  dial: Omit<Dial, "path">,
  { path, requestSerialize }: SectionMethod<Request>,
  request: Init<Request>,
  errorOf: (reason: Refusal) => Error,
  { timeoutMs = Infinity, signal }: SectionLimits = {},
): AsyncGenerator<VmDiskPiece> {
  signal?.throwIfAborted();
  const stream = new DialledStream({ ...dial, path, window: windowBytes, readBytes });
  const answers = new AnswerReader(stream, requestSerialize(request));
  const end = (code: status): void => (stream.abort(), answers.failed({ code, details: "the call was ended" }));
  const cancel = (): void => end(status.CANCELLED);
  const timer = timeoutMs < 2 ** 31 ? setTimeout(end, timeoutMs, status.DEADLINE_EXCEEDED) : undefined;
  signal?.addEventListener("abort", cancel);
  try {
    for (let answer = await answers.next(errorOf); answer !== undefined; answer = await answers.next(errorOf))
      yield responseDeserialize(answer);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", cancel);
    stream.abort();
  }
}
