/** The processes that keep the deadline of a guest, by its run directory. */

import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { sinceBootMs } from "../../../src/drivers/boot-clock.ts";
import { commandLine } from "../../../src/drivers/vm-process.ts";
import { killIfThere } from "../../system/support/own-processes.ts";
import { until } from "./fixture.ts";

export interface Keepers {
  readonly watchdog: number;
  /** The parent of the guest, which has the timer. */
  readonly guard: number;
  /** The child of the guard, and its reader. */
  readonly keeper: number;
  readonly reader: number;
}

export function keepersIn(directory: string): Keepers {
  const read = (file: string): string => readFileSync(join(directory, file), "latin1");
  const guard = Number(read("guard").split(/\s/)[1]);
  const keeper = forkOf(guard);
  const watchdog = existsSync(join(directory, "watchdog.json")) ? JSON.parse(read("watchdog.json")).pid : Number.NaN;
  return { watchdog, guard, keeper, reader: forkOf(keeper) };
}

function forkOf(pid: number): number {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "latin1").trim().split(" ").map(Number);
  const fork = children.find((child) => commandLine(child)[1]?.endsWith("/guard.pl"));
  if (fork === undefined) throw new Error(`process ${pid} has no child that runs guard.pl`);
  return fork;
}

/**
 * Stops the watchdog and the guard of a guest, and keeps the timer from expiring, as on a machine that is suspended.
 * No daemon may renew the lease meanwhile. When they continue, they find the true deadline.
 */
export async function suspendKeepers(directory: string): Promise<Keepers> {
  const keepers = keepersIn(directory);
  const path = (file: string): string => join(directory, file);
  const lease = readFileSync(path("lease"));
  const permission = existsSync(path("freezer")) ? readFileSync(path("freezer")) : null;
  const farMs = String(Math.floor(sinceBootMs()) + 3_600_000).padStart(15, "0");
  writeFileSync(path("lease"), `${farMs} ${farMs}\n`, { flag: "r+" });
  // The guard confirms a deadline only during a thaw.
  writeFileSync(path("freezer"), "thawing\n");
  const isConfirmed = (): boolean =>
    existsSync(path("guard.until")) && Number(readFileSync(path("guard.until"), "latin1")) === Number(farMs);
  await until(isConfirmed, 30_000, "the guard has moved its timer");
  signalKeepers(keepers, "SIGSTOP");
  writeFileSync(path("lease"), lease, { flag: "r+" });
  for (const file of ["freezer", "guard.until", "watchdog.until"]) rmSync(path(file), { force: true });
  if (permission !== null) writeFileSync(path("freezer"), permission);
  return keepers;
}

export function signalKeepers(keepers: Partial<Keepers>, signal: NodeJS.Signals): void {
  for (const pid of Object.values(keepers)) killIfThere(pid, signal);
}
