/**
 * `Vm.WriteChunks`: the requests of `Vm.WriteDisk` in one stream, directly on HTTP/2 frames, so that neither side needs
 * new memory for a chunk. The daemon confirms the chunks in their order. The first failure ends the stream, and the
 * client then sends the unconfirmed chunks by `WriteDisk`, which has an error for each. A repeated chunk does no harm.
 */

import { returnMemory } from "../base/chunk-memory.ts";
import { SerialQueue } from "../base/serial-queue.ts";
import { reportedElsewhere } from "../base/os/expected-errors.ts";
import { type Dial, DialledStream } from "./http2/dialled-stream.ts";
import type { MessageStream, StreamEvents } from "./http2/message-stream.ts";
import { type DiskChunk, vmMethods } from "./messages.generated.ts";
import type { CallContext } from "./service.ts";
import { dataHead, type StreamParts } from "./volume-sections.ts";
import type { Init } from "./wire.ts";

const { path, requestSerialize, requestDeserialize } = vmMethods.writeChunks;
const noBytes = Buffer.alloc(0);
/** Number of chunks on which the daemon works at once for one stream. */
const chunksAtOnce = 4;
/** The time limit of the call by which a node passes a chunk on. */
const forwardMs = 60_000;

export function serveChunks(
  stream: MessageStream,
  write: (chunk: DiskChunk, context: CallContext) => Promise<unknown>,
  { register, toRefusal }: StreamParts,
): void {
  const over = new AbortController();
  const context = { caller: stream.caller, deadlineMs: forwardMs, signal: over.signal };
  const answers = new SerialQueue();
  let open = 0;
  const finish = (): void => (over.abort(), forget());
  const fail = (error: unknown): void => {
    if (!over.signal.aborted) stream.abort(toRefusal(error));
    finish();
  };
  const forget = register(fail);
  const store = async (bytes: Buffer): Promise<void> => {
    await write(requestDeserialize(bytes), context);
    returnMemory(bytes);
  };
  const confirmed = (): void => {
    if (open-- === chunksAtOnce) stream.resume();
  };
  stream.listen({
    message(bytes) {
      if (++open === chunksAtOnce) stream.pause();
      const stored = store(bytes);
      stored.catch(reportedElsewhere); // in its turn
      void answers.run(() => stored.then(() => stream.write(noBytes, confirmed), fail));
    },
    ended: () => void answers.run(async () => (stream.end(), finish())),
    failed: finish,
  });
}

/** `unconfirmed`: the stream has ended. `late`: the time is over, which ends the stream. */
type Outcome = "confirmed" | "unconfirmed" | "late";

export class ChunkSender implements StreamEvents {
  isOver = false;
  hasConfirmed = false;
  readonly #stream: DialledStream;
  readonly #waiting: ((outcome: Outcome) => void)[] = [];

  constructor(dial: Omit<Dial, "path">) {
    this.#stream = new DialledStream({ ...dial, path });
    this.#stream.listen(this);
  }

  /** The data is not copied, so it must not change before it is confirmed. */
  send({ data = noBytes, ...others }: Init<DiskChunk>, timeoutMs: number): Promise<Outcome> {
    const { promise, resolve } = Promise.withResolvers<Outcome>();
    const timer = setTimeout(() => (resolve("late"), this.close()), Math.min(timeoutMs, 2 ** 31 - 1));
    this.#waiting.push(resolve);
    const content = Buffer.from(data.buffer, data.byteOffset, data.length);
    this.#stream.write([requestSerialize(others), dataHead(data.length), content]);
    return promise.finally(() => clearTimeout(timer));
  }

  close(): void {
    if (!this.isOver) this.#stream.abort();
    this.failed();
  }

  message(): void {
    this.hasConfirmed = true;
    this.#waiting.shift()?.("confirmed");
  }

  ended(): void {
    this.close();
  }

  failed(): void {
    this.isOver = true;
    for (const settle of this.#waiting.splice(0)) settle("unconfirmed");
  }
}
