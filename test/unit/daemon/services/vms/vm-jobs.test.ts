/** `vm status` and the page name the running job, with its user and progress (row W17). */

import { expect, test } from "vitest";
import { vmStatus } from "../../../../../src/cli/views/vms/vm-view.ts";
import { newestLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import { jobViews, workerJobViews } from "../../../../../src/daemon/services/vms/vm-jobs.ts";
import { readVmView, type VmResponse, type VmView } from "../../../../../src/transport/messages.generated.ts";
import { decode } from "../../../../../src/transport/wire.ts";
import { Workloads } from "../../../../../src/web/views/workloads.ts";
import { create, StateLog, name, report, worker } from "../../../core/state-machine/state-log.ts";
import { startedWorker } from "../../worker/job-worker.ts";

test("the status and the page follow a snapshot from its grant to its end", async () => {
  const { vms, executor } = await startedWorker({});
  const page = new Workloads("vm");
  const shown = () => {
    const jobs = workerJobViews({ jobs: executor.jobsOf("uuid") });
    const vm = { ...decode(readVmView, Buffer.alloc(0)), name: "db", observed: "running", jobs } as VmView;
    page.set(vm);
    const { json, text } = vmStatus({ vm, freshness: null } as VmResponse);
    const line = /^job +(.*)$/m.exec(text((_tone, plain) => plain) ?? "")?.[1];
    return [line, page.get("db")?.row.state.reason, (json as { jobs: unknown }).jobs];
  };
  const grant = await vms.beginJob("uuid", "snapshot", { user: "alice" });
  const job = { kind: "snapshot", user: "alice" };
  expect(shown()).toEqual([
    "snapshot by alice",
    "its worker is busy with the snapshot by alice",
    [{ ...job, percent: null }],
  ]);
  grant.noteProgress(2 * 2 ** 20, 5 * 2 ** 20);
  const summary = "snapshot by alice, 40 % of 5.0 MiB";
  expect(shown()).toEqual([summary, `its worker is busy with the ${summary}`, [{ ...job, percent: 40 }]]);
  grant.end();
  expect(shown()).toEqual([undefined, "", []]);
});

test("a worker of an earlier release shows no job", () => {
  expect(workerJobViews({})).toEqual([]);
});

test.each([
  ["script", "vm-migrate", "cold migration by a local administrator"],
  ["u99:script", "vm-carry", "live migration by user #99"],
  ["node:drain", "vm-migrate", "cold migration"],
] as const)("a migration that %s has asked for by %s is shown as: %s", (client, kind, summary) => {
  const log = StateLog.started(newestLevel);
  const db = name("db");
  for (const node of ["n1", "n2"]) log.accept(worker(node, { drivers: ["qemu"] }));
  log.accept(create("db", { node: "n1", driver: "qemu" }));
  log.accept(report("db", "running", 1));
  const sending = { jobs: [{ kind: "send", user: "", percent: null }] } as const;
  const shown = () => jobViews(log.state, getVm(log.state, db)!, sending).map((job) => job.summary);
  expect(shown()).toEqual(["transfer of the disk"]);
  log.send({ client, sequence: 1, acknowledged: 1, command: { kind, name: db, to: "n2" } });
  expect(shown()).toEqual([summary]);
});
