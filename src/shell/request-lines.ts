/**
 * Makes the trace lines of the requests that go to the drivers (`spec/Processes.tla`), from level 9 on.
 *
 * The worker writes why it acts: `LaunchVm`, `KillVm` and so on. A bug may act without saying so. So the executor
 * gives each request to this class just before it sends it, and the line is made from that request alone. The table
 * below must name every kind of request: a new one does not compile until somebody has decided what it changes.
 */

import { unreachable } from "../base/assert.ts";
import { noDeadlineMs } from "../base/time-limits.ts";
import { actionTraceLevel, levelOf } from "../machine/model/level.ts";
import type { NodeId } from "../machine/model/records.ts";
import { getVmByUuid } from "../machine/state/query.ts";
import type { MachineState } from "../machine/state/state.ts";
import type { TracedClusterStep, TracedDriverRequest } from "../trace/event.ts";
import type { MachineRequest } from "../worker/vms/event.ts";
import { DeadlineLines } from "./deadline-lines.ts";

/** What each request changes. A change of a `disk` has the lines of `spec/Disks.tla` or `spec/Images.tla`. */
const changes = {
  launch: "guest",
  pause: "guest",
  resume: "guest",
  stop: "guest",
  renew: "guest",
  "send-memory": "guest",
  "fetch-memory": "guest",
  "fit-disks": "guest",

  "await-pool": "disk",
  "check-volume": "disk",
  "make-volume": "disk",
  "advance-stamp": "disk",
  "copy-volume": "disk",
  "confirm-volume": "disk",
  "mirror-volume": "disk",
  "delete-copy": "disk",
  "link-copy": "disk",
  "fill-copy": "disk",
  "take-equal-mark": "disk",
  "watch-link": "disk",
  "join-copy": "disk",
  "unlink-copy": "disk",
  "remove-directory": "disk",
  "fence-writers": "disk",
  "note-claim": "disk",
  "release-writers": "disk",
  "let-write": "disk",
  "confirm-end": "disk",
  "delete-image": "disk",

  adopt: "nothing",
  "bring-image": "nothing",
  "bring-cd": "nothing",
  "keep-image": "nothing",
  "find-volume": "nothing",
  "find-writers": "nothing",
  "find-addresses": "nothing",
  "read-notes": "nothing",
  "read-end-reason": "nothing",
  "read-output": "nothing",
  "list-directories": "nothing",
  "check-data": "nothing",
  "await-guest": "nothing",
  "ask-guest": "nothing",
  sight: "nothing",
  probe: "nothing",
} as const satisfies Record<MachineRequest["kind"], "guest" | "disk" | "nothing">;

type Changes = typeof changes;
type GuestKind = { [Kind in keyof Changes]: Changes[Kind] extends "guest" ? Kind : never }[keyof Changes];
type GuestRequest = Extract<MachineRequest, { readonly kind: GuestKind }>;

/** The name in a line about a process whose VM has no record. */
const unknownName = "unknown";

export class RequestLines {
  readonly deadlines = new DeadlineLines();
  readonly #self: NodeId;
  /** The processes of which a line says that they have no deadline. Each renewal repeats that request. */
  readonly #free = new Set<string>();

  constructor(self: NodeId) {
    this.#self = self;
  }

  /** Returns the lines that must be written before the request is sent. */
  linesFor(request: MachineRequest, machine: MachineState): readonly TracedClusterStep[] {
    if (!changesGuest(request) || levelOf(machine) < actionTraceLevel) return [];
    switch (request.kind) {
      case "launch": {
        const { uuid, generation, waits, leaseUntilMs } = request;
        this.#free.delete(uuid);
        const line = { ...lineOf(waits === false ? "launch" : "launch-waiting", uuid, machine), generation };
        return [line, ...this.#deadlineLines(uuid, leaseUntilMs ?? noDeadlineMs, machine)];
      }
      case "renew":
        return this.#deadlineLines(request.uuid, request.untilMs, machine);
      case "pause":
      case "resume":
      case "stop":
      case "fit-disks":
        return [lineOf(request.kind, request.uuid, machine)];
      case "send-memory":
      case "fetch-memory":
        return [lineOf(request.kind, request.question.uuid, machine)];
      default:
        return unreachable(request);
    }
  }

  /** Must be called when a process has ended. */
  forget(uuid: string): void {
    this.#free.delete(uuid);
  }

  #deadlineLines(uuid: string, untilMs: number, machine: MachineState): readonly TracedClusterStep[] {
    const lease = machine.leases.get(this.#self);
    // Only a simulated cluster runs without leases, and its `LaunchVm` says so.
    if (lease === undefined) return [];
    if (untilMs !== noDeadlineMs) {
      const line = this.deadlines.lineFor(untilMs, lease);
      return line === undefined ? [] : [line];
    }
    if (this.#free.has(uuid)) return [];
    this.#free.add(uuid);
    return [lineOf("remove-deadline", uuid, machine)];
  }
}

function changesGuest(request: MachineRequest): request is GuestRequest {
  return changes[request.kind] === "guest";
}

function lineOf(request: TracedDriverRequest, uuid: string, machine: MachineState) {
  return { event: "AskDriver", vm: getVmByUuid(machine, uuid)?.spec.name ?? unknownName, uuid, request } as const;
}
