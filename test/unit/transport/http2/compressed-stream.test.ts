/** Streams whose client compresses its messages. */

import { once } from "node:events";
import { deflateSync, gzipSync } from "node:zlib";
import { Client, compressionAlgorithms, credentials, status } from "@grpc/grpc-js";
import { expect, onTestFinished, test } from "vitest";
import { maxMessageBytes } from "../../../../src/transport/channel.ts";
import { flag, frameOf, frameType, headerFrames } from "../../../../src/transport/http2/frames.ts";
import { headerBlock } from "../../../../src/transport/http2/header-block.ts";
import { type SessionResponse, kvMethods } from "../../../../src/transport/messages.generated.ts";
import { handlersOf, startServer, until } from "../loopback.ts";
import { rawClient, requestFields } from "./raw-client.ts";

const { path, requestSerialize, responseDeserialize } = kvMethods.session;
const put = (sequence: number, value = "v") =>
  ({ sequence, operation: { kind: "put", value: { key: "/a", value } } }) as const;

/** Serves sessions that answer each put with the length of its value. `received`: the sequence numbers. */
async function served(): Promise<{ readonly address: string; readonly received: readonly number[] }> {
  const received: number[] = [];
  const { address } = await startServer(
    handlersOf({
      kv: {
        session: (stream) => ({
          request({ sequence, operation }) {
            received.push(sequence);
            const version = operation?.kind === "put" ? operation.value.value.length : 0;
            stream.respond({ sequence, result: { kind: "write", value: { version } } });
          },
          ended() {},
        }),
      },
    }),
  );
  return { address, received };
}

test.each(["gzip", "deflate"] as const)("a session with %s gets an answer to each request", async (name) => {
  const { address, received } = await served();
  const options = { "grpc.default_compression_algorithm": compressionAlgorithms[name] };
  const client = new Client(`ipv4:${address}`, credentials.createInsecure(), options);
  onTestFinished(() => client.close());
  const stream = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
  const versions: unknown[] = [];
  stream.on("data", (answer: SessionResponse) => {
    for (const { result } of [answer, ...answer.more]) versions.push(result?.kind === "write" && result.value.version);
  });
  const numbers = Array.from({ length: 300 }, (_, at) => at + 1);
  for (const number of numbers) stream.write(put(number, "v".repeat(100 * number)));
  stream.end();
  await once(stream, "end");
  expect(received).toEqual(numbers);
  expect(versions).toEqual(numbers.map((number) => 100 * number));
});

function messageOf(bytes: Buffer, isCompressed: boolean): Buffer {
  const prefix = Buffer.from([Number(isCompressed), 0, 0, 0, 0]);
  prefix.writeUInt32BE(bytes.length, 1);
  return Buffer.concat([prefix, bytes]);
}

/** Sends the messages in one frame. Returns the status, and the requests that the handler has received. */
async function outcomeOf(encoding: string, ...messages: readonly Buffer[]): Promise<readonly unknown[]> {
  const { address, received } = await served();
  const { send, statusOf } = rawClient(address);
  const fields = [...requestFields(path), { name: "grpc-encoding", value: encoding }];
  send(headerFrames(1, 0, headerBlock(fields)), frameOf(frameType.data, flag.endStream, 1, Buffer.concat(messages)));
  await until(() => expect(statusOf(1)).not.toBe(undefined));
  return [Number(statusOf(1)), received];
}

const plain = (sequence: number): Buffer => messageOf(requestSerialize(put(sequence)), false);
const packed = (sequence: number): Buffer => messageOf(gzipSync(requestSerialize(put(sequence))), true);

test("compressed and plain messages of one stream keep their order", async () => {
  const outcome = await outcomeOf("gzip", plain(1), packed(2), plain(3), packed(4), packed(5), plain(6));
  expect(outcome).toEqual([status.OK, [1, 2, 3, 4, 5, 6]]);
});

test.each([
  ["is damaged", "gzip", deflateSync("other format"), status.INTERNAL],
  ["is too large when unpacked", "gzip", gzipSync(Buffer.alloc(maxMessageBytes + 1)), status.RESOURCE_EXHAUSTED],
  ["is compressed against the headers", "identity", gzipSync(""), status.INTERNAL],
])("a message that %s ends the stream", async (_what, encoding, bytes, code) => {
  expect(await outcomeOf(encoding, plain(1), messageOf(bytes, true), plain(2))).toEqual([code, [1]]);
});

test.each(["snappy", "constructor"])("the unknown compression %s is refused", async (encoding) => {
  expect(await outcomeOf(encoding, plain(1))).toEqual([status.UNIMPLEMENTED, []]);
});
