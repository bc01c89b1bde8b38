/** Examines the rights of a process, and runs commands with them. */

import { spawnSync, type SpawnSyncReturns } from "node:child_process";
import { readFileSync } from "node:fs";
import { expect } from "vitest";
import { confinedIds } from "../../../src/drivers/confinement/confined-user.ts";

function field(pid: number, name: string): readonly string[] {
  const line = new RegExp(`^${name}:(.*)$`, "m").exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? "";
  return line.trim().split(/\s+/).filter(Boolean);
}

export const userOf = (pid: number): number => Number(field(pid, "Uid")[1]);

/** Expects a process that has no right of root, and cannot regain one. Returns its user. */
export function expectConfined(pid: number, capabilities = 0): number {
  const user = userOf(pid);
  expect(user).toBeGreaterThanOrEqual(confinedIds.first);
  expect(field(pid, "Uid")).toEqual(Array(4).fill(String(user)));
  expect([...field(pid, "Gid"), ...field(pid, "Groups")]).not.toContain("0");
  expect(Number.parseInt(field(pid, "CapPrm").join(), 16)).toBe(capabilities);
  expect(field(pid, "NoNewPrivs")).toEqual(["1"]);
  return user;
}

/** The bit of CAP_NET_BIND_SERVICE. */
export const lowPorts = 1 << 10;

/** Returns a prefix for a command with the user and the groups of this process. */
export function asUserOf(pid: number, group = field(pid, "Gid")[1]): readonly string[] {
  return ["setpriv", `--reuid=${userOf(pid)}`, `--regid=${group}`, `--groups=${field(pid, "Groups").join(",")}`];
}

/** Runs a script with the rights of a confined QEMU: its user, its directory, and its descriptor of the images. */
export function asQemu(pid: number, script: string): SpawnSyncReturns<string> {
  const words = ["--norc", "-c", `exec "$@" 20</proc/${pid}/fd/20`, "bash", ...asUserOf(pid), "sh", "-c", script];
  return spawnSync("bash", words, { cwd: `/proc/${pid}/cwd`, encoding: "utf8", env: { PATH: process.env["PATH"] } });
}
