/** Sections of disks arrive whole and in order, from daemons of this version and of former ones. */

import { Client, credentials, Server, ServerCredentials, type ServerWritableStream } from "@grpc/grpc-js";
import { expect, onTestFinished, test } from "vitest";
import { UserError } from "../../../src/base/errors.ts";
import { connectClient } from "../../../src/transport/client.ts";
import { type VmDiskPiece, type VmDiskRequest, vmMethods } from "../../../src/transport/messages.generated.ts";
import { sampleBytes } from "../../seeds.ts";
import { handlersOf, startServer } from "./loopback.ts";

const mib = 1024 * 1024;
const chunks = Array.from({ length: 20 }, (_, chunkIndex): VmDiskPiece => {
  return {
    kind: "chunk",
    bytes: 0,
    place: chunkIndex,
    sha256: sampleBytes(32),
    data: chunkIndex === 3 ? Buffer.alloc(0) : sampleBytes(mib),
  };
});
const request = {
  name: "db",
  uuid: "u",
  move: 2 ** 40,
  first: 256,
  forSecondCopy: false,
  hashes: sampleBytes(32 * 256),
  sparse: null,
};

async function received(address: string): Promise<readonly VmDiskPiece[]> {
  const client = connectClient(address, { timeoutMs: 25_000 });
  onTestFinished(() => client.close());
  const pieces: VmDiskPiece[] = [];
  for await (const piece of client.vm.readDisk(request)) pieces.push(piece);
  return pieces;
}

const isSame = (pieces: readonly VmDiskPiece[]): boolean =>
  pieces.length === chunks.length &&
  pieces.every(({ place, sha256, data }, at) => {
    const chunk = chunks[at]!;
    return place === at && sha256.equals(chunk.sha256) && data.equals(chunk.data);
  });

test("a section arrives as it was sent", async () => {
  const asked: VmDiskRequest[] = [];
  const { address } = await startServer(
    handlersOf({
      vm: {
        async *readDisk(wanted) {
          asked.push(wanted);
          yield* chunks;
        },
      },
    }),
  );
  expect(isSame(await received(address))).toBe(true);
  expect(asked).toEqual([request]);
});

test("a section arrives from a former daemon, which sends it by grpc-js", async () => {
  const server = new Server();
  const readDisk = (call: ServerWritableStream<VmDiskRequest, VmDiskPiece>): void => {
    for (const chunk of chunks) call.write(chunk);
    call.end();
  };
  server.addService({ readDisk: vmMethods.readDisk } as never, { readDisk } as never);
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    ),
  );
  onTestFinished(() => server.forceShutdown());
  expect(isSame(await received(`127.0.0.1:${port}`))).toBe(true);
});

test("a former daemon, which asks by grpc-js, gets the section", async () => {
  const { address } = await startServer(
    handlersOf({
      vm: {
        async *readDisk() {
          yield* chunks;
        },
      },
    }),
  );
  const client = new Client(address, credentials.createInsecure());
  onTestFinished(() => client.close());
  const { path, requestSerialize, responseDeserialize } = vmMethods.readDisk;
  const pieces: VmDiskPiece[] = [];
  const call = client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, request);
  for await (const piece of call) pieces.push(piece as VmDiskPiece);
  expect(isSame(pieces)).toBe(true);
});

test("an error of the source arrives with its advice", async () => {
  const { address } = await startServer(
    handlersOf({
      vm: {
        async *readDisk() {
          yield { kind: "size", bytes: mib };
          throw new UserError("DISK_FAILED", "the disk cannot be read", { next: "Use an older copy." });
        },
      },
    }),
  );
  await expect(received(address)).rejects.toMatchObject({
    code: "DISK_FAILED",
    message: "the disk cannot be read",
    place: { next: "Use an older copy." },
  });
});

test("the source stops reading when the target has gone", async () => {
  let isOver = false;
  const { address } = await startServer(
    handlersOf({
      vm: {
        async *readDisk() {
          try {
            for (;;) yield chunks[0]!;
          } finally {
            isOver = true;
          }
        },
      },
    }),
  );
  const client = connectClient(address, { timeoutMs: 25_000 });
  for await (const piece of client.vm.readDisk(request)) if (piece.place === 0) break;
  client.close();
  await expect.poll(() => isOver, { timeout: 20_000 }).toBe(true);
});
