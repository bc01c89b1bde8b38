/** Writes the trace lines that say why a process was ended (`spec/Kills.tla`). */

import type { VmExit } from "../../state-machine/model/records.ts";
import type { KillReason } from "../../../trace/lines/traced-cause.ts";
import { trace } from "./work.ts";
import type { Process, Worker } from "./worker.ts";

/** Call it before each request to stop a process, unless `StopVm` is written. A repeated request gets no line. */
export function traceKill(worker: Worker, running: Process, reason: KillReason): void {
  if (running.killReason === reason) return;
  running.killReason = reason;
  trace(worker, { event: "KillVm", vm: running.name, uuid: running.uuid, reason });
}

/** Writes that a process has ended. If its driver was asked for that, the line has the reason. */
export function traceEnd(
  worker: Worker,
  { name, uuid, killReason }: Pick<Process, "name" | "uuid" | "killReason">,
  { how }: VmExit,
): void {
  const line = { event: "VmEnded", vm: name, uuid, how } as const;
  const hasReason = how === "host-stop" || how === "host-kill";
  trace(worker, hasReason ? { ...line, reason: killReason ?? "outside" } : line);
}
