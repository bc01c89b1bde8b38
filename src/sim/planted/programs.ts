/** Planted bugs of services and tasks. */

import { apply } from "../../core/state-machine/apply.ts";
import { decodeEnvelope, encodeEnvelope } from "../../core/state-machine/envelope.ts";
import { listVms } from "../../core/state-machine/state/query.ts";
import type { VmRecord } from "../../core/state-machine/model/records.ts";
import { restartDelayMs } from "../../core/state-machine/model/vms/restart-policy.ts";
import type { Store } from "../../core/state-machine/state/state.ts";
import { isTask } from "../../core/state-machine/model/vms/task-state.ts";
import { kindOf } from "../../base/workload-name.ts";
import type { Process } from "../node/host.ts";
import type { SimulatedNode } from "../node/node.ts";
import { afterStart, type PlantedBug } from "./planted-bug.ts";
import { reportingEarly, recording } from "./executors.ts";

const retryEveryMs = 300;

/** The leader asks for the next attempt of a task that is still running. */
function retryTooEarly(node: SimulatedNode): void {
  node.later(retryEveryMs, () => retryTooEarly(node));
  const { groupMember } = node;
  const task =
    groupMember === null ? undefined : listVms(groupMember.state).find((vm) => isTask(vm) && vm.observed === "running");
  if (groupMember?.raft.role !== "Leader" || task === undefined) return;
  const command = { kind: "vm-retry", name: task.spec.name, uuid: task.uuid, generation: task.generation } as const;
  node.ask(
    {
      kind: "submit",
      envelope: {
        client: `hasty-${node.member.name}-${node.incarnation}`,
        sequence: Math.ceil(node.clock.localMs()),
        acknowledged: 1,
        command,
      },
    },
    () => {},
  );
}

/** Returns a record in which the current attempt has failed and another one is allowed. */
function pretendFailed(task: VmRecord): VmRecord {
  return {
    ...task,
    observed: "failed",
    observedGeneration: task.generation,
    spec: { ...task.spec, restart: { when: "on-failure", limit: 0, backoffMs: 1 } },
  };
}

export const plantedPrograms: readonly (() => PlantedBug)[] = [
  () => ({
    name: "service-running-before-it-is-confirmed",
    caughtBy: ["ReportVm"],
    ...reportingEarly((name) => kindOf(name) === "service"),
  }),
  () => ({
    name: "task-retried-while-it-runs",
    caughtBy: ["Apply"],
    ...afterStart(retryTooEarly),
    apply: () => (state, entry) => {
      const envelope = decodeEnvelope(entry.payload);
      const task =
        "refused" in envelope || envelope.command.kind !== "vm-retry"
          ? undefined
          : state.vms.get(envelope.command.name);
      if (task?.observed !== "running" || restartDelayMs(task) !== null) return apply(state, entry);
      const { vms } = state as Store;
      vms.set(task.spec.name, pretendFailed(task));
      const applied = apply(state, entry);
      const after = vms.get(task.spec.name);
      vms.set(
        task.spec.name,
        after === undefined || after.generation === task.generation ? task : { ...after, spec: task.spec },
      );
      return {
        ...applied,
        vmChanges: applied.vmChanges.map((change) => ({
          ...change,
          from: { desired: task.desired, observed: task.observed },
        })),
      };
    },
  }),
  () => ({
    name: "result-of-an-old-attempt-believed",
    caughtBy: ["Apply"],
    apply: () => (state, entry) => {
      const envelope = decodeEnvelope(entry.payload);
      if ("refused" in envelope || envelope.command.kind !== "vm-report") return apply(state, entry);
      const { command } = envelope;
      const task = state.vms.get(command.name);
      if (task === undefined || !isTask(task) || task.uuid !== command.uuid || command.generation >= task.generation)
        return apply(state, entry);
      const believed = { ...command, generation: task.generation, node: task.owner };
      return apply(state, { ...entry, payload: encodeEnvelope({ ...envelope, command: believed }) });
    },
  }),
  () => {
    const first = new Map<string, number>();
    return {
      name: "attempt-timed-from-the-first-one",
      caughtBy: ["TimeOutTask"],
      launchedMs: (node: SimulatedNode, { uuid, startedMs }: Process) => {
        const key = `${node.id} ${uuid}`;
        first.set(key, Math.min(first.get(key) ?? startedMs, startedMs));
        return first.get(key) ?? startedMs;
      },
    };
  },
  () => {
    const began = new Map<Process, number>();
    return {
      name: "attempt-timed-by-the-wall-clock",
      caughtBy: ["TimeOutTask"],
      workerClockMs: (node: SimulatedNode) => node.clock.wallMs(),
      launchedMs: (node: SimulatedNode, process: Process) => {
        began.set(process, began.get(process) ?? node.clock.wallMs());
        return began.get(process) ?? 0;
      },
      // The trace lines contain the correct times.
      ...recording((node, event, record) =>
        record("atMs" in event ? { ...event, atMs: Math.floor(node.clock.localMs()) } : event),
      ),
    };
  },
  () => ({ name: "attempt-launched-again-after-its-end", caughtBy: ["LaunchVm"], forgetsAttempts: true }),
  () => ({
    name: "time-out-reported-of-an-attempt-that-failed",
    caughtBy: ["ReportVm"],
    changeNode(node) {
      const record = node.record.bind(node);
      node.record = (event) =>
        record(
          event.event === "ReportVm" && event.vm.startsWith("task/") && event.observed === "failed"
            ? { ...event, timedOut: true }
            : event,
        );
    },
  }),
];
