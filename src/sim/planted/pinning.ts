/** Planted bugs of pinned VMs. Each of them alone lets a VM run twice. */

import { noDeadlineMs } from "../../base/time-limits.ts";
import { apply } from "../../core/state-machine/apply.ts";
import { mayRunUnseen } from "../../core/state-machine/decisions/failover/pinning.ts";
import { pinningOf, isPinned } from "../../core/state-machine/model/vms/pinning.ts";
import { listVms } from "../../core/state-machine/state/query.ts";
import type { Store } from "../../core/state-machine/state/state.ts";
import { recording } from "./executors.ts";
import { afterStart, type PlantedBug } from "./planted-bug.ts";
import { commandOf, periodicallyOnLeader } from "./reservations.ts";

export const plantedPinning: readonly (() => PlantedBug)[] = [
  () => ({
    name: "bound-vm-started-without-a-lease",
    caughtBy: ["LaunchVm", "two owners"],
    // Remove `holdsLease` from reports, so that the start is the first wrong step.
    changeEvent: (event) => {
      if (event.event !== "ReportVm") return event;
      const { holdsLease: _, ...rest } = event;
      return rest;
    },
    ...afterStart(({ parts, id }) => {
      if (parts?.leases == null) return;
      const mayRun = parts.leases.mayRun.bind(parts.leases);
      const mustStart = (): boolean =>
        listVms(parts.groupMember.state, id).some((vm) => isPinned(vm) && vm.observed !== "starting");
      parts.leases.mayRun = () => mayRun() || mustStart();
    }),
  }),
  () => ({
    name: "assertion-outlives-the-next-lease",
    caughtBy: ["Apply", "two owners"],
    apply: () => (state, entry) => {
      const command = commandOf(entry);
      const { leases } = state as Store;
      const off = command?.kind === "lease-acquire" ? leases.get(command.node)?.off : undefined;
      const applied = apply(state, entry);
      const lease = command?.kind === "lease-acquire" ? leases.get(command.node) : undefined;
      if (off === undefined || lease === undefined) return applied;
      const others = applied.changes.filter(({ table }) => table !== "lease");
      return { ...applied, changes: [...others, leases.set(lease.node, { ...lease, off })] };
    },
  }),
  () => ({
    // Unpins the VM on a report about a process that started before the VM was set to `failover: lease`.
    name: "bond-ended-by-a-report-of-an-earlier-process",
    caughtBy: ["Apply", "two owners"],
    apply: () => (state, entry) => {
      const command = commandOf(entry);
      const vm = command?.kind === "vm-report" ? state.vms.get(command.name) : undefined;
      const isUp = command?.kind === "vm-report" && command.observed === "running";
      if (isUp && vm?.next !== undefined && vm.generation === command.generation && vm.observed === "starting")
        (state as Store).vms.set(vm.spec.name, { ...vm, next: { ...vm.next, generation: -1 } });
      return apply(state, entry);
    },
  }),
  () => ({
    name: "expired-lease-releases-a-bound-vm",
    caughtBy: ["Apply", "two owners"],
    ...periodicallyOnLeader((_node, state, submit) => {
      const vm = listVms(state).find((one) => one.spec.diskMib === 0 && mayRunUnseen(state, one));
      if (vm !== undefined)
        submit({ kind: "vm-reassign", name: vm.spec.name, uuid: vm.uuid, from: vm.owner, generation: vm.generation });
    }),
    apply: () => (state, entry) => {
      const command = commandOf(entry);
      const { leases } = state as Store;
      const lease = command?.kind === "vm-reassign" ? leases.get(command.from) : undefined;
      if (lease === undefined) return apply(state, entry);
      leases.set(lease.node, { ...lease, off: "nobody" });
      const applied = apply(state, entry);
      leases.set(lease.node, lease);
      return applied;
    },
  }),
  () => ({
    name: "deadline-lifted-by-old-rows",
    caughtBy: ["FreeVm", "two owners"],
    ...recording(({ groupMember, host }, event, record) => {
      record(event);
      if (event.event !== "AdoptVm" || host.processes.get(event.uuid)?.untilMs === noDeadlineMs) return;
      const vm = groupMember?.state.vms.get(event.vm);
      if (vm === undefined || pinningOf(vm) !== "never") return;
      record({ ...event, event: "FreeVm" });
      host.renew(event.uuid, noDeadlineMs);
    }),
  }),
];
