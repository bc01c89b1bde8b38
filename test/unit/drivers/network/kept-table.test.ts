import { execFileSync, spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

const env = { PATH: `${process.env["PATH"]}:/usr/sbin:/sbin` };
const hasNft = spawnSync("unshare", ["--net", "nft", "list", "tables"], { env }).status === 0;

test.skipIf(!hasNft)("each change of the table that protects tunnels is undone (needs root and nftables)", () => {
  const program = fileURLToPath(new URL("./changed-table.ts", import.meta.url));
  const printed = execFileSync("unshare", ["--net", process.execPath, program], { env });
  expect(JSON.parse(String(printed))).toEqual([]);
});
