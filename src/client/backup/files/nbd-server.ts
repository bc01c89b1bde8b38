/**
 * Serves one read-only disk to one client, by the NBD protocol (doc/proto.md of its project). The client is a QEMU that
 * a guest may have taken over. So the server answers one request at a time, limits each length, and ends the
 * connection at anything that it does not know.
 */

import { ByteReader } from "./byte-reader.ts";

export interface ReadableDisk {
  readonly bytes: number;
  /** The range is inside the disk. */
  read(position: number, length: number): Promise<Buffer>;
}

const optionMagic = Buffer.from("IHAVEOPT");
const optionReplyMagic = Buffer.from("0003e889045565a9", "hex");
const requestMagic = 0x25609513;
const replyMagic = 0x67446698;
/** Fixed newstyle handshake, no zeros after it. */
const handshakeFlags = 3;
/** The export has flags, and is read-only. */
const exportFlags = 3;
const optionGo = 7;
const optionReplies = { done: 1, info: 3, unsupported: 2 ** 31 + 1 } as const;
const commandRead = 0;
const invalidRequest = 22;
const mostOptions = 32;
const mostOptionBytes = 8_192;
/** The protocol lets clients assume this limit. */
export const mostReadBytes = 32 * 2 ** 20;

/** Returns the bytes for the client. Throws if the disk cannot be read. */
export async function* serveNbd(fromClient: AsyncIterable<Buffer>, disk: ReadableDisk): AsyncGenerator<Buffer> {
  const input = new ByteReader(fromClient);
  if (!(yield* negotiate(input, disk))) return;
  for (;;) {
    const request = await input.read(28);
    if (request?.readUInt32BE(0) !== requestMagic || request.readUInt16BE(6) !== commandRead) return;
    const position = Number(request.readBigUInt64BE(16));
    const length = request.readUInt32BE(24);
    const isValid = length <= mostReadBytes && position + length <= disk.bytes;
    const data = isValid ? await disk.read(position, length) : Buffer.alloc(0);
    const cookie = request.subarray(8, 16);
    yield Buffer.concat([number(replyMagic, 4), number(isValid ? 0 : invalidRequest, 4), cookie, data]);
  }
}

/** Returns whether the client has asked for the export. */
async function* negotiate(input: ByteReader, { bytes }: ReadableDisk): AsyncGenerator<Buffer, boolean> {
  yield Buffer.concat([Buffer.from("NBDMAGIC"), optionMagic, number(handshakeFlags, 2)]);
  await input.read(4);
  for (let count = 0; count < mostOptions; count += 1) {
    const head = await input.read(16);
    if (head?.subarray(0, 8).equals(optionMagic) !== true) return false;
    const option = head.readUInt32BE(8);
    const length = head.readUInt32BE(12);
    if (length > mostOptionBytes || (await input.read(length)) === null) return false;
    if (option === optionGo) {
      yield optionReply(
        option,
        optionReplies.info,
        Buffer.concat([number(0, 2), number(bytes, 8), number(exportFlags, 2)]),
      );
      yield optionReply(option, optionReplies.done);
      return true;
    }
    yield optionReply(option, optionReplies.unsupported);
  }
  return false;
}

function optionReply(option: number, type: number, data = Buffer.alloc(0)): Buffer {
  return Buffer.concat([optionReplyMagic, number(option, 4), number(type, 4), number(data.length, 4), data]);
}

function number(value: number, bytes: number): Buffer {
  const field = Buffer.alloc(8);
  field.writeBigUInt64BE(BigInt(value));
  return field.subarray(8 - bytes);
}
