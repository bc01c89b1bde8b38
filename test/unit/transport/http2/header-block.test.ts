import { type ClientHttp2Session, connect } from "node:http2";
import { type AddressInfo, createServer } from "node:net";
import { fc, test as property } from "@fast-check/vitest";
import { expect, onTestFinished, test } from "vitest";
import { Http2Error, frameOf, preface, settingsFrame } from "../../../../src/transport/http2/frames.ts";
import { type Field, HeaderReader, headerBlock } from "../../../../src/transport/http2/header-block.ts";
import { IncomingFrames, dataOf } from "../../../../src/transport/http2/incoming-frames.ts";
import { until } from "../loopback.ts";

const fromHex = (text: string): Buffer => Buffer.from(text.replaceAll(" ", ""), "hex");
const textOf = (fields: readonly Field[]): readonly string[] => fields.map(({ name, value }) => `${name}: ${value}`);

test("the examples of RFC 7541, C.4 are decoded", () => {
  const reader = new HeaderReader();
  const read = (hex: string): readonly string[] => textOf(reader.read(fromHex(hex)).fields);
  const common = [":method: GET", ":scheme: http", ":path: /", ":authority: www.example.com"];
  expect(read("8286 8441 8cf1 e3c2 e5f2 3a6b a0ab 90f4 ff")).toEqual(common);
  expect(read("8286 84be 5886 a8eb 1064 9cbf")).toEqual([...common, "cache-control: no-cache"]);
  expect(read("8287 85bf 4088 25a8 49e9 5ba9 7d7f 8925 a849 e95b b8e8 b4bf")).toEqual([
    ":method: GET",
    ":scheme: https",
    ":path: /index.html",
    ":authority: www.example.com",
    "custom-key: custom-value",
  ]);
});

/** Returns a client of `node:http2`, and its requests as the decoder reads them. */
async function readRequests(): Promise<{
  readonly client: ClientHttp2Session;
  readonly requests: (readonly Field[])[];
}> {
  const requests: (readonly Field[])[] = [];
  const none = (): void => {};
  const server = createServer((socket) => {
    socket.write(settingsFrame([]));
    const frames = new IncomingFrames(
      {
        headers: (_stream, fields) => requests.push(fields),
        data: none,
        reset: none,
        window: none,
        settings: none,
        ping: none,
        broken: none,
      },
      "client",
    );
    socket.on("error", none).on("data", (bytes: Buffer) => frames.read(bytes));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const client = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  client.on("error", none);
  onTestFinished(() => {
    client.destroy();
    server.close();
  });
  return { client, requests };
}

test("headers of `node:http2` are decoded, with every character and a header table that overflows often", async () => {
  const { client, requests } = await readRequests();
  // Headers must not contain control characters.
  const letters = Array.from({ length: 256 }, (_, code) => String.fromCharCode(code)).filter((letter) =>
    /[ -~\u0080-\u00ff]/.test(letter),
  );
  const sent: string[][] = [];
  for (let round = 0; round < 400; round++) {
    const from = (round * 37) % letters.length;
    const value = [...letters, ...letters]
      .slice(from, from + 1 + ((round * 13) % 180))
      .join("")
      .trim();
    sent.push([`x-${round % 90}: ${value}`, `same: ${round % 3}`]);
    client.request({ [`x-${round % 90}`]: value, same: String(round % 3) }).on("error", () => {});
  }
  await until(() => expect(requests).toHaveLength(sent.length));
  expect(requests.map((fields) => textOf(fields.filter(({ name }) => !name.startsWith(":"))))).toEqual(sent);
});

test("encoded fields are decoded unchanged, and do not enter the header table", () => {
  const fields = [
    { name: ":status", value: "200" },
    { name: "x", value: "" },
    { name: "long", value: "ü".repeat(5000) },
  ];
  const reader = new HeaderReader();
  expect(reader.read(headerBlock(fields)).fields).toEqual(fields);
  expect(() => reader.read(Buffer.from([0x80 | 62]))).toThrow("a field that is not there");
});

test.each([
  ["an index beyond the table", "be", "not there"],
  ["an index of zero", "80", "not there"],
  ["a text that ends early", "0003 61", "cut short"],
  ["a name without a value", "0001 61", "cut short"],
  ["a number without an end", "ff ffff ffff ffff", "too large"],
  ["a number that ends early", "ff", "cut short"],
  ["a table larger than allowed", "3fe2 1f", "larger than allowed"],
  ["a Huffman text that contains the end symbol", "0001 6184 ffff ffff", "contains the end symbol"],
  ["a Huffman text padded with zeros", "0001 6181 18", "cut short"],
  ["a Huffman text with a byte of padding", "0001 6182 1fff", "cut short"],
])("%s is refused", (_what, hex, message) => {
  expect(() => new HeaderReader().read(fromHex(hex))).toThrow(message);
});

test("a small block that repeats a large field by its index counts with its full size", () => {
  const reader = new HeaderReader();
  reader.read(Buffer.concat([Buffer.from([0x40]), headerBlock([{ name: "n", value: "v".repeat(3000) }]).subarray(1)]));
  const { fields, bytes } = reader.read(Buffer.alloc(1000, 0x80 | 62));
  expect([fields.length, bytes]).toEqual([5, 3_033_000]);
});

const frame = fc
  .tuple(fc.nat(10), fc.nat(63), fc.nat(5), fc.uint8Array({ maxLength: 40 }))
  .map((parts) => frameOf(...parts));

property.prop([fc.array(frame, { maxLength: 8 })], { numRuns: 3000 })(
  "any sequence of frames is read or refused with an Http2Error",
  (frames) => {
    const none = (): void => {};
    const data = (_stream: number, bytes: Buffer): void => void dataOf(bytes);
    const client = new IncomingFrames(
      { headers: none, data, reset: none, window: none, settings: none, ping: none, broken: none },
      "client",
    );
    try {
      client.read(Buffer.concat([preface, ...frames]));
    } catch (error) {
      expect(error).toBeInstanceOf(Http2Error);
    }
  },
);
