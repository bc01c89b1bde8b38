/** Bugs in the starts and stops of VMs. `planted-bugs.ts` explains these tests. */

import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { eventually } from "../support/eventually.ts";
import { endProcessesIn } from "../support/own-processes.ts";
import { catchesUp, command, createVm, registerWorkers, startStubbornService, statusWhen } from "./node-steps.ts";
import { usePlantedBugs } from "./planted-bugs.ts";
import { earlyElections, waitMs } from "./planted-cluster.ts";

const plantedBug = usePlantedBugs();

plantedBug("a worker starts the VMs of other workers", {
  patches: [
    {
      file: "core/state-machine/state/required-actions.js",
      right: "state.needingAction.get(node)",
      wrong: "[...state.needingAction.values()].flatMap((names) => [...names])",
    },
  ],
  law: "AtMostOneOwnerRunning",
  rejectedAt: ["LaunchVm"],
  says: /`web` belongs to n2, and n1 runs it/,
  async provoke(cluster) {
    const [n1, n2] = await cluster.form({ hasBug: true }, { isLearner: true });
    await registerWorkers(n1, n2);
    // Otherwise n2 may have started the VM before n1 looks for work.
    n2.pause();
    const uuid = await createVm(n1, "web", "--node", "n2");
    await cluster.runsOn(uuid, n1);
    n2.resume();
    await cluster.runsOn(uuid, n1, n2);
  },
});

plantedBug("a migration changes the owner before the VM has stopped", {
  patches: [
    {
      file: "core/state-machine/decisions/migrations/migration.js",
      right: 'vm.desired === "stopped" &&',
      wrong: 'vm.desired === "stopped" ||',
    },
  ],
  law: "NoVmChangeWithoutCommit",
  rejectedAt: ["Apply"],
  says: /n\d gives entry \d+, vm-switch of `web`, an effect that this command cannot have/,
  async provoke(cluster) {
    const [n1, n2] = await cluster.form({ hasBug: true }, { hasBug: true, isLearner: true });
    await registerWorkers(n1, n2);
    const uuid = await createVm(n1, "web", "--node", "n2", "--wait");
    await catchesUp(n2, n1);
    n2.pause();
    await command(n1, "vm", "migrate", "web", "--to", "n1");
    await cluster.runsOn(uuid, n1, n2);
  },
});

plantedBug("a worker starts an interrupted VM again without an entry", {
  patches: [
    { file: "core/worker/vms/single-start.js", right: ".includes(generation)", wrong: ".includes(generation + 1)" },
  ],
  law: "NoVmChangeWithoutCommit",
  rejectedAt: ["LaunchVm"],
  says: /n3 starts `web` again in generation 1, without an entry/,
  async provoke(cluster) {
    const [n1, n2, n3] = await cluster.form({}, {}, { hasBug: true, isLearner: true });
    await registerWorkers(n3);
    n3.pause();
    const uuid = await createVm(n1, "web");
    // Without a quorum, the worker gets no further than its first report.
    await n2.stop();
    n3.resume();
    await cluster.runsOn(uuid, n3);
    await statusWhen(n1, "has got the report", ({ lastLogIndex, commitIndex }) => lastLogIndex > commitIndex);
    // A power cut ends the VM, whose run directory was not on the disk yet.
    await n3.kill9();
    await endProcessesIn(n3.dataDir);
    rmSync(join(n3.dataDir, "vms", uuid), { recursive: true });
    await n2.start();
    await n3.start();
    await cluster.runsOn(uuid, n3);
    expect(await command(n1, "vm", "status", "web", "--consistent")).toMatchObject({ generation: 1 });
  },
});

plantedBug("a worker reports a service as stopped without stopping it", {
  patches: [
    {
      file: "core/worker/vms/vm-end.js",
      right: 'yield* endAsRequested(worker, vm, "requested")',
      wrong: "lastExit(worker, vm)",
    },
  ],
  law: "NoVmChangeWithoutCommit",
  rejectedAt: ["ReportVm"],
  says: /n1 reports `service\/stubborn` as stopped, and its process has not ended/,
  async provoke(cluster) {
    const [n1] = await cluster.form({ hasBug: true });
    await registerWorkers(n1);
    await startStubbornService(n1);
    await command(n1, "service", "stop", "stubborn", "--grace", "10m");
    const isStopped = async (): Promise<boolean> =>
      (await command(n1, "service", "status", "stubborn")).observed === "stopped";
    await eventually(isStopped, waitMs, "the service counts as stopped, long before its worker may kill it");
  },
});

plantedBug("a worker stops a VM that should be paused", {
  patches: [
    { file: "core/worker/vms/vm-check.js", right: "return pauseVm(worker, vm)", wrong: "return stopVm(worker, vm)" },
  ],
  law: "NoVmChangeWithoutCommit",
  rejectedAt: ["StopVm"],
  says: /n1 ends `web`, and no entry has asked for that/,
  async provoke(cluster) {
    const [n1] = await cluster.form({ hasBug: true });
    await registerWorkers(n1);
    const uuid = await createVm(n1, "web", "--wait");
    await command(n1, "vm", "pause", "web");
    await eventually(() => cluster.guests(uuid).length === 0, waitMs, "the guest has ended");
  },
});

plantedBug("a worker takes a running VM for a stray process, and kills it", {
  patches: [
    {
      file: "core/state-machine/state/vm-mismatch.js",
      right: 'vm.observed === "stopped" ||',
      wrong: 'vm.observed !== "starting" ||',
    },
  ],
  law: "NoVmChangeWithoutCommit",
  rejectedAt: ["KillVm"],
  says: /n1 ends `web` for a reason that does not hold: reported-ended/,
  async provoke(cluster) {
    const [n1] = await cluster.form({ hasBug: true });
    await registerWorkers(n1);
    const uuid = await createVm(n1, "web", "--restart", "never");
    const isKilled = async (): Promise<boolean> => (await command(n1, "vm", "status", "web")).exit?.how === "host-kill";
    await eventually(isKilled, waitMs, "the worker has killed the guest");
    expect(cluster.guests(uuid)).toEqual([]);
  },
});

plantedBug("a worker kills a guest after its start, and writes no reason", {
  patches: [
    {
      file: "core/worker/vms/vm-start.js",
      right: 'yield* reportVm(worker, vm, "running");',
      wrong:
        'yield* reportVm(worker, vm, "running"); yield* request(worker, { kind: "stop", uuid, graceMs: 0, force: true });',
    },
  ],
  law: "NoVmChangeWithoutCommit",
  rejectedAt: ["AskDriver"],
  says: /n1 kills `web` without an entry or a reason/,
  async provoke(cluster) {
    const [n1] = await cluster.form({ hasBug: true });
    await registerWorkers(n1);
    const uuid = await createVm(n1, "web", "--restart", "never");
    const isKilled = async (): Promise<boolean> => (await command(n1, "vm", "status", "web")).exit?.how === "host-kill";
    await eventually(isKilled, waitMs, "the worker has killed the guest");
    expect(cluster.guests(uuid)).toEqual([]);
  },
});

plantedBug("a daemon that restarts resumes every guest that it adopts", {
  patches: [
    {
      file: "core/worker/vms/adoption.js",
      right: 'mustContinue(vm) && (yield* request(worker, { kind: "ask-guest", uuid, whether: "paused" }))',
      wrong: 'mustContinue(vm) || (yield* request(worker, { kind: "resume", uuid })) === true',
    },
  ],
  law: "NoVmChangeWithoutCommit",
  rejectedAt: ["AskDriver"],
  says: /n1 resumes `web`, although the last entry wants it paused/,
  async provoke(cluster) {
    const [n1] = await cluster.form({ elections: earlyElections });
    await registerWorkers(n1);
    const uuid = await createVm(n1, "web", "--wait");
    await command(n1, "vm", "pause", "web", "--wait");
    const isPaused = (): boolean => / T /.test(readFileSync(`/proc/${cluster.guests(uuid)[0]!.pid}/stat`, "utf8"));
    expect(isPaused()).toBe(true);
    // A backup waits until the rows on disk have the pause. Otherwise the next daemon may not know of it yet.
    await command(n1, "cluster", "backup", join(n1.dataDir, "..", "paused.backup"));
    await n1.stop();
    await cluster.start(n1, { hasBug: true, elections: earlyElections });
    await eventually(() => !isPaused(), waitMs, "the guest runs");
  },
});

plantedBug("a committed stop has no effect", {
  patches: [
    {
      file: "core/state-machine/decisions/vms/vm.js",
      right: 'if (vm.desired !== "stopped")',
      wrong: 'if (vm.desired === "paused")',
    },
  ],
  law: "CommittedEntriesTakeEffect",
  rejectedAt: ["Apply"],
  says: /n1 applies entry \d+ \(vm-stop of `web`\) without its effect/,
  async provoke(cluster) {
    const [n1] = await cluster.form({ hasBug: true });
    await registerWorkers(n1);
    const uuid = await createVm(n1, "web", "--wait");
    await command(n1, "vm", "stop", "web");
    expect(await command(n1, "vm", "status", "web", "--consistent")).toMatchObject({ desired: "running" });
    expect(cluster.guests(uuid)).toHaveLength(1);
  },
});

plantedBug("a worker takes the running process for the new one of a restart", {
  patches: [
    {
      file: "core/worker/vms/vm-start.js",
      right: "running.generation < (vm.freshFrom ?? 0)",
      wrong: "running.generation > (vm.freshFrom ?? Infinity)",
    },
  ],
  law: "CommittedEntriesTakeEffect",
  rejectedAt: ["ReportVm"],
  says: /n1 reports `web` as restarted, and still runs its former process/,
  async provoke(cluster) {
    const [n1] = await cluster.form({ hasBug: true });
    await registerWorkers(n1);
    const uuid = await createVm(n1, "web", "--wait");
    const pids = (): readonly number[] => cluster.guests(uuid).map(({ pid }) => pid);
    const before = pids();
    await command(n1, "vm", "restart", "web", "--wait");
    expect([before.length, pids()]).toEqual([1, before]);
  },
});

plantedBug("the scheduler ignores the memory of running VMs", {
  patches: [
    {
      file: "core/state-machine/decisions/placement/placement.js",
      right: "let memoryMib = worker.memoryMib - usage.memoryMib",
      wrong: "let memoryMib = worker.memoryMib",
    },
  ],
  law: "NoVmChangeWithoutCommit",
  rejectedAt: ["Apply"],
  says: /n1 gives entry \d+, vm-create of `db`, an effect that this command cannot have/,
  async provoke(cluster) {
    const [n1] = await cluster.form({ hasBug: true });
    await registerWorkers(n1);
    for (const name of ["web", "db"]) await cluster.runsOn(await createVm(n1, name, "--memory", "512", "--wait"), n1);
  },
});

plantedBug("a node takes a request to pause a VM for one to stop it", {
  patches: [
    { file: "daemon/services/vms/vm-service.js", right: 'kind: "vm-pause"', wrong: 'force: true, kind: "vm-stop"' },
  ],
  law: "NoVmChangeWithoutCommit",
  rejectedAt: ["ServeCall"],
  says: /n1 has taken the request pause `web`, and its entry \d+ is vm-stop `web`/,
  async provoke(cluster) {
    const [n1] = await cluster.form({ hasBug: true });
    await registerWorkers(n1);
    const uuid = await createVm(n1, "web", "--wait");
    await command(n1, "vm", "pause", "web");
    await eventually(() => cluster.guests(uuid).length === 0, waitMs, "the guest has ended");
  },
});
