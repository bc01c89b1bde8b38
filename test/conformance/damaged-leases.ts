/**
 * Makes the samples of test/samples/rejected about leases from test/samples/worker-paused, each with one false statement. Run it
 * when the format of trace lines changes: `npx tsx test/conformance/damaged-leases.ts`, and check its output.
 */

import { join } from "node:path";
import { type Damage, damage } from "./make-samples.ts";
import { type Files, find, isEvent, renumber } from "./sample-files.ts";

/** A run of real daemons. `lease-sample.test.ts` checks that it is accepted. */
const leaseSample = join(import.meta.dirname, "../samples/worker-paused");

/** Returns the directory of the worker on which the VM ran first. */
const firstOwner = (files: Files): string =>
  find(files, (line) => line.event === "LaunchVm" && line["generation"] === 1).path.split("/")[0] ?? "";

/** Removes the first line of this kind and renumbers the lines. */
function drop(files: Files, event: string, node = ""): void {
  const { lines, at } = find(files, isEvent(event, node));
  lines.splice(at, 1);
  renumber(files);
}

const damages: readonly Damage[] = [
  {
    name: "lease-expired-too-early",
    about: "the leader declares a lease expired slightly too early",
    change: (files) => {
      const { line } = find(files, isEvent("ExpireLease"));
      line["silentMs"] = Number(line["failoverAfterMs"]) - 1;
    },
  },
  {
    name: "lease-without-room-for-drift",
    about: "the leader waits for the lease and the end of the VMs, but not for the clock drift",
    change: (files) => {
      const { line } = find(files, isEvent("ExpireLease"));
      line["failoverAfterMs"] = Number(line["leaseMs"]) + Number(line["killBudgetMs"]);
    },
  },
  {
    name: "lease-expired-by-nobody",
    about: "an entry expires a lease without the decision of a leader",
    change: (files) => drop(files, "ExpireLease"),
  },
  {
    name: "vm-launched-without-a-lease",
    about: "a worker starts a VM before it holds its lease",
    change: (files) => drop(files, "HoldLease", firstOwner(files)),
  },
  {
    name: "lease-lost-while-a-vm-runs",
    about: "a worker loses its lease and requests another while its VM runs",
    change: (files) => drop(files, "VmEnded", firstOwner(files)),
  },
];

await damage(leaseSample, damages);
