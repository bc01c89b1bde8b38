/**
 * Real daemons on simulated hosts, with faults that the seed selects (rows T4, R10, W6): kill -9, SIGSTOP, partitions,
 * one-way drops, loss, delay, full disks, EIO on fsync, slow disks, wrong clocks, and replaced members. Then disks
 * that move while daemons and guests die (row D3). `npm run chaos -- --minutes N --seed S` runs longer.
 */

import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";
import type { ChaosReport } from "../chaos/chaos-run.ts";
import { whyNoHosts } from "../chaos/hosts.ts";
import type { VolumeReport } from "../chaos/volume-run.ts";
import { missingForQemu } from "./qemu-here.ts";
import type { CopyReport } from "../chaos/copy-run.ts";

const why = whyNoHosts();
const seed = process.env["BLIXARD_SEED"] ?? String(Math.floor(Math.random() * 1e6));
const program = fileURLToPath(new URL("../chaos/chaos.ts", import.meta.url));

/** Runs the chaos test with these arguments, and returns its report. */
async function chaos<Report>(args: readonly string[]): Promise<Report> {
  const argv = ["--import", "tsx", program, "--seed", seed, "--json", ...args];
  const child = spawn(process.execPath, argv, { stdio: ["ignore", "pipe", "pipe"] });
  let stdout = "";
  let stderr = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => (stdout += text));
  child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
  const status = await new Promise((resolve) => child.once("close", resolve));
  // The cause comes first, because the summary of CI shows only the first lines.
  const cause = /^\w*Error\b.*/m.exec(stderr) ?? /"problems":.*/.exec(stdout);
  expect(status, `${cause?.[0] ?? ""}\n${stderr}\n${stdout}`).toBe(0);
  return JSON.parse(stdout) as Report;
}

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

it(`no flushed block is lost if a disk moves while daemons and guests are killed (seed ${seed})`, async () => {
  const driver = missingForQemu() === null ? "qemu" : "process";
  // The five deaths are of all kinds. A second VM would add only the processor time of its boots.
  const report = await chaos<VolumeReport>(["--volumes", "--deaths", "5", "--vms", "1", "--driver", driver]);
  expect(report.problems).toEqual([]);
  expect(report.moves).toBeGreaterThan(0);
  expect(report.flushed).toBeGreaterThan(0);
}, 900_000);

it.skipIf(missingForQemu("qemu-nbd") !== null)(
  `no flushed block is lost while the machines and processes of a disk with a copy die (seed ${seed})`,
  async () => {
    const report = await chaos<CopyReport>(["--replicas", "--deaths", "10"]);
    expect([report.problems, Object.keys(report.deaths).length]).toEqual([[], 9]);
    expect(report.traces).toMatch(/^Accepted/);
    expect(report.checks).toBeGreaterThan(1);
  },
  1_500_000,
);
