/**
 * The table that gives each kind of command its decider. A decider reads the state, and returns the rows to write and
 * the reply, or a refusal. The compiler demands one row for each kind. `decide.ts` applies the rules that concern all
 * kinds.
 */

import { decideProject } from "./decisions/access/project.ts";
import { decideRefusedAccess } from "./decisions/access/refused-access.ts";
import { decideFactor } from "./decisions/access/second-factor.ts";
import { decideUser } from "./decisions/access/user.ts";
import { decideWeb } from "./decisions/access/web.ts";
import { decideBackup } from "./decisions/backups/backup.ts";
import { decideCephPool } from "./decisions/ceph/ceph-pool.ts";
import { decideCephVolume } from "./decisions/ceph/ceph-volume.ts";
import { decideWriter } from "./decisions/ceph/writers.ts";
import { decideCluster, decideVoters } from "./decisions/cluster/cluster.ts";
import { decideNotify } from "./decisions/cluster/incidents.ts";
import { decideMaintenance } from "./decisions/cluster/maintenance.ts";
import { decideRegion } from "./decisions/cluster/region.ts";
import { decideTrace } from "./decisions/cluster/trace.ts";
import { decideValidation } from "./decisions/cluster/validation.ts";
import { decideAcknowledge, decideViolation } from "./decisions/cluster/violation.ts";
import { decideWorker } from "./decisions/cluster/worker.ts";
import { decideDamage } from "./decisions/disks/damage.ts";
import { decideFormer } from "./decisions/disks/former-worker.ts";
import { decideWithStorage } from "./decisions/disks/pool-rules.ts";
import { withVolume } from "./decisions/disks/volume-rules.ts";
import { decideVolume } from "./decisions/disks/volume.ts";
import { decideLeaseTimes } from "./decisions/failover/lease-terms.ts";
import { decideAcquire, decideExpire, decideReassign } from "./decisions/failover/lease.ts";
import { decideFreeze } from "./decisions/failover/freeze-report.ts";
import { decideOff, decideSurvivor } from "./decisions/failover/pinning.ts";
import { decideRescue } from "./decisions/failover/rescue.ts";
import { decideSpanning } from "./decisions/kv/batch.ts";
import { decideShard } from "./decisions/kv/shard.ts";
import { decideTreeLimit } from "./decisions/kv/tree-limit.ts";
import { decideBatch, decideOperation } from "./decisions/kv/tree.ts";
import { decideLiveMigration } from "./decisions/migrations/live-migration.ts";
import { decideMigrate, decideSwitch } from "./decisions/migrations/migration.ts";
import { withOrigins } from "./decisions/migrations/origin.ts";
import { decideDataAddress } from "./decisions/networks/data-address.ts";
import { decideGuestAccess } from "./decisions/networks/guest-access.ts";
import { decideNetwork } from "./decisions/networks/network.ts";
import { decidePreempt } from "./decisions/placement/preemption.ts";
import { decideAdmit } from "./decisions/placement/waiting.ts";
import { decideImage } from "./decisions/vms/image.ts";
import { decideRollback } from "./decisions/vms/rollback.ts";
import { decideAccessReport } from "./decisions/vms/access-change.ts";
import { decideStopReport } from "./decisions/vms/stop-report.ts";
import { decideRetry } from "./decisions/vms/task.ts";
import { decideAddresses } from "./decisions/vms/vm-addresses.ts";
import { decideRename, decideSet } from "./decisions/vms/vm-change.ts";
import { decideHealth, decideSteady } from "./decisions/vms/vm-health.ts";
import { decideReport } from "./decisions/vms/vm-report.ts";
import {
  decideCreate,
  decideDelete,
  decidePause,
  decideRestart,
  decideResume,
  decideStart,
  decideStop,
} from "./decisions/vms/vm.ts";
import type { Command } from "./model/commands.ts";
import { type Decision } from "./model/decision.ts";
import type { Moment } from "./model/moment.ts";
import type { ReplicatedState } from "./state/state.ts";
import { decideAccess, decideOutcome } from "./decisions/access/recorded-access.ts";

/** `newest` is the newest level that this program supports. */
type Decider<C> = (state: ReplicatedState, command: C, moment: Moment, newest: number) => Decision;

/** A decider that needs only the index of its entry, and no time. */
type IndexDecider<C> = (state: ReplicatedState, command: C, index: number) => Decision;

type CommandOf<Kind> = Command & { readonly kind: Kind };

const deciders: { readonly [Kind in Command["kind"]]: Decider<CommandOf<Kind>> } = {
  // The KV store
  "kv-put": atIndex(decideOperation),
  "kv-put-if-absent": atIndex(decideOperation),
  "kv-cas": atIndex(decideOperation),
  "kv-delete": atIndex(decideOperation),
  "kv-batch": atIndex(decideBatch),
  "tree-limit": decideTreeLimit,

  // Shards, and batches over several shards
  "shards-set": atIndex(decideShard),
  "shard-prefer": atIndex(decideShard),
  "shard-retire": atIndex(decideShard),
  "shard-recover": atIndex(decideShard),
  "shard-plan": atIndex(decideShard),
  "shard-move": atIndex(decideShard),
  "shard-found": atIndex(decideShard),
  "shard-open": atIndex(decideShard),
  "shard-settle": atIndex(decideShard),
  "shard-part": atIndex(decideShard),
  "shard-drop": atIndex(decideShard),
  "batch-begin": atIndex(decideSpanning),
  "batch-lock": atIndex(decideSpanning),
  "batch-decide": atIndex(decideSpanning),
  "batch-finish": atIndex(decideSpanning),
  "batch-end": atIndex(decideSpanning),

  // VMs, services and tasks
  "vm-create": ofVm(decideCreate),
  "vm-start": ofVm(decideStart),
  "vm-stop": ofVm(decideStop),
  "vm-pause": ofVm(decidePause),
  "vm-resume": ofVm(decideResume),
  "vm-restart": ofVm(decideRestart),
  "vm-delete": ofVm(decideDelete),
  "vm-set": ofSettings(decideSet),
  "vm-rename": ofSettings(decideRename),
  "vm-retry": ofVm(decideRetry),
  "vm-rollback": ofVm(decideRollback),
  "vm-preempt": ofVm(decidePreempt),
  "vm-admit": ofVm(decideAdmit),

  // Reports of workers about their VMs
  "vm-report": ofVm(decideReport),
  "health-report": ofVm(decideHealth),
  "steady-report": ofVm(decideSteady),
  "access-report": atIndex(decideAccessReport),
  "stop-report": atIndex(decideStopReport),
  "address-report": atIndex(decideAddresses),

  // Migrations
  "vm-migrate": ofVm(decideColdMigration),
  "vm-switch": ofVm(decideSwitch),
  "vm-carry": ofVm(decideCarry),
  "vm-hand-over": ofVm(decideLiveMigration),
  "vm-keep": ofVm(decideLiveMigration),

  // Leases and failover
  "lease-acquire": atIndex(decideAcquire),
  "lease-expire": decideExpire,
  "lease-off": decideOff,
  "vm-reassign": ofVm(decideReassign),
  "freeze-report": decideFreeze,
  "survivor-report": decideSurvivor,
  "failover-set": atIndex(decideLeaseTimes),
  "freeze-set": atIndex(decideLeaseTimes),
  "terms-set": atIndex(decideLeaseTimes),

  // Workers, their maintenance, and the shutdown of the cluster
  "worker-register": atIndex(decideWorker),
  "worker-admin": atIndex(decideWorker),
  "worker-report": atIndex(decideWorker),
  "worker-leave": atIndex(decideWorker),
  "worker-remove": atIndex(decideWorker),
  "maintenance-begin": atIndex(decideMaintenance),
  "maintenance-step": atIndex(decideMaintenance),
  "maintenance-fail": atIndex(decideMaintenance),
  "maintenance-stop": atIndex(decideMaintenance),
  "worker-shutdown": atIndex(decideMaintenance),
  "return-give-up": atIndex(decideMaintenance),
  "cluster-shutdown": atIndex(decideMaintenance),
  "shutdown-step": atIndex(decideMaintenance),
  "cluster-startup": atIndex(decideMaintenance),
  "boot-report": atIndex(decideMaintenance),

  // Images, local disks and their replicas
  "image-add": atIndex(decideImage),
  "image-hold": atIndex(decideImage),
  "image-remove": atIndex(decideImage),
  "volume-made": atIndex(decideVolume),
  "volume-add": atIndex(decideVolume),
  "volume-attach": atIndex(decideVolume),
  "volume-delete": atIndex(decideVolume),
  "volume-grow": atIndex(decideVolume),
  "volume-layout": atIndex(decideVolume),
  "volume-place": atIndex(decideVolume),
  "volume-in-sync": atIndex(decideVolume),
  "volume-exclude": atIndex(decideVolume),
  "volume-swap": atIndex(decideVolume),
  "volume-withdraw": atIndex(decideVolume),
  "volume-replace": atIndex(decideVolume),
  "volume-stamp": atIndex(decideVolume),
  "volume-copied": atIndex(decideVolume),
  "volume-give-up": atIndex(decideVolume),
  "volume-found": atIndex(decideVolume),
  "volume-forget": atIndex(decideVolume),
  "volume-dropped": atIndex(decideVolume),
  "volume-damage": decideDamage,
  "volume-acknowledge": decideDamage,
  "former-disks": decideFormer,
  "former-joined": decideFormer,
  "former-dead": decideFormer,
  "former-settle": decideFormer,

  // Ceph
  "pool-set": decideCephPool,
  "pool-remove": decideCephPool,
  "pool-confirm": decideCephPool,
  "shared-draft": decideCephVolume,
  "shared-use": decideCephVolume,
  "shared-leave": decideCephVolume,
  "shared-replace": decideCephVolume,
  "shared-replaced": decideCephVolume,
  "shared-layout": decideCephVolume,
  "shared-drop": decideCephVolume,
  "shared-deleted": decideCephVolume,
  "writer-fence": atIndex(decideWriter),
  "writer-admit": atIndex(decideWriter),
  "writer-end": atIndex(decideWriter),
  "writer-found": atIndex(decideWriter),

  // Backups, networks and notifications
  "backup-schedule": decideBackup,
  "backup-remove": decideBackup,
  "backup-forget": decideBackup,
  "backup-run": decideBackup,
  "backup-advance": decideBackup,
  "backup-report": decideBackup,
  "guest-access": decideGuestAccess,
  "node-addresses": decideGuestAccess,
  "data-addresses": decideDataAddress,
  "data-report": decideDataAddress,
  "network-create": decideNetwork,
  "network-delete": decideNetwork,
  "notify-set": decideNotify,
  "notify-remove": decideNotify,
  "notify-report": decideNotify,
  "notify-result": decideNotify,

  // The cluster and its members
  "cluster-init": decideCluster,
  "cluster-level": decideCluster,
  "token-create": decideCluster,
  "token-use": decideCluster,
  "authority-add": decideCluster,
  "authority-remove": decideCluster,
  "credential-set": decideCluster,
  "voters-set": (_state, command) => decideVoters(command),
  "region-prefer": decideRegion,

  // Users, projects and logins
  "user-add": decideUser,
  "user-token": decideUser,
  "user-login": decideUser,
  "user-role": decideUser,
  "user-remove": decideUser,
  "factor-reset": decideFactor,
  "factor-seal": decideFactor,
  "api-token-create": decideUser,
  "api-token-revoke": decideUser,
  "project-create": decideProject,
  "project-set": decideProject,
  "project-delete": decideProject,
  "web-set": decideWeb,
  "web-authority": decideWeb,
  "web-password": decideWeb,
  "web-login": decideWeb,
  "web-oidc-login": decideWeb,
  "web-move": decideWeb,
  "web-logout": decideWeb,
  access: decideAccess,
  "access-outcome": decideOutcome,
  "access-refused": decideRefusedAccess,

  // Verification of the traces, and `cluster validate`
  "check-set": atIndex(decideTrace),
  "trace-use": atIndex(decideTrace),
  "trace-checkpoint": atIndex(decideTrace),
  "trace-violation": decideViolation,
  "trace-acknowledge": decideAcknowledge,
  "validation-begin": atIndex(decideValidation),
  "validation-renew": atIndex(decideValidation),
  "validation-fence": atIndex(decideValidation),
  "validation-measure": atIndex(decideValidation),
  "validation-end": atIndex(decideValidation),
  "validation-clear": atIndex(decideValidation),
};

/** Returns the decider for commands of this kind. Give it no command of another kind. */
export function deciderOf(kind: Command["kind"]): Decider<Command> {
  return deciders[kind] as Decider<Command>;
}

function atIndex<C>(decider: IndexDecider<C>): Decider<C> {
  return (state, command, { index }) => decider(state, command, index);
}

/** For a change of a VM that keeps its owner. Adds the writes that follow for its volume. */
function ofSettings<C extends Command>(decider: IndexDecider<C>): Decider<C> {
  return (state, command, { index }) => withVolume(state, command, decider(state, command, index), index);
}

/** For any other change of a VM. Also notes from which worker it came, so that it can return after a maintenance. */
function ofVm<C extends Command>(decider: IndexDecider<C>): Decider<C> {
  return (state, command, { index }) =>
    withOrigins(state, withVolume(state, command, decider(state, command, index), index));
}

/** A worker whose disk fails proposes this kind, too, to move its VM to the replica. */
function decideColdMigration(state: ReplicatedState, command: CommandOf<"vm-migrate">, index: number): Decision {
  const { rescue } = command;
  if (rescue !== undefined) return decideRescue(state, { ...command, rescue }, index);
  return decideWithStorage(state, command, (wanted) => decideMigrate(wanted, command, index));
}

function decideCarry(state: ReplicatedState, command: CommandOf<"vm-carry">, index: number): Decision {
  return decideWithStorage(state, command, (wanted) => decideLiveMigration(wanted, command, index));
}
