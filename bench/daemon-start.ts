/** Measures the processor time of the start of a daemon, in turn with that of Node.js: `npm run bench -- start`. */

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const rounds = 9;
const program = fileURLToPath(new URL("../bin/blixard.js", import.meta.url));
const directory = mkdtempSync(join(tmpdir(), "blixard-bench-"));

function bareMs(): number {
  const script = "const { user, system } = process.cpuUsage(); (user + system) / 1000";
  return Number(spawnSync(process.execPath, ["-p", script], { encoding: "utf8" }).stdout);
}

/** The daemon prints its JSON when it listens. Fields 14 and 15 of `stat` count hundredths of a second. */
async function daemonMs(): Promise<number> {
  const args = ["node", "start", "--id", "n1", "--listen", "127.0.0.1:0", "--data-dir", directory, "--json"];
  const daemon = spawn(program, args, { stdio: ["ignore", "pipe", "ignore"] });
  await once(daemon.stdout, "data");
  const fields = readFileSync(`/proc/${daemon.pid}/stat`, "utf8").split(") ")[1]!.split(" ");
  daemon.kill();
  await once(daemon, "exit");
  return (Number(fields[11]) + Number(fields[12])) * 10;
}

const median = (values: readonly number[]): number => values.toSorted((one, other) => one - other)[rounds >> 1]!;
const pairs: (readonly [number, number])[] = [];
for (let round = 0; round < rounds; round += 1) pairs.push([bareMs(), await daemonMs()]);
rmSync(directory, { recursive: true });
const bare = median(pairs.map(([ms]) => ms));
const daemon = median(pairs.map(([, ms]) => ms));
console.log(`node -e 0: ${bare.toFixed(0)} ms, a daemon: ${daemon} ms, × ${(daemon / bare).toFixed(1)}`);
