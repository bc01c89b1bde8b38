/**
 * Finds a committed stop, pause or resume that the owner of the VM has applied, and has not acted on a minute later.
 *
 * The specification cannot refuse that: it allows a step, and never demands one. So this is a warning. The time comes
 * from the owner's own lines with a reading of its clock. These also show that its daemon was alive, so a dead or
 * frozen machine gets no warning. Neither does a worker without a lease, which waits on purpose. A checkpoint does not
 * keep open requests.
 */

import { titleOf } from "../../base/workload-name.ts";
import type { TracedVmChange, TraceLine } from "../../trace/event.ts";

const mostWaitMs = 60_000;

type Action = "stop" | "pause" | "resume";

/** The part of a record that says whether its owner must act. */
type Wish = Pick<TracedVmChange, "vm" | "uuid" | "owner" | "generation" | "toDesired" | "toObserved">;

interface OpenRequest {
  readonly action: Action;
  readonly vm: string;
  readonly generation: number;
  /** By clock: the first reading after the request. */
  readonly sinceMs: Map<Reading["clock"], number>;
  /** The owner has acted, or the warning is given. */
  isSettled: boolean;
}

interface Reading {
  readonly clock: "consensus" | "lease";
  readonly ms: number;
}

export class OpenRequests {
  /** By group and node, and then by the uuid of the VM. An owner without open requests has no entry. */
  readonly #owners = new Map<string, Map<string, OpenRequest>>();
  readonly #withoutLease = new Set<string>();

  /** Takes the next accepted line, whose node has this `name`. Returns the warnings that it gives. */
  add(line: TraceLine, name: string): readonly string[] {
    switch (line.event) {
      case "Apply":
        for (const change of line.vmChanges) this.#noteWish(line, change);
        return [];
      case "RestoreRows":
      case "ApplySnapshot":
        // A snapshot may show a request on which this daemon has acted already.
        this.#owners.delete(ownerKey(line));
        if (line.event === "ApplySnapshot") return [];
        for (const vm of line.vms) this.#noteWish(line, { ...vm, toDesired: vm.desired, toObserved: vm.observed });
        return [];
      case "Restart":
      case "LoseLease":
        this.#withoutLease.add(ownerKey(line));
        this.#owners.get(ownerKey(line))?.forEach(({ sinceMs }) => sinceMs.clear());
        return [];
      case "HoldLease":
        this.#withoutLease.delete(ownerKey(line));
        return [];
      default:
        return this.#owners.size === 0 ? [] : this.#follow(line, name);
    }
  }

  #noteWish(line: TraceLine, wish: Wish): void {
    const { vm, uuid, generation } = wish;
    const key = ownerKey(line);
    const action = wish.owner === line.node ? actionFor(wish) : undefined;
    if (action === undefined) return this.#close(key, uuid);
    const requests = this.#owners.get(key) ?? new Map<string, OpenRequest>();
    this.#owners.set(key, requests);
    if (requests.get(uuid)?.generation !== generation)
      requests.set(uuid, { action, vm, generation, sinceMs: new Map(), isSettled: false });
  }

  #follow(line: TraceLine, name: string): readonly string[] {
    const key = ownerKey(line);
    const requests = this.#owners.get(key);
    if (requests === undefined) return [];
    if ("uuid" in line) {
      const request = requests.get(line.uuid);
      if (request !== undefined && answers(line, request)) request.isSettled = true;
    }
    const reading = readingOf(line);
    if (reading === undefined || this.#withoutLease.has(key)) return [];
    const warnings: string[] = [];
    for (const request of requests.values()) {
      const sinceMs = request.sinceMs.get(reading.clock) ?? reading.ms;
      request.sinceMs.set(reading.clock, sinceMs);
      if (request.isSettled || reading.ms - sinceMs < mostWaitMs) continue;
      request.isSettled = true;
      warnings.push(warningText(request, name, reading.ms - sinceMs));
    }
    return warnings;
  }

  #close(key: string, uuid: string): void {
    const requests = this.#owners.get(key);
    requests?.delete(uuid);
    if (requests?.size === 0) this.#owners.delete(key);
  }
}

function ownerKey({ group, node }: TraceLine): string {
  return `${group} ${node}`;
}

/** Returns what the owner must do to a guest that it has. The report of each result changes the record again. */
function actionFor({ toDesired: desired, toObserved: observed }: Wish): Action | undefined {
  if (observed !== "starting" && observed !== "running" && observed !== "paused") return undefined;
  if (desired === "stopped" || desired === "deleted") return "stop";
  if (desired === "paused") return observed === "paused" ? undefined : "pause";
  return observed === "paused" ? "resume" : undefined;
}

/** Whether the line carries out the request, or shows why it cannot be. A guest may take long to shut down. */
function answers(line: TraceLine, { generation }: OpenRequest): boolean {
  if (line.event === "KillVm" || line.event === "VmEnded") return true;
  const isAction = line.event === "StopVm" || line.event === "PauseVm" || line.event === "ReportVm";
  return isAction && line.generation >= generation;
}

function readingOf(line: TraceLine): Reading | undefined {
  if (line.event === "SetDeadline") return { clock: "lease", ms: line.askedMs };
  if (line.event === "ReadIndex") return { clock: "consensus", ms: line.sentMs };
  return line.event === "AcknowledgeRound" ? { clock: "consensus", ms: line.localMs } : undefined;
}

function warningText({ action, vm, generation }: OpenRequest, name: string, waitedMs: number): string {
  const request = `the request to ${action} ${titleOf(vm)} (generation ${generation})`;
  return `${name} has applied ${request}, and had neither carried it out nor reported why ${Math.floor(waitedMs / 1000)} s later`;
}
