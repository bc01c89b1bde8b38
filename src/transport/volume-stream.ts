/**
 * The connection between the volumes of a VM on two workers during a live migration, as a stream of bytes. Either side
 * reads only as fast as its QEMU takes the data.
 */

import { Duplex } from "node:stream";

import { UserError } from "../base/errors.ts";
import type { NodeId } from "../core/raft/message.ts";
import { parseAddress } from "./address.ts";
import type { Caller } from "./access/caller.ts";
import { daemonSilenceMs } from "./channel.ts";
import { insecure } from "./access/credentials.ts";
import { DialledStream } from "./http2/dialled-stream.ts";
import type { MessageStream, Refusal, StreamEvents } from "./http2/message-stream.ts";
import {
  readVmCarryRequest,
  readVmDiskBytes,
  type VmCarryRequest,
  vmMethods,
  writeVmDiskBytes,
} from "./messages.generated.ts";
import { toStatus } from "./status.ts";
import { decode, encode, type Init } from "./wire.ts";
import type { Security } from "./access/security.ts";

export interface Dialled {
  readonly security?: Security;
  /** The node that must answer. */
  readonly node?: NodeId;
}

/** The end of the connection at the worker that has the volume. */
export interface VolumeConnection extends Duplex {
  readonly caller: Caller;
  /** Divides written data into portions. Each is sent when it is yielded. Default: all at once. */
  portions: (data: Uint8Array) => AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

/** Opens the connection to the worker at `address`, which has the volume. */
export function openVolumeStream(
  address: string,
  { security = insecure, node }: Dialled,
  move: Init<VmCarryRequest>,
): Duplex {
  const { path } = vmMethods.mirrorDisk;
  const silenceMs = daemonSilenceMs;
  const stream = new DialledStream({ address: parseAddress(address), security, node, path, silenceMs });
  const opened = new VolumeStream(stream, () => undefined);
  stream.write(encode(writeVmDiskBytes, { move }));
  return opened;
}

/** Accepts the connection. `opened` is called with the first message, which names the move. */
export function acceptVolumeStream(
  stream: MessageStream,
  opened: (move: VmCarryRequest, volume: VolumeConnection) => void,
): void {
  const volume = new VolumeStream(stream, (move) => opened(move, volume));
  volume.on("error", () => undefined); // whoever uses the stream handles the error as well
}

const noMove = decode(readVmCarryRequest, Buffer.alloc(0));

class VolumeStream extends Duplex implements StreamEvents, VolumeConnection {
  portions: VolumeConnection["portions"] = (data) => [data];
  readonly #stream: MessageStream;
  readonly #named: (move: VmCarryRequest) => void;
  #isNamed = false;
  #isOver = false;

  constructor(stream: MessageStream, named: (move: VmCarryRequest) => void) {
    super();
    this.#stream = stream;
    this.#named = named;
    stream.listen(this);
  }

  get caller(): Caller {
    return this.#stream.caller;
  }

  message(bytes: Buffer): void {
    try {
      const { move, data } = decode(readVmDiskBytes, bytes);
      if (!this.#isNamed) this.#named(move ?? noMove);
      this.#isNamed = true;
      if (data.length > 0 && !this.push(Buffer.from(data))) this.#stream.pause();
    } catch (error) {
      this.destroy(error as Error);
    }
  }

  ended(): void {
    this.push(null);
    this.end();
  }

  failed({ details }: Refusal): void {
    this.#isOver = true;
    this.destroy(new UserError("UNREACHABLE", `the connection of the disk broke: ${details}`));
  }

  override _read(): void {
    this.#stream.resume();
  }

  override _write(data: Buffer, _encoding: BufferEncoding, done: (error?: Error) => void): void {
    if (data.length === 0) done();
    else this.#send(data, done).catch(done);
  }

  async #send(whole: Buffer, onFlushed: () => void): Promise<void> {
    let leftBytes = whole.length;
    for await (const data of this.portions(whole)) {
      if (this.destroyed) return;
      leftBytes -= data.length;
      this.#stream.write(encode(writeVmDiskBytes, { data }), leftBytes === 0 ? onFlushed : undefined);
    }
  }

  override _final(done: () => void): void {
    this.#stream.end();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (!this.#isOver) this.#stream.abort(toStatus(new UserError("CONFLICT", "the disk is not sent any more")));
    this.#isOver = true;
    done(error);
  }
}
