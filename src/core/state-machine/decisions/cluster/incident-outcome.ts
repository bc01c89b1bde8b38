/** What the state says about the cause of an incident, and about its end. */

import { incidentLevels, type IncidentOutcome, type Problem } from "../../model/cluster/incident-record.ts";
import { type RoundStep, runningRound } from "../../model/cluster/round-record.ts";
import { defaultPool, poolOn } from "../../model/disks/pool-record.ts";
import { wantsReplica } from "../../model/disks/volume-record.ts";
import { levelOf } from "../../model/level.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import { listCephPools } from "../../state/ceph-volumes.ts";
import { getVmByUuid } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { mayHaveData } from "../disks/local-volume.ts";
import { isExpired } from "../failover/lease.ts";
import { shouldBeUp } from "../vms/vm-incidents.ts";

/** The command or the reboot may have ended the daemon. In `resync`, it may not have a new lease yet. */
const absentSteps: readonly RoundStep[] = ["running", "ran", "reboot", "rebooting", "resync"];

/** Returns the node whose absence a round of maintenance explains. A step that takes too long ends the round. */
export function maintainedNode(state: ReplicatedState): NodeId | undefined {
  const turn = runningRound(state)?.turn;
  const isAbsent = turn !== undefined && absentSteps.includes(turn.step);
  return isAbsent && levelOf(state) >= incidentLevels["worker-maintained"] ? turn.node : undefined;
}

/** Returns the incident of a worker without a lease. */
export function absenceKind(state: ReplicatedState, node: NodeId): "worker-failed" | "worker-maintained" {
  return maintainedNode(state) === node ? "worker-maintained" : "worker-failed";
}

/** Returns why an incident is over whose problem the leader sees no more; undefined if the state does not show it. */
export function outcomeOf(state: ReplicatedState, { kind, about }: Problem): IncidentOutcome | undefined {
  const [id = "", part = ""] = about.split("/");
  const ofVm = (outcome: (vm: VmRecord) => IncidentOutcome, uuid = id): IncidentOutcome => {
    const vm = getVmByUuid(state, uuid);
    return vm === undefined || vm.desired === "deleted" ? "deleted" : outcome(vm);
  };
  const unlessStopped = (vm: VmRecord, outcome: IncidentOutcome = "mended"): IncidentOutcome =>
    shouldBeUp(vm) && vm.observed !== "stopped" ? outcome : "stopped";
  switch (kind) {
    case "worker-failed":
    case "worker-maintained":
      if (!state.workers.has(id)) return "removed";
      return isExpired(state, id) ? "failed" : "mended";
    case "failover-blocked":
      return state.workers.has(id) ? "mended" : "removed";
    case "node-trouble":
      return state.former.has(id) ? "removed" : "mended";
    case "failover":
    case "vm-failed":
    case "vm-trouble":
      return ofVm(unlessStopped);
    case "vm-unhealthy":
      return ofVm((vm) => unlessStopped(vm, vm.spec.health === undefined ? "unwanted" : "mended"));
    case "vm-paused-by-disk":
      return ofVm((vm) =>
        vm.owner === part ? unlessStopped(vm, vm.observed === "failed" ? "failed" : "mended") : "moved",
      );
    case "copy-missing":
      return ofVm((vm) => (wantsReplica(vm.spec) && mayHaveData(vm) ? "mended" : "unwanted"));
    case "disk-damaged":
      return ofVm(() => "mended");
    case "pool-filling":
    case "pool-unavailable":
      return poolOutcome(state, id, part);
    case "backup-failed": {
      if (!state.schedules.has(id)) return "removed";
      const backup = state.backups.peek(about);
      if (backup !== undefined) return backup.state === "done" ? "mended" : undefined;
      return part === "cluster" || part.startsWith("vm:") ? "unwanted" : ofVm(() => "unwanted", part);
    }
    case "backup-lock-reduced":
    case "violation":
    case "node-duplicated":
    case "certificate-expires":
      return "mended";
  }
}

/** `holder` is a worker, or `ceph` for a pool of the cluster. */
function poolOutcome(state: ReplicatedState, holder: string, name: string): IncidentOutcome {
  if (holder === "ceph") return listCephPools(state).some((pool) => pool.name === name) ? "mended" : "removed";
  const worker = state.workers.get(holder);
  if (worker === undefined || (name !== defaultPool && poolOn(worker, name) === undefined)) return "removed";
  return isExpired(state, holder) ? "failed" : "mended";
}
