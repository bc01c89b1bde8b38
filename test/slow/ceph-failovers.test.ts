/** Failovers on Ceph from owners that continue later. `BLIXARD_FAILOVERS` sets their number. */

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

import { missingForCeph } from "../system/support/ceph.ts";
import { missingForQemu } from "../system/support/qemu-here.ts";

const count = Number(process.env["BLIXARD_FAILOVERS"] ?? 50);
const hasNamespaces = process.getuid?.() === 0 && spawnSync("unshare", ["--net", "ip", "link"]).status === 0;

test.skipIf(!hasNamespaces || (missingForQemu() ?? missingForCeph("nft", "setpriv")) !== null)(
  "failovers from frozen and cut-off owners lose no flushed write, and let no old one through (needs root)",
  { timeout: (count + 2) * 240_000 },
  async () => {
    const program = fileURLToPath(new URL("ceph-failover-program.ts", import.meta.url));
    const command = ["--net", process.execPath, "--import", "tsx", program, String(count)];
    const [status] = await once(spawn("unshare", command, { stdio: "inherit" }), "exit");
    expect(status).toBe(0);
  },
);
