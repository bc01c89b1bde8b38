import { tmpdir } from "node:os";
import { describe, expect, test } from "vitest";
import { decodeText, readTextFileSync } from "../../../../src/base/os/text-file.ts";

const text = '{"key":"/café/日本"}\n{"key":"/b"}\n';
const utf16be = (of: string): Buffer => Buffer.from(of, "utf16le").swap16();

describe("a text file is read as it was saved", () => {
  test.each([
    ["UTF-8", Buffer.from(text)],
    ["UTF-8 with a byte-order mark", Buffer.from(`\ufeff${text}`)],
    ["UTF-16LE with a byte-order mark", Buffer.from(`\ufeff${text}`, "utf16le")],
    ["UTF-16BE with a byte-order mark", utf16be(`\ufeff${text}`)],
    ["UTF-8 with the line ends of Windows", Buffer.from(text.replaceAll("\n", "\r\n"))],
    ["UTF-8 with CR as line end", Buffer.from(text.replaceAll("\n", "\r"))],
  ])("in %s", (_how, bytes) => expect(decodeText(bytes, "a.jsonl")).toBe(text));

  test("when it is empty or has one character", () => {
    expect([decodeText(Buffer.alloc(0), "a"), decodeText(Buffer.from("x"), "a")]).toEqual(["", "x"]);
  });
});

test.for([
  ["Latin-1", Buffer.from("{}\n/café\n{}\n", "latin1")],
  ["UTF-16 without its mark", Buffer.from("{}\n", "utf16le")],
  ["UTF-16 that is cut", Buffer.from(`\ufeff${text}`, "utf16le").subarray(0, -1)],
  ["UTF-32", Buffer.from("fffe00007b0000007d000000", "hex")],
  ["zeros after a power failure", Buffer.from("{}\n\0\0\0")],
] as const)("%s gets the one error", ([, bytes]) => {
  const refusal = { code: "INVALID_ARGUMENT", place: { next: expect.stringContaining("save it as UTF-8") } };
  expect(() => decodeText(bytes, "a.jsonl")).toThrow(expect.objectContaining(refusal));
  expect(() => decodeText(bytes, "a.jsonl")).toThrow("a.jsonl is not UTF-8 text");
});

test("the error for a directory names it", () => {
  expect(() => readTextFileSync(tmpdir())).toThrow(expect.objectContaining({ code: "EISDIR", path: tmpdir() }));
});
