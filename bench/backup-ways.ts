/**
 * Times each way in which a disk is saved or comes back: `npm run bench -- backup-ways --mib 64`. The disk has table
 * rows, logs, random data and holes. All backups are encrypted. The CPU time is that of the whole machine, so nothing else
 * may run. Each new disk is compared with the original. Needs QEMU and MinIO.
 */

import { execFile } from "node:child_process";
import { randomBytes, randomInt, randomUUID } from "node:crypto";
import * as fs from "node:fs";
import { cpus, tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs, promisify } from "node:util";

import { startMinio } from "../test/minio-server.ts";
import { Cluster, steadyVms } from "../test/system/support/cluster.ts";
import { endProcessesIn, guardProcessesIn } from "../test/system/support/own-processes.ts";
import { programFileIn, programUnderTest } from "../test/system/support/program.ts";

const { values } = parseArgs({
  options: { mib: { type: "string", default: "8192" }, directory: { type: "string", default: tmpdir() } },
});
const execute = promisify(execFile);
const mib = 2 ** 20;
const diskMib = Number(values.mib);
const directory = fs.realpathSync(fs.mkdtempSync(join(values.directory, "blixard-bench-")));
const lastWill = guardProcessesIn(directory);

const linesOf = (line: (at: number) => string): Buffer =>
  Buffer.alloc(mib, Array.from({ length: 20_000 }, (_, at) => line(at)).join("\n"));
const contents = [
  linesOf((at) => `${at}\t${randomUUID()}\tcustomer ${randomInt(9_999)}\t${randomInt(1e6) / 100}\topen`),
  linesOf((at) => JSON.stringify({ time: 1.8e12 + 37 * at, level: "info", path: `/orders/${randomInt(1e5)}` })),
  randomBytes(mib),
];

/** Writes every `step`th MiB. A quarter of the disk stays a hole. */
async function fill(path: string, step: number): Promise<void> {
  await using file = await fs.promises.open(path, "r+");
  for (let index = 0; index < diskMib; index += step) {
    const content = contents[(index >> 2) % 4];
    if (content !== undefined) await file.write(content.fill(randomUUID(), 0, 36), 0, mib, index * mib);
  }
  // An import requires the signature of a boot sector.
  await file.write(Buffer.from([0x55, 0xaa]), 0, 2, 510);
  await file.sync();
}

const busyMs = (): number => cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys, 0);

const minio = await startMinio(directory);
try {
  const cluster = await new Cluster(directory).form(2, steadyVms);
  const [worker, other] = [cluster.node("n1"), cluster.node("n2")];
  const { endpoint, accessKey, secretKey } = minio.access;
  const env = { ...process.env, BLIXARD_S3_ACCESS_KEY: accessKey, BLIXARD_S3_SECRET_KEY: secretKey };
  const run = async (line: string, { address } = worker): Promise<void> => {
    const words = [programFileIn(programUnderTest), ...line.split(" "), "--addr", address];
    await execute(process.execPath, words, { cwd: directory, env });
  };
  const diskOf = async (vm: string): Promise<string> =>
    join(worker.dataDir, "vms", (await cluster.vm(vm)).uuid, "disk.raw");
  const time = async (way: string, line: string, node = worker): Promise<void> => {
    const before = { ms: performance.now(), busyMs: busyMs() };
    await run(line, node);
    const seconds = [performance.now() - before.ms, busyMs() - before.busyMs].map((ms) => (ms / 1_000).toFixed(1));
    console.log(`| ${way} | ${seconds.join(" s | ")} s |`);
    if (!line.includes("copy")) return;
    await execute("cmp", [await diskOf("db"), await diskOf("copy")]);
    await run("vm delete copy --wait");
  };
  fs.writeFileSync(join(directory, "key"), randomBytes(32), { mode: 0o600 });
  fs.mkdirSync(join(directory, "chain"));
  await minio.createBucket("bench", "versioned");
  await run("worker register");
  await run(`vm create db --driver qemu --disk ${diskMib} --wait`);
  await run("vm stop db --wait");
  await fill(await diskOf("db"), 1);
  console.log(`| ${diskMib} MiB | time | CPU time |\n|---|---:|---:|`);
  await time("backup", "vm backup db chain --key-file key");
  await fill(await diskOf("db"), 21);
  await time("incremental backup, which must read all", "vm backup db chain --incremental --key-file key");
  const latest = fs.readdirSync(join(directory, "chain")).sort().at(-1);
  await time("restore of that chain", `vm restore chain/${latest} --name copy --key-file key`);
  await time("backup through another node, by TLS", "vm backup db file --key-file key", other);
  await time("restore through another node, by TLS", "vm restore file --name copy --key-file key", other);
  fs.linkSync(await diskOf("db"), join(directory, "disk.raw"));
  fs.writeFileSync(join(directory, "100.conf"), `memory: 128\nvirtio0: local:disk.raw,size=${diskMib}M\n`);
  await time("import of a raw disk", "vm import 100.conf --name copy --disk virtio0=disk.raw");
  await time("clone", "vm clone db copy");
  for (const path of ["chain", "file", "disk.raw"]) fs.rmSync(join(directory, path), { recursive: true });
  const bucket = `s3://bench --endpoint ${endpoint} --key-file key`;
  const farOff = new Date(Date.now() + 12 * 3_600_000).toISOString().slice(11, 16);
  await run(`backup schedule bench --vms db --at ${farOff} --zone UTC --to ${bucket}`);
  await time("backup to MinIO", "backup run bench --wait");
  await time("restore from MinIO", `vm restore db --from ${bucket} --name copy`);
  await run("vm start db --wait");
  fs.mkdirSync(join(directory, "chain"));
  await time("backup of the running VM", "vm backup db chain --key-file key");
  await time("incremental backup of it", "vm backup db chain --incremental --key-file key");
} finally {
  await minio.stop();
  await endProcessesIn(directory);
  lastWill();
  fs.rmSync(directory, { recursive: true, force: true });
}
