/**
 * A worker whose QEMU is another build, like that of Proxmox VE (`unusual-qemu.cjs`), beside one with the usual QEMU.
 */

import { copyFileSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { programDirectory } from "../support/program-directory.ts";
import { expectRefusal, type Json, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import { importLoader, waitMs } from "../support/written-vm.ts";

const run = useRun();
const step = story("another build of QEMU", { skip: missingForQemu("qemu-nbd") !== null });
const waits = `--wait --timeout ${waitMs}ms`;
const settings = "--image loader --memory 32 --disk 4 --offline --stop-timeout 1s";
let cluster: Cluster;
let refusedFile: string;

const cli = (line: string) => cluster.node("n2").cli(line.split(" "));
const give = (line: string): Promise<Json> => cluster.node("n2").json(line.split(" "));
const statusSays = (text: RegExp) =>
  eventually(async () => text.test((await cli("vm status db")).stdout), waitMs, `the status says ${text}`);
const guestOfDb = (): Promise<Json> => eventually(async () => (await cluster.vm("db")).guest, waitMs, "QEMU answers");

function installUnusualQemu(): string {
  const bin = programDirectory(run.directory);
  refusedFile = join(bin, "refused");
  copyFileSync(join(import.meta.dirname, "../support/unusual-qemu.cjs"), join(bin, "filter.cjs"));
  const filter = `node ${bin}/filter.cjs`;
  const script = `#!/bin/bash
PATH='${process.env["PATH"]}'
[[ "$*" != *"-qmp stdio"* ]] || exec qemu-system-x86_64 "$@" > >(exec ${filter} output)
[[ "$*" == *qmp.sock* ]] || exec qemu-system-x86_64 "$@"
[ -d own ] && own=own/
setpriv --pdeathsig KILL ${filter} relay "\${own}qmp.sock" ${refusedFile} &
mapfile -d '' words < <(${filter} arguments "$@")
exec qemu-system-x86_64 "\${words[@]}"
`;
  writeFileSync(join(bin, "qemu-system-x86_64"), script, { mode: 0o755 });
  return bin;
}

step("its worker names what it lacks, and gets no VM with a replica", async () => {
  cluster = await run.cluster(2, steadyVms);
  const n1 = cluster.node("n1");
  n1.launchOptions = { ...steadyVms, environment: { PATH: `${installUnusualQemu()}:${process.env["PATH"]}` } };
  await n1.restart();
  await cluster.work();
  await importLoader(cluster.node("n2"), run.directory);
  expect(succeeded(await cli("worker status n1 --consistent")).stdout).toMatch(/lacks +oob in its QEMU/);
  expect(succeeded(await cli("worker status n2 --consistent")).stdout).not.toContain("lacks");
  const refused = await cli(`vm create two ${settings} --replicas 2 --node n1`);
  expectRefusal(refused, 6, "NO_CAPACITY", /n1: it has a QEMU without the QMP capability oob/);
});

step("a guest takes commands, and its disk is locked", async () => {
  const { uuid } = (await give(`vm create db ${settings} --node n1 ${waits}`)).vm;
  await give("snapshot create db first");
  await give(`vm pause db ${waits}`);
  await give(`vm resume db ${waits}`);
  const { ino } = statSync(join(cluster.node("n1").dataDir, "vms", uuid, "disk.raw"));
  expect(readFileSync("/proc/locks", "utf8")).toContain(`:${ino} `);
  expectRefusal(await cli("vm set db --replicas 2"), 6, "NO_CAPACITY", /capability oob/);
});

step("the status names the setting for a deprecated type, which changes from the next start on", async () => {
  const advice = /type pc-q35-7.2 is deprecated on n1.* `blixard (vm set db --machine-type (\S+))`/;
  const [, command = "", type] = advice.exec((await cluster.vm("db")).qemuWarnings?.[0]) ?? [];
  await statusSays(/qemu +the machine type pc-q35-7.2 is deprecated/);
  const image = await give("image list");
  await give(command);
  expect((await guestOfDb()).machine).toBe("pc-q35-7.2");
  expect(await cluster.vm("db")).not.toHaveProperty("qemuWarnings");
  await give(`vm restart db ${waits}`);
  expect((await guestOfDb()).machine).toBe(type);
  expect((await give("image list")).images).toEqual(image.images);
  await give(`vm migrate db --to n2 --live ${waits}`);
  expect((await guestOfDb()).machine).toBe(type);
  await give(`vm migrate db --to n1 --live ${waits}`);
});

step("a QEMU that keeps refusing the daemon is named in the status and in the log", async () => {
  writeFileSync(refusedFile, "qmp_capabilities");
  await cluster.node("n1").restart();
  await statusSays(/qemu +QEMU keeps refusing qmp_capabilities: not in this build/);
  expect(cluster.node("n1").log).toContain("QEMU keeps refusing qmp_capabilities");
  rmSync(refusedFile);
  await statusSays(/^(?![^]*keeps refusing)/);
  await give(`vm delete db ${waits}`);
});

step.skipIf(process.getuid?.() !== 0)("virtiofsd shares a folder, with the options that it knows", async () => {
  const folder = join(run.directory, "shared");
  mkdirSync(folder);
  await give(`vm create sharing ${settings} --node n2 --share files=${folder} ${waits}`);
  // QEMU starts only if it has got an answer from virtiofsd.
  const pid = (await cluster.vmWithPid("sharing")).pid;
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim().split(" ");
  const commands = children.map((child) => readFileSync(`/proc/${child}/cmdline`, "utf8"));
  expect(commands.find((command) => command.includes("virtiofsd"))).toContain(`=${folder}\0`);
  await give(`vm delete sharing ${waits}`);
});
