/** Handlers for the graphs of VMs and workers. The worker that has the samples answers; other nodes ask it. */

import { UserError } from "../../../base/errors.ts";
import { parseName } from "../../../core/state-machine/model/names.ts";
import type { NodeId, VmRecord } from "../../../core/state-machine/model/records.ts";
import { getVm, getVmByUuid } from "../../../core/state-machine/state/query.ts";
import type { UsageRequest, UsageResponse } from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { TimeSeries, type Annotation } from "../../../monitoring/usage/time-series.ts";
import { type RangeName, rangeNames, ranges } from "../../../monitoring/usage/series.ts";
import type { DialNode } from "../../host/connections.ts";
import type { UsageKeeper } from "../../worker/usage-keeper.ts";
import { workerId } from "../../worker/usage-sampler.ts";
import { memberTimeOf, requireCluster, type ServiceParts, timeoutOf } from "../service-parts.ts";

export interface UsageParts extends ServiceParts {
  readonly self: { readonly id: NodeId };
  readonly usage: UsageKeeper;
  readonly dialNode: DialNode;
}

export interface UsageHandlers {
  readonly vm: Pick<ServiceHandlers["vm"], "usage">;
  readonly worker: Pick<ServiceHandlers["worker"], "usage" | "handOverSamples">;
}

/** A VM, or without one the worker `node` itself. */
interface Subject {
  readonly node: NodeId;
  readonly vm?: VmRecord;
}

export function usageHandlers(parts: UsageParts, resolveNode: (node: string) => NodeId): UsageHandlers {
  const { groupMember, requests, usage } = parts;
  return {
    vm: {
      async usage(asked, context) {
        requireCluster(parts);
        const { name, localId } = asked;
        const vm =
          localId === ""
            ? getVm(groupMember.state, parseName(name, "VM name"))
            : getVmByUuid(groupMember.state, localId);
        if (vm !== undefined) return usageOf(parts, { node: vm.owner, vm }, asked, context);
        throw new UserError("NOT_FOUND", `there is no VM ${name}`, { next: "See `blixard vm list`." });
      },
    },
    worker: {
      async usage(asked, context) {
        requireCluster(parts);
        const node = asked.localId === "" ? resolveNode(asked.name) : parts.self.id;
        if (groupMember.state.workers.has(node)) return usageOf(parts, { node }, asked, context);
        throw new UserError("NOT_FOUND", `node ${asked.name} is not a worker`, { next: "See `blixard worker list`." });
      },
      async handOverSamples({ uuid, samples }, context) {
        const isOwner = (): boolean => getVmByUuid(groupMember.state, uuid)?.owner === parts.self.id;
        if (!isOwner()) await requests.linearize(timeoutOf(context));
        if (!isOwner()) throw new UserError("WRONG_STATE", "this worker does not have the VM of these samples");
        const timeSeries = TimeSeries.decode(samples);
        if (timeSeries === null) throw new UserError("INVALID_ARGUMENT", "the samples have an unknown format");
        await usage.files.receive(uuid, timeSeries).catch(({ message }: Error) => {
          throw new UserError("FAILED", `the samples cannot be stored: ${message}`);
        });
        return {};
      },
    },
  };
}

async function usageOf(parts: UsageParts, subject: Subject, asked: UsageRequest, context: CallContext) {
  const { node, vm } = subject;
  const range = rangeOf(asked.range);
  const worker = parts.groupMember.state.workers.get(node)?.name ?? node;
  const { stepMs, points } = ranges[range];
  const untilMs = Date.now();
  const empty = {
    name: vm?.spec.name ?? worker,
    worker,
    range,
    stepMs,
    untilMs,
    fromMs: untilMs - stepMs * points,
    ...(vm && { cpus: vm.spec.cpus, memoryBytes: vm.spec.memoryMib * 2 ** 20 }),
  } satisfies Init<UsageResponse>;
  try {
    if (node === parts.self.id || asked.localId !== "")
      return { ...empty, ...(await localUsage(parts, subject, worker, range, empty.fromMs)) };
    const connection = parts.dialNode(node, memberTimeOf(context), context.caller);
    if (connection === null) throw new UserError("UNREACHABLE", "its address is not known");
    const request = { name: empty.name, range, localId: vm?.uuid ?? node };
    return await connection[vm === undefined ? "worker" : "vm"].usage(request).finally(() => connection.close());
  } catch (error) {
    return { ...empty, missing: [reasonOf(error, worker)] };
  }
}

function reasonOf(error: unknown, worker: string): string {
  if ((error as NodeJS.ErrnoException).syscall !== undefined)
    return `${worker} cannot read its samples: ${(error as Error).message}`;
  if (!(error instanceof UserError)) throw error;
  if (error.code === "UNREACHABLE" || error.code === "TIMEOUT") return `${worker} has the samples and does not answer`;
  return `${worker} does not send its samples: ${error.message}`;
}

function rangeOf(text: string): RangeName {
  const range = rangeNames.find((name) => name === (text || "hour"));
  if (range !== undefined) return range;
  throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(text.slice(0, 40))} is not a time range of a graph`, {
    next: `Choose one of: ${rangeNames.join(", ")}.`,
  });
}

async function localUsage(parts: UsageParts, { vm }: Subject, worker: string, range: RangeName, fromMs: number) {
  const { sampler, files, saveFailure } = parts.usage;
  const id = vm?.uuid ?? workerId;
  await sampler.sample(id);
  const untilMs = Date.now();
  const { points, marks } = await files.use(id, (timeSeries) => ({
    points: timeSeries.points(range, untilMs),
    marks: timeSeries.marks.filter(({ timeMs }) => timeMs >= fromMs),
  }));
  const measured = sampler.measuredOf(id);
  const latest = measured?.meter.latest ?? null;
  return {
    untilMs,
    points,
    marks,
    ...(vm === undefined && sampler.size),
    latest: latest && { timeMs: latest.fromMs, ...latest.values },
    missing: [
      ...absentWorkers(parts, marks),
      ...(measured?.lacksNat === true ? [natNote] : []),
      ...(saveFailure === null ? [] : [`${worker} keeps new samples only in memory: ${saveFailure}`]),
    ],
  } satisfies Init<UsageResponse>;
}

const natNote = "traffic through NAT is not counted, because no guest agent (qemu-guest-agent) reports it";

function absentWorkers({ groupMember: { state } }: UsageParts, annotations: readonly Annotation[]): readonly string[] {
  const workers = new Set<string | undefined>(state.workers.keys().map((node) => state.workers.get(node)?.name));
  return [...new Set(annotations.flatMap(({ from, isComplete }) => (isComplete ? [] : from)))].map((name) =>
    workers.has(name)
      ? `earlier samples are still on ${name}, which sends them when it can`
      : `earlier samples were on ${name}, which has left the cluster`,
  );
}
