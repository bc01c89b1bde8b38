/** `npm run chaos -- --volumes` or `--replicas`: makes the cluster for a run with disks, and prints the result. */

import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { Cluster, steadyLeader } from "../system/support/cluster.ts";
import { atThisPace } from "../system/support/eventually.ts";
import { endProcessesIn, guardProcessesIn } from "../system/support/own-processes.ts";
import { missingForQemu } from "../system/support/qemu-here.ts";
import { drawDeaths } from "./death-plan.ts";
import { type VolumeReport, VolumeRun } from "./volume-run.ts";
import type { WritingDriver } from "./writing-vm.ts";
import { copyText, runWithCopy } from "./copy-run.ts";

export interface VolumeFlags {
  readonly seed: number;
  readonly deaths: number;
  /** With `replicas`: the number of live migrations that follow, each with one death. */
  readonly moves: number;
  readonly vms: number;
  /** By default microVMs, if this machine can start them. */
  readonly driver: WritingDriver | undefined;
  /** The disk has a replica. */
  readonly replicas: boolean;
  readonly json: boolean;
}

/** Returns the exit status. The data is kept if a check has failed. */
export async function runVolumes({ seed, deaths, moves, vms, driver, replicas, json }: VolumeFlags): Promise<number> {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), "blixard-volumes-")));
  const lastWill = guardProcessesIn(directory);
  const began = performance.now();
  const log = (line: string): void =>
    void process.stderr.write(`${((performance.now() - began) / 1_000).toFixed(1).padStart(6)} s  ${line}\n`);
  // On a busy machine, short leases are not renewed in time.
  const leaseMs = Math.ceil(3_000 * Math.min(6, atThisPace(1)));
  const leases = { "worker-lease": leaseMs, "kill-budget": leaseMs / 2, "failover-after": leaseMs * 2 };
  const leaseFlags = Object.entries(leases).flatMap(([flag, ms]) => [`--${flag}`, `${Math.ceil(ms)}ms`]);
  const flags = [...(steadyLeader.flags ?? []), ...leaseFlags];
  let status = 1;
  try {
    const cluster = await new Cluster(directory).form(3, { flags });
    await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "4096");
    const report = replicas
      ? await runWithCopy(cluster, seed, { deaths, moves }, log)
      : await new VolumeRun({
          cluster,
          directory,
          seed,
          vms,
          log,
          driver: driver ?? (missingForQemu() === null ? "qemu" : "process"),
          deaths: drawDeaths(seed, deaths, leaseMs),
        }).run();
    process.stdout.write(
      json ? `${JSON.stringify(report)}\n` : "failovers" in report ? copyText(report) : textOf(report),
    );
    status = report.problems.length === 0 ? 0 : 1;
  } finally {
    await endProcessesIn(directory);
    if (status === 0) rmSync(directory, { recursive: true, force: true });
    else process.stderr.write(`chaos: the data of this run is kept in ${directory}\n`);
    lastWill();
  }
  return status;
}

function textOf(report: VolumeReport): string {
  const { seed, driver, seconds, deaths, moves, liveMigrations, forgotten, flushed, checks, traces, problems } = report;
  const kinds = Object.entries(deaths).map(([kind, count]) => `${kind} ${count}`);
  return [
    `seed ${seed}, driver ${driver}, ${seconds} s: ${kinds.join(", ")}`,
    `disks    ${moves} moves, ${liveMigrations} of them live, ${forgotten} old copies deleted, ${flushed} blocks flushed, ${checks} checks in the guests`,
    `traces   ${traces}`,
    problems.length === 0 ? "no flushed block was lost" : `BROKEN:\n${problems.join("\n")}`,
    "",
  ].join("\n");
}
