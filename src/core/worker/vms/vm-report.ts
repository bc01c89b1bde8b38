/** Submits reports about VMs to the log. A refusal is final, because something else was requested in the meantime. */

import type { AddressReport, Command, Reply } from "../../state-machine/model/commands.ts";
import type { VmExit, VmRecord } from "../../state-machine/model/records.ts";
import { renewStamp } from "./stamps.ts";
import { backOffIfRepeated, log, presentName, request, trace } from "./work.ts";
import type { Steps, Worker } from "./worker.ts";

interface OwnEnd {
  readonly observed: "stopped" | "failed";
  readonly exit: VmExit;
  /** For people; null after a success. */
  readonly failure: string | null;
}

type VmReport = Extract<Command, { kind: "vm-report" }>;
type HealthReport = Extract<Command, { kind: "health-report" }>;

/** Reports the observed state of this generation of the VM. */
export function* reportVm(
  worker: Worker,
  { uuid, generation, spec }: VmRecord,
  observed: VmReport["observed"],
  exit: VmExit | null = null,
  failure: string | null = null,
): Steps {
  const name = presentName(worker, uuid, spec.name);
  const timedOut = observed === "failed" && exit?.how === "timed-out" ? { timedOut: true as const } : {};
  trace(worker, { event: "ReportVm", vm: name, uuid, generation, observed, ...timedOut, ...leaseOf(worker) });
  const hasEnded = observed === "stopped" || observed === "failed";
  // Stamp the volume first: once the exit is in the log, other operations may use the disk.
  if (hasEnded) yield* renewStamp(worker, uuid, "rest");
  const hasOutput = spec.timeoutMs !== undefined && hasEnded;
  const output = hasOutput ? { output: yield* request(worker, { kind: "read-output", uuid }) } : {};
  const { self: node } = worker.options;
  yield* submitReport(worker, {
    kind: "vm-report",
    name,
    uuid,
    node,
    generation,
    observed,
    exit,
    failure,
    ...output,
  });
}

/** Reports how a VM ended without a request, with the reason if it is known. */
export function* reportOwnEnd(worker: Worker, vm: VmRecord): Steps {
  const { uuid } = vm;
  const ended = worker.ended.get(uuid);
  const { observed, exit, failure } = ownEnd(ended?.exit);
  // An exit code says more than the interruption, which may have come later.
  const interruption = exit.code === null ? ended?.interruption : null;
  if (failure !== null && interruption != null) return yield* reportVm(worker, vm, observed, exit, interruption);
  const reason = failure === null ? null : yield* request(worker, { kind: "read-end-reason", uuid, exit });
  yield* reportVm(worker, vm, observed, exit, reason === null ? failure : `${failure}: ${reason}`);
}

/** Reports that a VM has lost its process and must start again. The entry of this report allows the start. */
export function* reportInterruption(worker: Worker, { uuid, generation, spec }: VmRecord, reason: string): Steps {
  const name = presentName(worker, uuid, spec.name);
  const { exit } = ownEnd(worker.ended.get(uuid)?.exit);
  trace(worker, { event: "ReportVm", vm: name, uuid, generation, observed: "interrupted", ...leaseOf(worker) });
  yield* submitReport(worker, {
    kind: "vm-report",
    name,
    uuid,
    node: worker.options.self,
    generation,
    observed: "failed",
    exit,
    failure: reason,
    interrupted: true,
  });
}

function leaseOf({ mayRun }: Worker): { readonly holdsLease?: true } {
  return mayRun ? { holdsLease: true } : {};
}

export function* reportHealth(
  worker: Worker,
  { spec, uuid, generation }: VmRecord,
  health: HealthReport["health"],
  detail: string,
): Steps {
  const { self: node } = worker.options;
  yield* submitReport(worker, { kind: "health-report", name: spec.name, uuid, node, generation, health, detail });
}

export function* submitReport(worker: Worker, command: VmReport | HealthReport | AddressReport): Steps {
  const reply: Reply = yield* request(worker, { kind: "submit", command });
  if (reply.ok) return;
  const said = saidIn(command);
  log(worker, "info", "a report was refused", {
    vm: command.name,
    said,
    code: reply.code,
    reason: reply.message,
  });
  yield* backOffIfRepeated(worker, command);
}

function saidIn(report: VmReport | HealthReport | AddressReport): string {
  if (report.kind === "vm-report") return report.observed;
  return report.kind === "health-report" ? report.health : report.addresses.join();
}

/** A guest that powered itself off and a program that exited with 0 ended successfully. An unknown end is a failure. */
export function ownEnd(exit: VmExit = { how: "unknown", code: null, signal: null }): OwnEnd {
  const { how, code, signal } = exit;
  if (how === "guest-shutdown" || (how === "exited" && code === 0)) return { observed: "stopped", exit, failure: null };
  const program = signal === null ? `it exited with code ${code ?? "unknown"}` : `it was ended by ${signal}`;
  if (how === "exited") return { observed: "failed", exit, failure: program };
  if (how === "signal") return { observed: "failed", exit, failure: `it was killed by ${signal ?? "a signal"}` };
  if (how === "unknown") return { observed: "failed", exit, failure: "it has ended, and nothing shows how" };
  return { observed: "failed", exit, failure: `it ended by itself (${how})` };
}
