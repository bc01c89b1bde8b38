/**
 * Real daemons on simulated hosts, with faults that the seed selects (rows T4, R10, W6): kill -9, SIGSTOP, partitions,
 * one-way drops, loss, delay, full disks, EIO on fsync, slow disks, wrong clocks, and replaced members.
 * `npm run chaos -- --minutes N --seed S` runs longer.
 */

import { expect, it } from "vitest";
import { canSkewClocks } from "../../chaos/chaos-node.ts";
import type { ChaosReport } from "../../chaos/chaos-run.ts";
import { whyNoHosts } from "../../chaos/hosts.ts";
import { optionalPart } from "../../skips/optional-part.ts";
import { seed } from "../../seeds.ts";
import { chaos } from "../support/chaos-program.ts";

const why = whyNoHosts();
// Without the library, the program runs all other faults.
optionalPart("wrong clocks are among the faults", canSkewClocks ? null : "libfaketime is not installed");

it.skipIf(why !== null)(
  `under faults of every kind no write is lost or repeated${why === null ? ` (seed ${seed})` : ` (skipped: ${why})`}`,
  async () => {
    const report = await chaos<ChaosReport>(["--minutes", "0.5", "--nodes", "3", "--every", "1"]);
    expect(report.problems).toEqual([]);
    expect(report.totalFaults).toBeGreaterThanOrEqual(10);
    expect(report.acknowledged).toBeGreaterThan(500);
    process.stdout.write(
      `chaos: ${report.totalFaults} faults, ${report.acknowledged} answers, ${report.linearizability}\n${report.traces}\n`,
    );
  },
  900_000,
);
