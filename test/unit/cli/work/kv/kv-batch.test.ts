import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { readOperations } from "../../../../../src/cli/work/kv/kv-batch.ts";
import { batchLimit } from "../../../../../src/core/state-machine/decisions/kv/tree.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-batch-"));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

function saved(bytes: Buffer | string): string {
  const path = join(scratch, "changes.jsonl");
  writeFileSync(path, bytes);
  return path;
}

const put = (key: string, value: string): unknown => ({ operation: { kind: "put", value: { key, value } } });
const lines = '{"op":"put","key":"/größe","value":"5 €"}\r\n\r\n{"op":"put","key":"/b","value":"1"}';

test.each([
  ["UTF-8 with a byte-order mark", Buffer.from(`\ufeff${lines}`)],
  ["UTF-16", Buffer.from(`\ufeff${lines}`, "utf16le")],
  ["UTF-8 with CR as line end", Buffer.from(lines.replaceAll("\r\n", "\r"))],
])("operations are read from a file in %s", async (_how, bytes) => {
  expect(await readOperations(saved(bytes))).toEqual([put("/größe", "5 €"), put("/b", "1")]);
});

test("a file in Windows-1252 is refused: its keys would be damaged", async () => {
  await expect(readOperations(saved(Buffer.from('{"op":"put","key":"/größe","value":"1"}', "latin1")))).rejects.toThrow(
    "changes.jsonl is not UTF-8 text",
  );
});

test.each([
  ['{"op":"put","key":"/a","value":"1"', "operation in line 1: it is not JSON: "],
  ["[1]", "operation in line 1: it is not a JSON object"],
  ['{"op":"put","key":"/a","value":"\\ud83d"}', 'operation in line 1: "value" contains half of a character: "\\ud83d"'],
])("%s is refused, with the reason", async (line, message) => {
  await expect(readOperations(saved(line))).rejects.toThrow(message);
});

const putLine = (at: number, value: string): string => JSON.stringify({ op: "put", key: `/${at}`, value });

test("a file with more operations than the cluster accepts is refused before any is parsed", async () => {
  expect(
    await readOperations(
      saved("\n".repeat(9) + Array.from({ length: batchLimit }, (_, at) => putLine(at, "")).join("\n\n")),
    ),
  ).toHaveLength(batchLimit);
  const refusal = readOperations(saved(`${"no JSON\n".repeat(batchLimit + 1)}\n`));
  await expect(refusal).rejects.toMatchObject({
    code: "INVALID_ARGUMENT",
    message: expect.stringMatching(/changes.jsonl contains 1,025 operations; .*1,024/),
  });
});

test("a batch with more text than fits into an entry is refused", async () => {
  const largest = "ü".repeat(256 * 1024);
  expect(await readOperations(saved([1, 2, 3].map((at) => putLine(at, largest)).join("\n")))).toHaveLength(3);
  const refusal = readOperations(saved([1, 2, 3, 4].map((at) => putLine(at, largest)).join("\n")));
  await expect(refusal).rejects.toMatchObject({ code: "MESSAGE_TOO_LARGE", message: expect.stringContaining("2 MiB") });
});

test("keys and values may have exactly 2 MiB", async () => {
  const file = (more: number): string => saved(putLine(1, "v".repeat(2 * 1024 * 1024 - "/1".length + more)));
  expect(await readOperations(file(0))).toHaveLength(1);
  await expect(readOperations(file(1))).rejects.toMatchObject({ code: "MESSAGE_TOO_LARGE" });
});

test("version 0, which stands for a missing key, is the lowest one", async () => {
  const file = (ifVersion: number): string => saved(JSON.stringify({ op: "cas", key: "/a", value: "1", ifVersion }));
  expect(await readOperations(file(0))).toMatchObject([{ operation: { value: { ifVersion: 0 } } }]);
  await expect(readOperations(file(-1))).rejects.toThrow('"ifVersion" must be a whole number');
});

test("of an endless file only as much is read as fits into a batch", async () => {
  await expect(readOperations("/dev/zero")).rejects.toMatchObject({
    code: "MESSAGE_TOO_LARGE",
    message: expect.stringContaining("/dev/zero"),
  });
});
