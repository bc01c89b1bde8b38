/** No command waits for what cannot come, or is silent about having done nothing. The daemons run in this process. */

import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { DaemonSession } from "../../../src/client/session/daemon-session.ts";
import { awaitMoved, awaitRestarted, waitForVm } from "../../../src/client/vms/vm-wait.ts";
import { awaitReturned, monitorDrain } from "../../../src/client/workers/worker-drain.ts";
import { type Daemon, startDaemon } from "../../../src/daemon/daemon.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { answerOf } from "../support/command-here.ts";
import { eventually } from "../support/eventually.ts";
import { removeWithProcesses } from "../support/own-processes.ts";

const root = mkdtempSync(join(tmpdir(), "blixard-waits-"));
const daemons: Daemon[] = [];
let session: DaemonSession;

async function start(name: string): Promise<Daemon> {
  const daemon = await startDaemon({ name, listen: "127.0.0.1:0", dataDir: join(root, name), logLevel: "error" });
  daemons.push(daemon);
  return daemon;
}

const give = (line: string) => blixard(...line.split(" "), "--timeout", "2m", "--addr", daemons[0]!.address);
const json = (line: string, daemon = daemons[0]!) => answerOf([...line.split(" "), "--timeout", "2m"], daemon.address);
const viewOf = (name: string) => session.read((client) => client.vm.get({ name, read: { consistent: true } }));

async function expectSaid(line: string, exit: number, text: string): Promise<void> {
  const { stdout, stderr, ...result } = await give(line);
  expect([result.exit, stdout + stderr], line).toEqual([exit, expect.stringContaining(text)]);
}

beforeAll(async () => {
  session = new DaemonSession({ address: (await start("n1")).address, timeoutMs: null, notify() {} });
  await json("cluster init");
});
afterAll(async () => {
  session.close();
  await Promise.all(daemons.map((daemon) => daemon.stop()));
  await removeWithProcesses(root);
});

async function withVm(name: string, flags: string, work: () => Promise<void>): Promise<void> {
  await json("worker register");
  await json(`vm create ${name} --driver process ${flags}`);
  await work().finally(() => give(`vm delete ${name} --wait`));
}

test("a run of a schedule without VMs says so, and prints no table", async () => {
  await json(`backup schedule empty --vms all --at 02:00 --to ${root} --local`);
  const warning = expect.stringContaining("nothing is backed up, because no VM belongs to schedule empty");
  expect(await give("backup run empty --wait")).toEqual({ exit: 0, stdout: "", stderr: warning });
  expect(await give("backup run empty")).toMatchObject({ exit: 0, stderr: warning });
  await json("backup remove empty --yes");
});

test("a VM that was never started is stopped", () =>
  withVm("never", "--no-start", async () => {
    await expectSaid("vm wait never --for stopped", 0, "VM never is stopped");
    for (const verb of ["stop", "kill"]) await expectSaid(`vm ${verb} never --wait`, 0, "was stopped already");
    for (const verb of ["stop", "kill"])
      expect((await give(`vm ${verb} never`)).stdout).toMatch(/^VM never is stopped on/);
    const { stderr } = await blixard("vm", "wait", "never", "--timeout", "1s", "--addr", session.address);
    expect(stderr).toContain("no command has asked for it to be running");
  }));

test("a request that changes nothing says so, and no other one does", () =>
  withVm("idle", "--wait", async () => {
    for (const verb of ["start", "resume"]) await expectSaid(`vm ${verb} idle --wait`, 0, "was running already");
    for (const how of ["--wait", "--no-wait"]) await expectSaid(`vm migrate idle --to n1 ${how}`, 0, "was not moved");
    for (const verb of ["restart", "pause", "resume", "stop", "start"])
      expect((await give(`vm ${verb} idle --wait`)).stderr, verb).not.toContain("already");
  }));

test("a wait ends when another command has made its goal impossible", () =>
  withVm("moved", "--wait", async () => {
    const before = await viewOf("moved");
    await json("vm pause moved --wait");
    await expect(awaitMoved(session, "moved", before, "")).rejects.toMatchObject({ code: "CONFLICT" });
    await json("vm stop moved --wait");
    await expect(awaitRestarted(session, "moved")).rejects.toMatchObject({ code: "CONFLICT" });
    await json("vm delete moved --wait");
    await json("vm create moved --driver process --no-start");
    expect((await waitForVm(session, "moved", "gone", before)).vm).toBeNull();
  }));

test("a drain that no worker can finish is not awaited, nor one that another command has ended", () =>
  withVm("stays", "--wait", async () => {
    await expectSaid("worker drain n1 --monitor", 6, "cannot end by itself; no worker has capacity for VM stays");
    await expect(awaitReturned(session, "n1")).rejects.toThrow("has drained worker n1 again");
    await expectSaid("worker undrain n1 --return --monitor", 0, "no VM returns");
    const begun = { index: 0, worker: null, withoutKvm: null };
    await expect(monitorDrain(session, "n1", begun)).rejects.toThrow("has ended the drain");
    await expect(monitorDrain(session, "n9", begun)).rejects.toThrow("has removed worker n9");
  }));

test("a VM whose worker has left the cluster is not awaited", async () => {
  // The lease of the only worker would not expire.
  await json("worker register");
  const n2 = await start("n2");
  await json(`cluster join ${session.address} --learner --token ${(await json("cluster token n2")).token}`, n2);
  await json("cluster failover --after 5s");
  await json("worker register", n2);
  await json("vm create lost --driver process --disk 1 --failover lease --node n2 --wait");
  await json("vm stop lost --wait");
  await daemons.pop()!.stop();
  await eventually(() => json("cluster remove n2 --yes --keep-disks"), 120_000, "the lease of n2 expires");
  await json("cluster failover --default");
  for (const verb of ["start", "stop"]) await expectSaid(`vm ${verb} lost --wait`, 6, "was removed from the cluster");
  await expectSaid("vm delete lost --wait", 0, "VM lost deleted");
});
