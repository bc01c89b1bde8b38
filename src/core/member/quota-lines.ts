/** Builds the parts of trace lines about quotas and address ranges (`spec/Quotas.tla`). */

import { ipv4Number } from "../../base/ip-address.ts";
import type { Applied, VmChange } from "../state-machine/apply.ts";
import type { Write } from "../state-machine/model/decision.ts";
import { levelOf, quotaTraceLevel } from "../state-machine/model/level.ts";
import { vmAddresses } from "../state-machine/model/networks/network-record.ts";
import { resources, shareOf } from "../state-machine/model/access/project-record.ts";
import type { VmRecord } from "../state-machine/model/records.ts";
import { listVms } from "../state-machine/state/query.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import { noUsage } from "../state-machine/state/views.ts";
import type { TracedAmounts, TracedQuotaChange, TracedRange } from "../../trace/lines/traced-quota.ts";

interface Member {
  readonly uuid: string;
  readonly project: string;
  readonly share: TracedAmounts;
}

type Change = Omit<TracedQuotaChange, "index" | "limits">;

const none: readonly never[] = [];

/** Follows the entries that one group member applies. */
export class QuotaLines {
  /** The VMs in projects before the next entry, by name. */
  readonly #members = new Map<string, Member>();

  /** Call it when the state is restored, or a snapshot has replaced it. */
  restart(state: ReplicatedState): void {
    this.#members.clear();
    for (const vm of listVms(state)) {
      const member = memberOf(vm);
      if (member !== undefined) this.#members.set(vm.spec.name, member);
    }
  }

  /** Returns what an entry that was just applied to `machine` has changed. */
  changesOf(state: ReplicatedState, index: number, { writes }: Applied): readonly TracedQuotaChange[] {
    if (writes[0]?.table === "kv") return none;
    const changes = writes.flatMap((write): readonly Change[] => {
      if (write.table === "project") return [{ project: write.key }];
      return write.table === "vm" ? this.#vmChange(state, write) : none;
    });
    if (levelOf(state) < quotaTraceLevel) return none;
    return changes.map((change) => ({ index, ...change, limits: limitsOf(state, change.project) }));
  }

  #vmChange({ vms }: ReplicatedState, { key: vm, formerKey = vm }: Extract<Write, { table: "vm" }>): readonly Change[] {
    const before = this.#members.get(formerKey);
    const record = vms.get(vm);
    const after = record === undefined ? undefined : memberOf(record);
    this.#members.delete(formerKey);
    if (after === undefined)
      return before === undefined ? none : [{ project: "", vm, uuid: before.uuid, share: noUsage }];
    this.#members.set(vm, after);
    if (before?.project !== after.project) return [{ ...after, vm, joins: true }];
    return resources.every((it) => before.share[it] === after.share[it]) ? none : [{ ...after, vm }];
  }
}

function memberOf(vm: VmRecord): Member | undefined {
  const { project } = vm.spec;
  return project === undefined ? undefined : { project, uuid: vm.uuid, share: shareOf(vm) };
}

function limitsOf({ projects }: ReplicatedState, project: string): Partial<TracedAmounts> {
  const limits = projects.get(project) ?? {};
  return Object.fromEntries(resources.flatMap((it) => (limits[it] === undefined ? [] : [[it, limits[it]]])));
}

/** Returns the field for a change of a VM that may have given it addresses; for other changes, no field. */
export function tracedRanges(state: ReplicatedState, change: VmChange): { readonly ranges?: readonly TracedRange[] } {
  const { command, claims } = change;
  if (claims === undefined || !["vm-create", "vm-set"].includes(command) || levelOf(state) < quotaTraceLevel) return {};
  const ranges = claims.addresses.flatMap(({ network, address, ending }) => {
    const record = state.networks.get(network);
    if (record === undefined || ending === true) return [];
    const { first, last } = vmAddresses(record);
    return [{ network, address: octetsOf(ipv4Number(address)), first: octetsOf(first), last: octetsOf(last) }];
  });
  return { ranges };
}

const octetsOf = (address: number): readonly number[] => [24, 16, 8, 0].map((shift) => (address >>> shift) & 255);
