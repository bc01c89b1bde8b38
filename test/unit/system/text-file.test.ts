import { tmpdir } from "node:os";
import { describe, expect, test } from "vitest";
import { decodeText, readTextFileSync } from "../../../src/system/text-file.ts";

const text = '{"key":"/café/日本"}\n{"key":"/b"}\n';
const utf16be = (of: string): Buffer => Buffer.from(of, "utf16le").swap16();

describe("a text file is read as it was saved", () => {
  test.each([
    ["UTF-8", Buffer.from(text)],
    ["UTF-8 with a byte-order mark", Buffer.from(`\ufeff${text}`)],
    ["UTF-16LE with a byte-order mark", Buffer.from(`\ufeff${text}`, "utf16le")],
    ["UTF-16BE with a byte-order mark", utf16be(`\ufeff${text}`)],
    ["UTF-16LE", Buffer.from(text, "utf16le")],
    ["UTF-16BE", utf16be(text)],
    ["UTF-8 with the line ends of Windows", Buffer.from(text.replaceAll("\n", "\r\n"))],
    ["UTF-8 with CR as line end", Buffer.from(text.replaceAll("\n", "\r"))],
  ])("in %s", (_how, bytes) => expect(decodeText(bytes, "a.jsonl")).toBe(text));

  test("when it is empty or has one character", () => {
    expect([decodeText(Buffer.alloc(0), "a"), decodeText(Buffer.from("x"), "a")]).toEqual(["", "x"]);
  });
});

test("a file in another encoding is refused, with the first line that shows it", () => {
  const message = "a.jsonl is not UTF-8 text: line 2 contains other bytes";
  const refusal = {
    code: "INVALID_ARGUMENT",
    message,
    place: { next: expect.stringContaining("iconv -f WINDOWS-1252 -t UTF-8") },
  };
  expect(() => decodeText(Buffer.from("{}\n/café\n{}\n", "latin1"), "a.jsonl")).toThrow(
    expect.objectContaining(refusal),
  );
  expect(() => decodeText(Buffer.from("{}\n/café", "latin1"), "a.jsonl")).toThrow(message);
  expect(() => decodeText(Buffer.from(`\ufeff${text}`, "utf16le").subarray(0, -1), "a.jsonl")).toThrow(
    "a.jsonl is not valid UTF-16LE text",
  );
});

test("the error for a directory names it", () => {
  expect(() => readTextFileSync(tmpdir())).toThrow(expect.objectContaining({ code: "EISDIR", path: tmpdir() }));
});
