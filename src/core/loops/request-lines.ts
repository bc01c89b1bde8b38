/**
 * Makes the trace lines of the requests that go to the drivers (`spec/Requests.tla`, `spec/DiskRequests.tla`), and
 * of their results (`spec/Results.tla`), from level 9 on. From level 10 on, they have the arguments that the
 * specification judges.
 *
 * The worker writes why it acts: `LaunchVm`, `KillVm` and so on. A bug may act without saying so. So the executor
 * gives each request to this class just before it sends it, and the line is made from that request alone. The table
 * below must name every kind of request: a new one does not compile until somebody has decided what it changes.
 */

import { noDeadlineMs } from "../../base/time-limits.ts";
import { argumentTraceLevel, levelOf } from "../state-machine/model/level.ts";
import type { NodeId } from "../state-machine/model/records.ts";
import { getVmByUuid } from "../state-machine/state/query.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import type { TracedClusterStep } from "../../trace/event.ts";
import type { TracedObservation } from "../../trace/lines/traced-observation.ts";
import type {
  TracedArguments,
  TracedDriverRequest,
  TracedDriverResult,
  TracedJobRequest,
  TracedSubject,
} from "../../trace/lines/traced-request.ts";
import type { MachineRequest, Result, ResultOf } from "../worker/vms/event.ts";
import { DeadlineLines } from "./deadline-lines.ts";

/** What each request changes. */
const changes = {
  launch: "guest",
  pause: "guest",
  resume: "guest",
  stop: "guest",
  renew: "guest",
  "permit-freeze": "guest",
  "forbid-freeze": "guest",
  freeze: "guest",
  thaw: "guest",
  "send-memory": "guest",
  "fetch-memory": "guest",
  "fit-disks": "guest",

  "await-pool": "disk",
  "check-volume": "disk",
  "make-volume": "disk",
  "advance-stamp": "disk",
  "copy-volume": "disk",
  "mirror-volume": "disk",
  "delete-copy": "disk",
  "link-copy": "disk",
  "fill-copy": "disk",
  "fill-successor": "disk",
  "complete-successor": "disk",
  "swap-link": "disk",
  "keep-link": "disk",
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
  "confirm-volume": "nothing",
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
type KindsThatChange<What> = { [Kind in keyof Changes]: Changes[Kind] extends What ? Kind : never }[keyof Changes];
type ChangingRequest = Extract<MachineRequest, { readonly kind: KindsThatChange<"guest" | "disk"> }>;
/** The requests that have other lines than `AskDriver`. */
type OwnLineRequest = Extract<MachineRequest, { readonly kind: "renew" | "freeze" | "thaw" }>;
type RequestLine = Extract<TracedClusterStep, { readonly event: "AskDriver" }>;

/** The name in a line about a process whose VM has no record. */
const unknownName = "unknown";

export class RequestLines {
  readonly deadlines = new DeadlineLines();
  readonly #self: NodeId;
  /** The processes of which a line says that they have no deadline. Each renewal repeats that request. */
  readonly #free = new Set<string>();
  /** The processes of which a line says that they have failed a health check. One line is enough. */
  readonly #unhealthy = new Set<string>();

  constructor(self: NodeId) {
    this.#self = self;
  }

  /** Returns the lines that must be written before the request is sent. */
  linesFor(request: MachineRequest, state: ReplicatedState, nowMs: number): readonly TracedClusterStep[] {
    if (!isChanging(request)) return [];
    // Watchdog and guard freeze without a request, so the line follows the report of the driver.
    if (request.kind === "freeze") return [];
    if (request.kind === "thaw") return this.#thawLines(request, state, nowMs);
    if (request.kind === "renew") return this.#deadlineLines(request.uuid, request.untilMs, state);
    const line = { ...lineFor(request, state), ...(hasArguments(state) && argumentsOf(request)) };
    if (request.kind !== "launch") return [line];
    const { uuid, generation, leaseUntilMs } = request;
    this.forget(uuid);
    return [{ ...line, generation }, ...this.#deadlineLines(uuid, leaseUntilMs ?? noDeadlineMs, state)];
  }

  jobLineFor(uuid: string, request: TracedJobRequest, state: ReplicatedState): TracedClusterStep {
    return lineOf(request, uuid, state);
  }

  /** Returns the line that must be written before the worker gets this result, if a later line will rely on it. */
  resultLineFor(request: MachineRequest, result: Result, state: ReplicatedState): TracedClusterStep | undefined {
    if (request.kind === "adopt") {
      const found = result as ResultOf<"adopt">;
      return found.kind === "running" && found.freezer?.isFrozen ? freezeLine(request.uuid, state) : undefined;
    }
    if (request.kind === "probe") return result === null ? undefined : this.#failedProbeLine(request.uuid, state);
    if (!isChanging(request) || hasOwnLines(request)) return undefined;
    if (request.kind === "copy-volume" && (result as ResultOf<"copy-volume">).kind !== "complete") return undefined;
    const { vm, uuid, request: name } = lineFor(request, state);
    if (!isTracedResult(name)) return undefined;
    return { event: "DriverDone", vm, uuid, request: name, ...(hasArguments(state) && subjectOf(request)) };
  }

  /** Must be called when a process has ended. */
  forget(uuid: string): void {
    this.#free.delete(uuid);
    this.#unhealthy.delete(uuid);
  }

  #failedProbeLine(uuid: string, state: ReplicatedState): TracedClusterStep | undefined {
    if (this.#unhealthy.has(uuid)) return undefined;
    this.#unhealthy.add(uuid);
    return { event: "DriverDone", vm: nameOfVm(uuid, state), uuid, request: "failed-probe" };
  }

  #thawLines(
    { uuid, untilMs }: Extract<MachineRequest, { kind: "thaw" }>,
    state: ReplicatedState,
    nowMs: number,
  ): readonly TracedClusterStep[] {
    const times = { askedMs: this.deadlines.askedMs, localMs: Math.floor(nowMs) };
    const line = { event: "ThawVm", vm: nameOfVm(uuid, state), uuid, ...times } as const;
    return [line, ...this.#deadlineLines(uuid, untilMs, state)];
  }

  #deadlineLines(uuid: string, untilMs: number, state: ReplicatedState): readonly TracedClusterStep[] {
    const lease = state.leases.get(this.#self);
    // Only a simulated cluster runs without leases, and its `LaunchVm` says so.
    if (lease === undefined) return [];
    if (untilMs !== noDeadlineMs) {
      const line = this.deadlines.lineFor(untilMs, lease);
      return line === undefined ? [] : [line];
    }
    if (this.#free.has(uuid)) return [];
    this.#free.add(uuid);
    return [lineOf("remove-deadline", uuid, state)];
  }
}

const tracedResults: Readonly<Record<TracedDriverResult, true>> = {
  "send-memory": true,
  "fetch-memory": true,
  "fetch-memory-and-disk": true,
  "copy-volume": true,
  "sync-replica": true,
  "link-copy": true,
  "fill-copy": true,
  "complete-successor": true,
  "fence-writers": true,
};

function isTracedResult(request: TracedDriverRequest): request is TracedDriverResult {
  return request in tracedResults;
}

/** Returns the line for the report of a driver that a guest is frozen. */
export function freezeLine(uuid: string, state: ReplicatedState): TracedClusterStep {
  return { event: "FreezeVm", vm: nameOfVm(uuid, state), uuid };
}

/** Returns the line for what was read back about a guest; undefined below level 10. */
export function observationLine(
  uuid: string,
  observation: TracedObservation,
  state: ReplicatedState,
): TracedClusterStep | undefined {
  return hasArguments(state) ? { ...observation, vm: nameOfVm(uuid, state), uuid } : undefined;
}

function hasArguments(state: ReplicatedState): boolean {
  return levelOf(state) >= argumentTraceLevel;
}

/** Each field is named here, because requests also contain the settings of VMs, with their secrets. */
function argumentsOf(request: ChangingRequest): TracedArguments & { readonly image?: string } {
  switch (request.kind) {
    case "launch": {
      const { volume, linkedSince, incoming } = request;
      // A process that waits gets its link only after the hand-over, and `ObserveLink` shows that.
      const isLinked = linkedSince !== undefined && incoming === "none";
      return { ...(volume && { image: volume.image }), ...(isLinked && { linkedSince }) };
    }
    case "stop":
      return { force: request.force };
    case "permit-freeze":
      return { epoch: request.permit.epoch };
    case "check-volume":
      return { hasRun: request.hasRun };
    case "take-equal-mark":
      return { since: request.since };
    default:
      return subjectOf(request);
  }
}

function subjectOf(request: ChangingRequest): TracedSubject {
  switch (request.kind) {
    case "link-copy":
    case "fill-copy":
    case "fill-successor":
    case "complete-successor":
      return { to: request.to, since: request.since };
    case "fence-writers":
    case "let-write":
      return { addresses: request.addresses };
    case "release-writers":
      return request.isOrderly ? {} : { addresses: request.addresses };
    default:
      return {};
  }
}

function hasOwnLines(request: MachineRequest): request is OwnLineRequest {
  return request.kind === "renew" || request.kind === "freeze" || request.kind === "thaw";
}

function isChanging(request: MachineRequest): request is ChangingRequest {
  return changes[request.kind] !== "nothing";
}

/** A field that changes what the driver does gives the request another name. */
function nameOf(request: Exclude<ChangingRequest, OwnLineRequest>): TracedDriverRequest {
  switch (request.kind) {
    case "launch":
      return request.incoming === "none" ? "launch" : "launch-waiting";
    case "fetch-memory":
      return request.diskMib === 0 ? "fetch-memory" : "fetch-memory-and-disk";
    case "copy-volume":
      return request.isInSync ? "sync-replica" : "copy-volume";
    case "release-writers":
      return request.isOrderly ? "release-writers" : "fence-writers";
    default:
      return request.kind;
  }
}

function lineFor(request: Exclude<ChangingRequest, OwnLineRequest>, state: ReplicatedState): RequestLine {
  const line = lineOf(nameOf(request), uuidOf(request), state);
  const volume = "volume" in request && request.kind !== "launch" ? request.volume : undefined;
  return volume === undefined ? line : { ...line, image: volume.image };
}

function uuidOf(request: ChangingRequest): string {
  if ("uuid" in request) return request.uuid;
  if ("question" in request) return request.question.uuid;
  return "vm" in request ? request.vm.uuid : request.volume.uuid;
}

function lineOf(request: TracedDriverRequest, uuid: string, state: ReplicatedState): RequestLine {
  return { event: "AskDriver", vm: nameOfVm(uuid, state), uuid, request };
}

function nameOfVm(uuid: string, state: ReplicatedState): string {
  return getVmByUuid(state, uuid)?.spec.name ?? unknownName;
}
