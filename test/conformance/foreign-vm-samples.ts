/**
 * Makes the samples of test/samples/rejected in which a worker runs the VM of another node, from test/samples/worker-paused. The
 * lease of the worker has expired, and an entry has reassigned the VM. The worker has applied this entry, but then
 * writes a line that shows the VM still running there. Run it when the format of trace lines changes: `npx tsx
 * test/conformance/foreign-vm-samples.ts`, and check its output.
 */

import { join } from "node:path";
import { type Damage, damage } from "./make-samples.ts";
import { append, type Files, find, type Line, type NewLine, type Location, restartFrom } from "./sample-files.ts";

/** A run of real daemons. `lease-sample.test.ts` checks that it is accepted. */
const leaseSample = join(import.meta.dirname, "../samples/worker-paused");

const changeOf = (line: Line, field: string): Record<string, unknown> | undefined =>
  (line[field] as Record<string, unknown>[] | undefined)?.[0];

/**
 * Returns the places at which the first owner of the VM applies the expiry of its lease and the reassignment of the VM.
 */
function expiryOf(files: Files): {
  readonly expired: Location;
  readonly reassigned: Location;
  readonly vm: { readonly vm: string; readonly uuid: string };
} {
  const { line } = find(files, (one) => one.event === "LaunchVm" && one["generation"] === 1);
  const expired = find(files, (one) => one.node === line.node && changeOf(one, "leaseChanges")?.["held"] === false);
  const reassigned = find(files, (one) => one.node === line.node && changeOf(one, "vmChanges")?.["generation"] === 2);
  return { expired, reassigned, vm: { vm: String(line["vm"]), uuid: String(line["uuid"]) } };
}

/** Adds the VM to the lines, except to those about leases. */
const aboutVm = (vm: object, lines: readonly NewLine[]): readonly NewLine[] =>
  lines.map((line) => ("epoch" in line ? line : { ...vm, ...line }));

/** The worker writes these lines about the VM after it has applied the reassignment. */
const writes = (name: string, about: string, ...lines: readonly NewLine[]): Damage => ({
  name: `foreign-vm-${name}`,
  about: `after the lease has expired and the VM was reassigned, its former worker ${about}`,
  change: (files) => {
    const { reassigned, vm } = expiryOf(files);
    append(files, reassigned, aboutVm(vm, lines));
  },
});

/** The daemon of the worker restarts with a state from before the reassignment, and writes these lines. */
const writesAfterRestart = (name: string, about: string, ...lines: readonly NewLine[]): Damage => ({
  name: `foreign-vm-${name}`,
  about: `after the VM was reassigned, its former worker restarts with older rows and ${about}`,
  change: (files) => {
    const { expired, reassigned, vm } = expiryOf(files);
    restartFrom(files, reassigned, Number(expired.line["index"]) - 1, aboutVm(vm, lines));
  },
});

const damages: readonly Damage[] = [
  {
    name: "vm-adopted-after-the-lease",
    about:
      "a worker has applied the expiry of its lease, and then finds a running VM that its watchdog must have ended",
    change: (files) => {
      const { expired, vm } = expiryOf(files);
      append(files, expired, [{ event: "AdoptVm", ...vm, generation: 1 }]);
    },
  },
  writes("adopted", "adopts it", { event: "AdoptVm", generation: 1 }),
  writes("up", "reports that its guest is ready", { event: "VmReady", generation: 1 }),
  writes("resumed", "resumes it for a request to the new owner", { event: "VmReady", generation: 2 }),
  writes("reported-running", "reports that it runs", { event: "ReportVm", generation: 1, observed: "running" }),
  writes("paused", "keeps it paused", { event: "PauseVm", generation: 2 }),
  writes(
    "launched",
    "starts it again",
    { event: "VmEnded", how: "lease-expired" },
    { event: "LaunchVm", generation: 2 },
  ),
  writes("continued", "continues it as after a live migration", { event: "ContinueVm", generation: 2 }),
  writes("suspended", "sends its memory to a third node", { event: "SuspendVm", generation: 2, move: 22 }),
  writes(
    "awaited",
    "starts a process that waits for the memory of the VM",
    { event: "VmEnded", how: "lease-expired" },
    { event: "AwaitVm", generation: 2, move: 22 },
  ),
  writesAfterRestart("adopted-with-old-rows", "adopts it", { event: "AdoptVm", generation: 1 }),
  writesAfterRestart(
    "launched-with-old-rows",
    "uses the expired lease to start it again",
    { event: "VmEnded", how: "lease-expired" },
    { event: "HoldLease", epoch: 13 },
    { event: "LaunchVm", generation: 1 },
  ),
];

await damage(leaseSample, damages);
