import { constants, deflateRawSync, zstdCompressSync } from "node:zlib";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { pack, pieceBytes, unpack } from "../../../src/base/os/packed-pieces.ts";
import { sampleBytes } from "../../seeds.ts";

test.for(["deflate", "zstd"] as const)("%s gives back what it has packed", async (packing) => {
  const lengths = fc.constantFrom(4_096, pieceBytes - 1, pieceBytes);
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 1 }), lengths, async (pattern, length) => {
      const content = Buffer.alloc(length, pattern);
      expect((await unpack(packing, (await pack(packing, content))!)).equals(content)).toBe(true);
    }),
    { numRuns: 20 },
  );
});

test.for(["deflate", "zstd"] as const)("%s packs nothing that would not shrink", async (packing) => {
  for (const bytes of [1, 5_000, pieceBytes]) expect(await pack(packing, sampleBytes(bytes))).toBeNull();
});

test("more than a piece is never unpacked, whatever the data says about its length", async () => {
  const large = Buffer.alloc(8 * pieceBytes);
  const unsized = { [constants.ZSTD_c_contentSizeFlag]: 0, [constants.ZSTD_c_windowLog]: 20 };
  expect(await unpack("deflate", deflateRawSync(large))).toHaveLength(0);
  expect(await unpack("zstd", zstdCompressSync(large))).toHaveLength(0);
  expect(await unpack("zstd", zstdCompressSync(large, { params: unsized }))).toHaveLength(0);
});

test.for(["deflate", "zstd"] as const)("%s: any bytes give at most a piece, and no error", async (packing) => {
  const start = (await pack(packing, Buffer.alloc(pieceBytes, "text")))!.subarray(0, 12);
  await fc.assert(
    fc.property(fc.nat(12), fc.uint8Array(), async (kept, rest) => {
      const content = await unpack(packing, Buffer.concat([start.subarray(0, kept), rest]));
      expect(content.length).toBeLessThanOrEqual(pieceBytes);
    }),
  );
});
