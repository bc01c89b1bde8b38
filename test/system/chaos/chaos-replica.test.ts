/** The machines of a disk with a replica die (row D5). `npm run chaos -- --replicas --deaths N` runs longer. */

import { expect, it } from "vitest";
import type { CopyReport } from "../../chaos/copy-run.ts";
import { seed } from "../../seeds.ts";
import { chaos } from "../support/chaos-program.ts";
import { missingForQemu } from "../support/qemu-here.ts";

it.skipIf(missingForQemu("qemu-nbd") !== null)(
  `no flushed block is lost while the machines and processes of a disk with a copy die (seed ${seed})`,
  async () => {
    const report = await chaos<CopyReport>(["--replicas", "--deaths", "10", "--moves", "3"]);
    expect([report.problems, Object.keys(report.deaths).filter((kind) => !kind.endsWith("move")).length]).toEqual([
      [],
      10,
    ]);
    expect(Object.keys(report.deaths).length).toBeGreaterThan(10);
    expect(report.patches).toBeGreaterThan(0);
    expect(report.traces).toMatch(/^Accepted/);
    expect(report.checks).toBeGreaterThan(1);
  },
  1_500_000,
);
