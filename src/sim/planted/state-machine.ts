/** Planted bugs of the replicated state: it must depend only on the former state and the entry, and does not. */

import { type Applied, type AppliedEntry, apply } from "../../core/state-machine/apply.ts";
import { decodeEnvelope, encodeEnvelope } from "../../core/state-machine/envelope.ts";
import type { Command, Envelope } from "../../core/state-machine/model/commands.ts";
import type { Name, VmRecord } from "../../core/state-machine/model/records.ts";
import { findReply } from "../../core/state-machine/state/session.ts";
import type { ReplicatedState } from "../../core/state-machine/state/state.ts";
import type { SimulatedNode } from "../node/node.ts";
import type { PlantedBug } from "./planted-bug.ts";

interface Context {
  readonly state: ReplicatedState;
  readonly node: SimulatedNode;
  readonly index: number;
}

/** Applies a changed envelope instead of the one in the log. */
function changingEnvelopes(
  change: (envelope: Envelope, moment: Context) => Envelope,
): Required<Pick<PlantedBug, "apply">> {
  return {
    apply: (node) => (state, entry) => {
      const envelope = decodeEnvelope(entry.payload);
      if ("refused" in envelope) return apply(state, entry);
      const changed = change(envelope, { state, node, index: entry.index });
      return apply(state, changed === envelope ? entry : { ...entry, payload: encodeEnvelope(changed) });
    },
  };
}

/** Applies a changed command. If `change` returns undefined, the command stays. */
function changingCommands(
  change: (command: Command, moment: Context) => Command | undefined,
): Required<Pick<PlantedBug, "apply">> {
  return changingEnvelopes((envelope, moment) => {
    const command = change(envelope.command, moment);
    return command === undefined ? envelope : { ...envelope, command };
  });
}

/** Places new VMs on the worker that `choose` returns, unless the user has chosen one. */
function changingPlacement(
  choose: (workers: readonly string[], moment: Context) => string | undefined,
): Required<Pick<PlantedBug, "apply">> {
  return changingCommands((command, moment) => {
    if (command.kind !== "vm-create" || command.node !== undefined) return undefined;
    const node = choose(moment.state.workers.keys(), moment);
    return node === undefined ? undefined : { ...command, node };
  });
}

function changingReports(
  change: (report: Extract<Command, { kind: "vm-report" }>, vm: VmRecord) => Partial<Command> | undefined,
) {
  return changingCommands((command, { state }) => {
    const vm = command.kind === "vm-report" ? state.vms.get(command.name) : undefined;
    const changed = command.kind !== "vm-report" || vm === undefined ? undefined : change(command, vm);
    return changed === undefined ? undefined : ({ ...command, ...changed } as Command);
  });
}

function changingReplies(
  change: (applied: Applied, entry: AppliedEntry) => Applied,
): Required<Pick<PlantedBug, "apply">> {
  return { apply: () => (state, entry) => change(apply(state, entry), entry) };
}

const plantedDivergence: readonly (() => PlantedBug)[] = [
  () => ({
    name: "clock-read-in-apply",
    caughtBy: ["Apply"],
    apply: (node) => (state, entry) => apply(state, { ...entry, timeMs: node.clock.wallMs() }),
  }),
  () => ({
    name: "chance-in-apply",
    caughtBy: ["Apply"],
    ...changingPlacement((workers, { node }) => node.chance.pick(workers)),
  }),
  () => ({
    name: "own-configuration-used-in-apply",
    caughtBy: ["Apply"],
    ...changingCommands((command, { node }) =>
      command.kind === "kv-put" && command.value.length % 2 === 1
        ? { ...command, value: `${command.value}@${node.member.name}` }
        : undefined,
    ),
  }),
  () => ({
    name: "entry-skipped-in-apply",
    caughtBy: ["Apply"],
    ...changingCommands((command, { node }) =>
      command.kind === "kv-put" && node.chance.happens(0.005) ? { ...command, key: "/skipped" } : undefined,
    ),
  }),
  () => {
    const seen = new WeakMap<ReplicatedState, Map<string, number>>();
    return {
      name: "session-expired-by-local-time",
      caughtBy: ["Apply"],
      ...changingEnvelopes((envelope, { state, node, index }) => {
        const uses = seen.get(state) ?? new Map<string, number>();
        seen.set(state, uses);
        const now = node.clock.wallMs();
        const idleMs = now - (uses.get(envelope.client) ?? now);
        uses.set(envelope.client, now);
        const isExpired = idleMs > 400 && findReply(state, envelope, index) !== undefined;
        return isExpired ? { ...envelope, client: `${envelope.client}-again` } : envelope;
      }),
    };
  },
];

const plantedRules: readonly (() => PlantedBug)[] = [
  () => ({
    name: "repeated-request-applied-again",
    caughtBy: ["linearizability"],
    ...changingEnvelopes((envelope, { state, index }) => {
      const known = findReply(state, envelope, index);
      return known?.ok === true ? { ...envelope, client: `${envelope.client}-${index}` } : envelope;
    }),
  }),
  () => ({
    name: "cas-compares-nothing",
    caughtBy: ["linearizability"],
    ...changingCommands((command) =>
      command.kind === "kv-cas" ? { kind: "kv-put", key: command.key, value: command.value } : undefined,
    ),
  }),
  () => ({
    name: "cas-compares-the-wrong-version",
    caughtBy: ["linearizability"],
    ...changingCommands((command) =>
      command.kind === "kv-cas" && command.ifVersion !== undefined
        ? { ...command, ifVersion: command.ifVersion + 1 }
        : undefined,
    ),
  }),
  () => ({
    name: "delete-leaves-the-value",
    caughtBy: ["linearizability"],
    ...changingCommands((command) =>
      command.kind === "kv-delete" ? { kind: "kv-put", key: command.key, value: "" } : undefined,
    ),
  }),
  () => ({
    name: "reply-tells-the-version-before",
    caughtBy: ["linearizability"],
    ...changingReplies((applied) => {
      const { reply } = applied;
      const version = reply.ok ? (reply.value as { version?: number }).version : undefined;
      return version === undefined || version < 2
        ? applied
        : { ...applied, reply: { ...reply, value: { version: version - 1 } } as typeof reply };
    }),
  }),
  () => ({
    name: "report-of-an-older-generation-believed",
    caughtBy: ["Apply"],
    ...changingReports((report, vm) => (report.generation < vm.generation ? { generation: vm.generation } : undefined)),
  }),
  () => ({
    name: "vm-created-over-another",
    caughtBy: ["Apply"],
    ...changingCommands((command, { state }) => {
      if (command.kind !== "vm-create" || !state.vms.has(command.spec.name)) return undefined;
      return { ...command, spec: { ...command.spec, name: `${command.spec.name}-too` as Name } };
    }),
  }),
  () => ({
    name: "start-taken-for-delete",
    caughtBy: ["Apply"],
    ...changingCommands((command, { state }) => {
      if (command.kind !== "vm-start") return undefined;
      const stopped = state.vms.get(command.name)?.desired === "stopped";
      return stopped ? { kind: "vm-delete", name: command.name } : undefined;
    }),
  }),
];

export const plantedStateMachine = [...plantedDivergence, ...plantedRules];
