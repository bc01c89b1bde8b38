/** `vm status` and the page name the running job, with its user and progress (row W17). */

import { expect, test } from "vitest";
import { vmStatus } from "../../../../../src/cli/views/vm-view.ts";
import { jobViews } from "../../../../../src/node/services/vms/vm-jobs.ts";
import { readVmView, type VmResponse, type VmView } from "../../../../../src/transport/messages.generated.ts";
import { decode } from "../../../../../src/transport/wire.ts";
import { Workloads } from "../../../../../src/web/views/workloads.ts";
import { startedWorker } from "../../worker/job-worker.ts";

test("the status and the page follow a snapshot from its grant to its end", async () => {
  const { vms, executor } = await startedWorker({});
  const page = new Workloads("vm");
  const shown = () => {
    const jobs = jobViews({ jobs: executor.jobsOf("uuid") });
    const vm = { ...decode(readVmView, Buffer.alloc(0)), name: "db", observed: "running", jobs } as VmView;
    page.set(vm);
    const { json, text } = vmStatus({ vm, freshness: null } as VmResponse);
    const line = /^job +(.*)$/m.exec(text((_tone, plain) => plain) ?? "")?.[1];
    return [line, page.get("db")?.row.state.reason, (json as { jobs: unknown }).jobs];
  };
  const grant = await vms.beginJob("uuid", "snapshot", { user: "alice" });
  const job = { kind: "snapshot", user: "alice" };
  expect(shown()).toEqual(["snapshot by alice", "snapshot by alice", [{ ...job, percent: null }]]);
  grant.noteProgress(2, 5);
  expect(shown()).toEqual(["snapshot by alice, 40 %", "snapshot by alice, 40 %", [{ ...job, percent: 40 }]]);
  grant.end();
  expect(shown()).toEqual([undefined, "", []]);
});

test("a worker of an earlier release shows no job", () => {
  expect(jobViews({})).toEqual([]);
});
