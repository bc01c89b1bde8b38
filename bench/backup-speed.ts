/**
 * Times a full, encrypted backup and a restore of a disk, beside restic on the same file system:
 * `npm run bench -- backup-speed --mib 2048 --rounds 3`. The disk has the files of `/usr`, which compress as those of a
 * guest do. `--former COMMIT` also measures that version. Each restored disk is compared with the original.
 */

import { execFileSync, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import * as fs from "node:fs";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";

import { missingProgram } from "../test/optional-programs.ts";
import { Cluster, steadyVms } from "../test/system/support/cluster.ts";
import { endProcessesIn, guardProcessesIn } from "../test/system/support/own-processes.ts";
import { programFileIn, programUnderTest } from "../test/system/support/program.ts";
import { formerBuild } from "../test/upgrade/former-build.ts";
import { median } from "./medians.ts";

const { values } = parseArgs({
  options: {
    mib: { type: "string", default: "2048" },
    rounds: { type: "string", default: "3" },
    former: { type: "string" },
    directory: { type: "string", default: tmpdir() },
  },
});
const mib = 2 ** 20;
const diskBytes = Number(values.mib) * mib;
const directory = fs.realpathSync(fs.mkdtempSync(join(values.directory, "blixard-bench-")));
const lastWill = guardProcessesIn(directory);
const original = join(directory, "disk.raw");
const ticksPerSecond = Number(execFileSync("getconf", ["CLK_TCK"], { encoding: "utf8" }));

interface Cost {
  readonly seconds: number;
  /** Of the command and the daemon together. */
  readonly cpuSeconds: number;
  /** The peak of the command. */
  readonly memoryMib: number;
}

interface Round {
  readonly backup: Cost;
  readonly restore: Cost;
  readonly storedBytes: number;
}

/** `field` is the number of `utime` or `cutime` in proc(5). The system time follows it. */
function cpuSecondsOf(pid: number, field: 14 | 16): number {
  const fields = fs
    .readFileSync(`/proc/${pid}/stat`, "utf8")
    .replace(/^.*\) /s, "")
    .split(" ");
  return (Number(fields[field - 3]) + Number(fields[field - 2])) / ticksPerSecond;
}

/** The time includes a sync of the file system, because restic does not sync what it restores. */
async function costOf([program = "", ...args]: readonly string[], daemonPid?: number): Promise<Cost> {
  const cpuSeconds = (): number =>
    cpuSecondsOf(process.pid, 16) + (daemonPid === undefined ? 0 : cpuSecondsOf(daemonPid, 14));
  execFileSync("sync", ["--file-system", directory]);
  const before = { ms: performance.now(), cpuSeconds: cpuSeconds() };
  const env = { ...process.env, RESTIC_PASSWORD: "bench", RESTIC_CACHE_DIR: join(directory, "cache") };
  const child = spawn(program, args, { env, stdio: "ignore" });
  let memoryMib = 0;
  const watch = setInterval(() => {
    const [, peakKib = 0] = /VmHWM:\s+(\d+)/.exec(fs.readFileSync(`/proc/${child.pid}/status`, "utf8")) ?? [];
    memoryMib = Math.max(memoryMib, Number(peakKib) / 1_024);
  }, 100);
  const [status] = await once(child, "exit").finally(() => clearInterval(watch));
  if (status !== 0) throw new Error(`${program} ${args.join(" ")} ended with ${status}`);
  execFileSync("sync", ["--file-system", directory]);
  return { seconds: (performance.now() - before.ms) / 1_000, cpuSeconds: cpuSeconds() - before.cpuSeconds, memoryMib };
}

function requireOriginal(path: string): void {
  execFileSync("cmp", ["--bytes", String(diskBytes), original, path], { stdio: "inherit" });
}

/** Returns the function that runs a round with the version in `program`. */
async function blixardRounds(name: string, program: string): Promise<() => Promise<Round>> {
  fs.mkdirSync(join(directory, name));
  const node = (await new Cluster(join(directory, name)).form(1, { ...steadyVms, program })).any;
  const json = (line: string) => node.json(line.split(" "));
  const diskOf = async (vm: string) => join(node.dataDir, "vms", (await json(`vm status ${vm}`)).uuid, "disk.raw");
  await json("worker register");
  await json(`vm create db --driver process --disk ${values.mib} --wait`);
  await json("vm stop db --wait");
  execFileSync("dd", [`if=${original}`, `of=${await diskOf("db")}`, "bs=1M", "conv=notrunc", "status=none"]);
  const file = join(directory, "db.vmbackup");
  const key = join(directory, name, "key");
  fs.writeFileSync(key, randomBytes(32), { mode: 0o600 });
  const flags = ["--key-file", key, "--addr", node.address];
  const timed = (...args: readonly string[]) =>
    costOf([process.execPath, programFileIn(program), "vm", ...args, ...flags], node.pid);
  return async () => {
    const backup = await timed("backup", "db", file);
    const restore = await timed("restore", file, "--name", "copy");
    requireOriginal(await diskOf("copy"));
    const storedBytes = fs.statSync(file).size;
    await json("vm delete copy --wait");
    fs.rmSync(file);
    return { backup, restore, storedBytes };
  };
}

async function resticRound(): Promise<Round> {
  const [repository, target] = [join(directory, "restic"), join(directory, "restored")];
  const restic = (...args: readonly string[]) => costOf(["restic", "--repo", repository, ...args]);
  await restic("init");
  const backup = await restic("backup", original);
  const restore = await restic("restore", "latest", "--target", target);
  requireOriginal(join(target, original));
  const storedBytes = Number.parseInt(execFileSync("du", ["-sb", repository], { encoding: "utf8" }), 10);
  for (const path of [repository, target]) fs.rmSync(path, { recursive: true });
  return { backup, restore, storedBytes };
}

function cellOf(costs: readonly Cost[]): string {
  const of = (name: keyof Cost): number => median(costs.map((cost) => cost[name]));
  return `${of("seconds").toFixed(1)} s | ${of("cpuSeconds").toFixed(1)} s | ${Math.round(of("memoryMib"))} MiB`;
}

try {
  execFileSync("sh", ["-c", `tar -c /usr 2>/dev/null | head -c ${diskBytes} >"$0"`, original]);
  if (fs.statSync(original).size < diskBytes) throw new Error("/usr is smaller than the disk; give a smaller --mib");
  const contenders = new Map([["blixard", await blixardRounds("present", programUnderTest)]]);
  if (values.former !== undefined) {
    const built = await formerBuild(values.former);
    if (built.missing !== undefined) throw new Error(built.missing);
    contenders.set(`blixard ${values.former}`, await blixardRounds("former", built.directory));
  }
  if (missingProgram("restic") !== null) console.log("restic is not installed");
  else contenders.set(execFileSync("restic", ["version"], { encoding: "utf8" }).split(" ", 2).join(" "), resticRound);
  const rounds: (Round & { readonly name: string })[] = [];
  for (let count = 0; count < Number(values.rounds); count += 1)
    for (const [name, round] of contenders) rounds.push({ name, ...(await round()) });
  console.log("| | backup | its CPU | its memory | restore | its CPU | its memory | stored |");
  console.log(`|---|${"---:|".repeat(7)}`);
  for (const name of contenders.keys()) {
    const own = rounds.filter((round) => round.name === name);
    const cells = [own.map(({ backup }) => backup), own.map(({ restore }) => restore)].map(cellOf);
    console.log(`| ${name} | ${cells.join(" | ")} | ${((own[0]?.storedBytes ?? 0) / mib).toFixed(1)} MiB |`);
  }
  console.log(`load of the last five minutes: ${loadavg()[1]?.toFixed(1)}`);
} finally {
  await endProcessesIn(directory);
  lastWill();
  fs.rmSync(directory, { recursive: true, force: true });
}
