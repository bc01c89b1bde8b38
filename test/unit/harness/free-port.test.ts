import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { freeAddress, reserveBlock } from "../../system/support/free-port.ts";

test("another process gets none of the reserved ports, although nothing listens on them", async () => {
  const own = await reserveBlock(7);
  const module = JSON.stringify(new URL("../../system/support/free-port.ts", import.meta.url));
  const program = `import { reserveBlock } from ${module}; console.log(JSON.stringify(await reserveBlock(7)));`;
  const printed = execFileSync(process.execPath, ["--input-type=module", "--eval", program]);
  expect(new Set([...own, ...JSON.parse(String(printed))]).size).toBe(2 * own.length);
});

test("no address is given twice, also to many callers at once", async () => {
  expect(new Set(await Promise.all(Array.from({ length: 300 }, freeAddress))).size).toBe(300);
});
