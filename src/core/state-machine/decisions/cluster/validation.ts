/** Decisions about a run of `cluster validate` (`validation-record.ts`). */

import { present } from "../../../../base/assert.ts";
import type { Command } from "../../model/commands.ts";
import { accept, type Decision, refuse, type Refused, type Write } from "../../model/decision.ts";
import type { Name } from "../../model/records.ts";
import {
  isTestGuest,
  type Trial,
  type ValidationCommand,
  type ValidationRecord,
} from "../../model/cluster/validation-record.ts";
import { recordEvent } from "../../state/events.ts";
import { getVmByUuid } from "../../state/query.ts";
import { isShutDown } from "../../state/shutdown.ts";
import { clusterKey, type ReplicatedState } from "../../state/state.ts";
import { leftTestGuests, runningValidation, validationOf } from "../../state/validation.ts";
import { decideNetwork } from "../networks/network.ts";

type Begin = Extract<ValidationCommand, { kind: "validation-begin" }>;

/** RFC 2544 reserves this range for tests, so the run takes none that an operator is about to use. */
const testRange = "198.19.0.0/16";

export function decideValidation(state: ReplicatedState, command: ValidationCommand, index: number): Decision {
  if (command.kind === "validation-begin") return decideBegin(state, command, index);
  if (command.kind === "validation-clear") return decideClear(state, command.run);
  const running = runningValidation(state);
  if (running?.run !== command.run) return refuse("WRONG_STATE", "validation-over");
  switch (command.kind) {
    case "validation-renew":
      return accept({}, rowOf(state, { ...running, renewedIndex: index }));
    case "validation-fence":
      return decideTrial(state, command, command.freezes === true ? { testsFreeze: true } : { testsFence: true });
    case "validation-measure":
      return decideTrial(state, command, command.measured);
    case "validation-end":
      return accept(
        {},
        rowOf(state, { ...running, isOver: true }),
        eventOf(state, running, command.isIncomplete === true ? "incomplete" : command.outcome, command.summary),
      );
  }
}

/** A test guest on a failed worker may keep the network of the last run, so this run takes that network over. */
function decideBegin(
  state: ReplicatedState,
  { run, worker, cutsPower, network: name }: Begin,
  index: number,
): Decision {
  if (runningValidation(state) !== undefined) return refuse("CONFLICT", "validation-running");
  if (isShutDown(state)) return refuse("WRONG_STATE", "cluster-shut-down");
  if (worker !== undefined && !state.workers.has(worker)) return refuse("NOT_FOUND", "worker-missing", worker);
  const kept = ownNetwork(state);
  const writes = kept === undefined && name !== undefined ? newNetwork(state, name) : [];
  const network = kept ?? writes.find((write) => write.table === "network")?.record;
  const record: ValidationRecord = {
    run,
    renewedIndex: index,
    ...(worker !== undefined && { worker }),
    ...(cutsPower && { cutsPower }),
    ...(network && { network: { name: network.name, number: network.number } }),
  };
  return accept({ network: network?.name ?? "" }, rowOf(state, record), eventOf(state, record, "begun", ""), ...writes);
}

/** Returns no writes if the cluster can have no further network. The run then skips that check. */
function newNetwork(state: ReplicatedState, name: Name): readonly Write[] {
  const command = { kind: "network-create", name, internal: true } as const;
  const preferred = decideNetwork(state, { ...command, range: testRange });
  const decision = preferred.accepted ? preferred : decideNetwork(state, command);
  return decision.accepted ? decision.writes : [];
}

function ownNetwork(state: ReplicatedState): ValidationRecord["network"] {
  const network = validationOf(state)?.network;
  return network && state.networks.get(network.name)?.number === network.number ? network : undefined;
}

function decideTrial(state: ReplicatedState, { run, uuid }: { run: string; uuid: string }, change: Trial): Decision {
  const vm = getVmByUuid(state, uuid);
  if (vm?.spec.validation?.run !== run) return refuse("NOT_FOUND", "not-a-test-guest", uuid);
  return accept({}, { table: "vm", key: vm.spec.name, record: { ...vm, trial: { ...vm.trial, ...change } } });
}

/** The network stays if somebody has connected another VM to it. */
function decideClear(state: ReplicatedState, run: string): Decision {
  const validation = validationOf(state);
  if (validation?.run !== run || validation.isOver !== true) return refuse("CONFLICT", "validation-running");
  if (leftTestGuests(state).length > 0) return refuse("WRONG_STATE", "validation-has-guests");
  const network = ownNetwork(state);
  const deleted = network && decideNetwork(state, { kind: "network-delete", name: network.name });
  return accept({}, rowOf(state, undefined), ...(deleted?.accepted === true ? deleted.writes : []));
}

/** Refuses a test guest that no run would delete, and changes that could protect or pin one. */
export function testGuestRefusal(state: ReplicatedState, command: Command): Refused | null {
  if (command.kind === "vm-create") {
    const run = command.spec.validation?.run;
    return run === undefined || run === runningValidation(state)?.run ? null : refuse("WRONG_STATE", "validation-over");
  }
  if ((command.kind !== "vm-set" && command.kind !== "vm-rename") || setsOnlyRules(command)) return null;
  const vm = state.vms.get(command.name);
  return vm !== undefined && isTestGuest(vm) ? refuse("WRONG_STATE", "test-guest-fixed", command.name) : null;
}

/** The check of the firewall gives a test guest a rule. No level before 9 takes such a command. */
function setsOnlyRules(command: Command): boolean {
  if (command.kind !== "vm-set") return false;
  const { kind: _, name: __, settings = {}, ...others } = command;
  return Object.keys(others).length === 0 && Object.keys(settings).join() === "allow";
}

function rowOf(state: ReplicatedState, validation: ValidationRecord | undefined): Write {
  const { validation: _, ...cluster } = present(state.cluster.get(clusterKey), "the cluster is initialized");
  return { table: "cluster", key: clusterKey, record: validation === undefined ? cluster : { ...cluster, validation } };
}

function eventOf(state: ReplicatedState, { worker }: ValidationRecord, what: string, text: string): Write {
  const subject = worker === undefined ? "all workers" : (state.workers.get(worker)?.name ?? worker);
  return recordEvent({ kind: "cluster", what: `validation-${what}`, subject, node: worker ?? null, text });
}
