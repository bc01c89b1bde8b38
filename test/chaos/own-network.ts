/** Runs this program again in a new network namespace, so that its networks, ports and rules leave the machine alone. */

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";

const inNamespace = ["--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"];

export function canHaveOwnNetwork(): boolean {
  return spawnSync("unshare", [...inNamespace, "true"]).status === 0;
}

/** The program gets the further flag `--inside namespace`. Returns its exit status. */
export async function runInOwnNetwork(): Promise<number> {
  const program = [process.execPath, ...process.execArgv, ...process.argv.slice(1), "--inside", "namespace"];
  const child = spawn("unshare", [...inNamespace, ...program], { stdio: "inherit" });
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => child.kill(signal));
  const [status] = (await once(child, "exit")) as [number | null];
  return status ?? 1;
}
