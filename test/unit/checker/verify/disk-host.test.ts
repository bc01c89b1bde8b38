import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { printValue } from "../../../../src/checker/tla/values/values.ts";
import { diskHost } from "../../../../src/checker/verify/disk-host.ts";

const scratch = mkdtempSync(join(tmpdir(), "disk-host-"));
afterAll(() => rmSync(scratch, { recursive: true }));

function read(text: string): string {
  const file = join(scratch, "data.ndjson");
  writeFileSync(file, text);
  return printValue(diskHost().ndJsonDeserialize!(file));
}

test("decimals in JSON files are truncated, as by TLC", () => {
  expect(read('{"ts":1712329729.60,"n":7}\n[-1.5,[2.9,1e3]]\n0.5')).toBe(
    "<<[n |-> 7, ts |-> 1712329729], <<-1, <<2, 1000>>>>, 0>>",
  );
});

test("integers beyond 53 bits keep their digits, and null is a value of its own", () => {
  expect(read('{"ns":1767261600123456789,"s":"1767261600123456789","f":-1767261600123456789.5,"e":1e20}\n[null]')).toBe(
    "<<[e |-> 100000000000000000000 (beyond 2^53), f |-> -1767261600123456789 (beyond 2^53), " +
      'ns |-> 1767261600123456789 (beyond 2^53), s |-> "1767261600123456789"], <<null>>>>',
  );
  expect(() => read('1\n{"n":1e400}')).toThrow(/data\.ndjson:2: Infinity is not an integer/);
});
