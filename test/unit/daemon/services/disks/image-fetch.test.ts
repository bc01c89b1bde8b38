/** A file of an image comes from any node that has it (row V1). */

import { expect, test } from "vitest";
import { UserError } from "../../../../../src/base/errors.ts";
import { imageService, type ImageServiceParts } from "../../../../../src/daemon/services/disks/image-service.ts";
import type { CallContext } from "../../../../../src/transport/service.ts";
import type { ImagePiece } from "../../../../../src/transport/messages.generated.ts";

const content = Buffer.from("kernel and more");
const sha256 = "a".repeat(64);

test("if the node that sends an image fails, the next one continues", async () => {
  const asked: (readonly [string, number])[] = [];
  const dialNode = (node: string) => ({
    image: {
      async *fetch({ offset }: { offset: number }) {
        asked.push([node, offset]);
        if (node === "n2") throw new UserError("UNREACHABLE", "it is off");
        yield { data: content.subarray(offset, node === "n3" ? 6 : undefined), zeros: 0 };
        if (node === "n3") throw new UserError("UNREACHABLE", "the connection broke");
      },
    },
    close: () => undefined,
  });
  const image = { name: "web", manifest: { kernel: { sha256 } }, holders: ["n2", "n3", "n4"] };
  const parts = {
    clusterId: () => "c",
    self: "n1",
    dialNode,
    images: { store: { has: async () => false } },
    groupMember: { state: { images: { keys: () => ["web"], get: () => image } } },
  } as unknown as ImageServiceParts;
  const pieces: Buffer[] = [];
  const request = { sha256, offset: 0, anywhere: true, takesZeros: true };
  const stream = imageService(parts).fetch(request, {} as CallContext) as AsyncIterable<ImagePiece>;
  for await (const { data } of stream) pieces.push(data);
  expect(Buffer.concat(pieces).toString()).toBe(content.toString());
  expect(asked).toEqual([
    ["n2", 0],
    ["n3", 0],
    ["n4", 6],
  ]);
});
