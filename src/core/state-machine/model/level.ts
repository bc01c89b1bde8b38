/**
 * Levels of the replicated state. A level defines what may appear in the log and in rows. All nodes of a cluster are at
 * the same level, whatever version they run: the level is a row of the state, and only the command `cluster-level`
 * raises it. So different versions derive the same state from the same log.
 *
 * Each change of the replicated state adds a level here. A level is frozen when it is released. Level 1 is the first
 * release.
 */

import type { EntryKind } from "../../../base/entry.ts";
import { type ErrorDetails, UserError } from "../../../base/errors.ts";
import type { Command } from "./commands.ts";
import { plainSettings } from "./vms/vm-settings.ts";

/** What a level adds to the previous one. */
export interface Level {
  /** For people: the text after "Level 2 adds:". */
  readonly summary: string;
  readonly commands: readonly Command["kind"][];
  /** New optional fields of existing commands and of their envelope, such as `vm-create.spec.network`. */
  readonly fields: readonly string[];
  readonly tables: readonly string[];
  readonly entryKinds: readonly EntryKind[];
}

function settingsAddedBy(level: number): readonly string[] {
  return plainSettings.filter((setting) => setting.level === level).map(({ field }) => `vm-create.spec.${field}`);
}

export const levels: Readonly<Record<number, Level>> = {
  1: {
    summary: "the first release",
    commands: [
      "kv-put",
      "kv-put-if-absent",
      "kv-cas",
      "kv-delete",
      "kv-batch",
      "vm-create",
      "vm-start",
      "vm-stop",
      "vm-pause",
      "vm-resume",
      "vm-restart",
      "vm-delete",
      "vm-migrate",
      "vm-switch",
      "vm-carry",
      "vm-hand-over",
      "vm-keep",
      "vm-rollback",
      "vm-preempt",
      "vm-admit",
      "vm-retry",
      "vm-reassign",
      "vm-report",
      "health-report",
      "steady-report",
      "worker-register",
      "worker-admin",
      "worker-remove",
      "lease-acquire",
      "lease-expire",
      "image-add",
      "image-hold",
      "image-remove",
      "cluster-init",
      "token-create",
      "token-use",
      // This command is not in the first release. It must be accepted at level 1, because it ends level 1.
      "cluster-level",
    ],
    // This field is not in the first release either. A cluster that starts at a higher level has no members of that
    // release.
    fields: ["cluster-init.level"],
    tables: [
      "cluster",
      "event",
      "former",
      "image",
      "kv",
      "lease",
      "mark",
      "reservation",
      "session",
      "token",
      "vm",
      "worker",
    ],
    entryKinds: ["noop", "command", "configuration", "vm"],
  },
  2: {
    summary: "texts of errors and events that a newer version can improve",
    commands: [],
    fields: [],
    tables: [],
    entryKinds: [],
  },
  3: {
    summary: "an error for request ids that are used twice, and right times after the clock of a node was wrong",
    commands: [],
    fields: ["envelope.request"],
    tables: [],
    entryKinds: [],
  },
  4: {
    summary:
      "VMs take their disks along when they move, connections between nodes are encrypted, events name users, and traces have checkpoints",
    commands: [
      "volume-made",
      "volume-copied",
      "volume-give-up",
      "volume-found",
      "volume-forget",
      "volume-dropped",
      "volume-grow",
      "volume-add",
      "volume-attach",
      "volume-delete",
      "address-report",
      "authority-add",
      "authority-remove",
      "credential-set",
      "user-add",
      "user-token",
      "user-login",
      "user-role",
      "user-remove",
      "trace-use",
      "trace-checkpoint",
      "trace-violation",
      "access",
      "vm-set",
      "vm-rename",
      "voters-set",
    ],
    fields: [
      "vm-create.hasDisk",
      "vm-create.spec.cloudInit",
      "vm-create.spec.nics",
      "vm-carry.disk",
      "vm-create.spec.disks",
      "vm-create.volumes",
      "vm-create.spec.boot",
      "vm-create.spec.description",
      "vm-create.spec.folders",
      "vm-create.spec.devices",
      "image-add.manifest.boot",
      "image-add.manifest.iso",
      "image-add.isNewVersion",
      "token-use.publicKey",
    ],
    tables: ["copy", "credential", "authority", "checkpoint"],
    entryKinds: [],
  },
  5: {
    summary:
      "disks can have a replica, projects and keys have limits, keys can be in shards, a region can have the leader, backups have schedules, networks give addresses, VMs can be pinned to their worker, all their settings can change, the log records every start, and guests get a processor that all workers have",
    commands: [
      "worker-report",
      "lease-off",
      "survivor-report",
      "volume-place",
      "volume-in-sync",
      "volume-exclude",
      "backup-schedule",
      "backup-remove",
      "backup-run",
      "backup-advance",
      "backup-report",
      "check-set",
      "tree-limit",
      "region-prefer",
      "project-create",
      "project-set",
      "project-delete",
      "network-create",
      "network-delete",
      "shards-set",
      "shard-prefer",
      "shard-retire",
      "shard-recover",
      "shard-plan",
      "shard-move",
      "shard-found",
      "shard-open",
      "shard-settle",
      "shard-part",
      "shard-drop",
      "batch-begin",
      "batch-lock",
      "batch-decide",
      "batch-finish",
      "batch-end",
    ],
    fields: [
      "vm-report.interrupted",
      "vm-create.spec.cpu",
      "vm-create.spec.failover",
      "vm-create.spec.offline",
      "vm-create.spec.project",
      "vm-create.spec.replicas",
      "vm-set.settings",
      "vm-set.volumes",
      "vm-carry.guest",
      "worker-register.qemu",
      "worker-register.overlay",
    ],
    tables: ["backup", "schedule", "project", "network", "layout", "shard", "share", "batch", "outcome", "lock"],
    entryKinds: [],
  },
  6: {
    summary:
      "VMs with a replica migrate live, the worker of a replica keeps what its VM needs, a VM whose disk fails moves to its copy, pools pass over the addresses of workers, the space of snapshots is counted and drains move them, drains move VMs live and back, machines are maintained in rounds, members change their addresses, the cluster sends notifications, voters serve a web console, backups can be encrypted, limited and tested, leases change while VMs run, VMs keep UEFI variables and a TPM, and guests get the mitigations of their processor",
    commands: [
      "api-token-create",
      "api-token-revoke",
      "trace-acknowledge",
      "notify-set",
      "notify-remove",
      "notify-report",
      "notify-result",
      "web-set",
      "web-authority",
      "web-password",
      "web-login",
      "web-oidc-login",
      "web-move",
      "web-logout",
      "return-give-up",
      "worker-shutdown",
      "failover-set",
      "terms-set",
      "maintenance-begin",
      "maintenance-step",
      "maintenance-fail",
      "maintenance-stop",
    ],
    fields: [
      "image-add.origin",
      "vm-migrate.rescue",
      "worker-report.snapshots",
      "worker-admin.live",
      "worker-admin.returns",
      "vm-delete.uuid",
      "backup-run.vm",
      "backup-schedule.encryption",
      "backup-schedule.settings.parallel",
      "backup-schedule.settings.bandwidthMib",
      "backup-schedule.settings.test",
      "backup-report.effort",
      "backup-report.good.verifiedMs",
      "backup-report.good.testedMs",
      ...["firmware", "tpm", "diskBus", "nicModel", "cdrom", "hyperv", "clock", "nvram"].map(
        (it) => `vm-create.spec.${it}`,
      ),
      "worker-register.qemu.lacks",
      "worker-report.qemu.lacks",
    ],
    tables: ["web", "login", "round", "acknowledgement", "target", "incident"],
    entryKinds: [],
  },
  7: {
    summary:
      "the cluster knows which copy of a disk is the newest, starts a VM from it after a loss, and keeps the copies that it passes over; it records damaged and replaced disks; former members bring their disks; disks can be in storage pools, also in Ceph; VMs can be protected from deletion; guests have their own time to shut down; the whole cluster shuts down and starts in order; users can be limited to projects; events name the credential and the address of a request; and traces have the terms of leases and the reasons of kills and refusals",
    commands: [
      "worker-leave",
      "volume-damage",
      "volume-acknowledge",
      "volume-replace",
      "former-disks",
      "former-joined",
      "former-dead",
      "stop-report",
      "cluster-shutdown",
      "cluster-startup",
      "shutdown-step",
      "boot-report",
      "pool-set",
      "pool-remove",
      "pool-confirm",
      "shared-draft",
      "shared-use",
      "shared-leave",
      "shared-replace",
      "shared-replaced",
      "shared-drop",
      "shared-deleted",
      "writer-fence",
      "writer-admit",
      "writer-end",
      "writer-found",
    ],
    fields: [
      "volume-give-up.from",
      "volume-give-up.isBrought",
      ...settingsAddedBy(7),
      "vm-stop.shutdown",
      "vm-start.startup",
      "vm-set.revived",
      "worker-report.bridgeAddresses",
      "worker-report.pools",
      "worker-report.stored",
      "vm-migrate.storage",
      "vm-carry.storage",
      "notify-set.settings.format",
      "notify-set.settings.authorities",
      "envelope.origin",
      "envelope.projects",
      "user-add.projects",
      "user-role.projects",
      "api-token-create.projects",
      "web-oidc-login.projects",
      "web-set.settings.oidc.projectRoles",
      "project-create.ports",
      "project-set.ports",
    ],
    tables: ["former-worker", "former-disk", "shared-pool", "shared-volume"],
    entryKinds: [],
  },
  8: {
    summary:
      "the files of disks have stamps that show when they go back in time, traces show the members that each node uses, refused attempts of users are events, and the cluster can be validated",
    commands: [
      "access-refused",
      "shared-layout",
      "volume-stamp",
      "former-settle",
      "validation-begin",
      "validation-renew",
      "validation-fence",
      "validation-measure",
      "validation-end",
      "validation-clear",
    ],
    fields: [
      "envelope.isCounted",
      "vm-create.spec.validation",
      "backup-schedule.settings.project",
      "project-create.snapshotMib",
      "project-set.snapshotMib",
      "project-create.pools",
      "project-set.pools",
      "volume-exclude.stamps",
      "volume-in-sync.stamps",
      "volume-damage.excludes",
    ],
    tables: [],
    entryKinds: [],
  },
  9: {
    summary:
      "traces show what is done to guests and disks, VMs can change their machine type and have firewall rules, guests can be frozen at the end of a lease, and a VM gets the disks of its file if the log has lost them",
    commands: ["volume-layout", "freeze-set"],
    fields: [
      ...settingsAddedBy(9),
      "backup-report.good.node",
      "backup-report.good.lockedUntilMs",
      "backup-schedule.lockDays",
      "validation-end.isIncomplete",
      "cluster-init.onLeaseLoss",
      "validation-fence.freezes",
      "validation-measure.measured.freeze",
      "worker-register.qemu.deprecatedMachines",
      "worker-report.qemu.deprecatedMachines",
      "worker-register.qemu.lacksForReplicas",
      "worker-report.qemu.lacksForReplicas",
      "worker-register.qemu.firewall",
      "worker-report.qemu.firewall",
    ],
    tables: [],
    entryKinds: [],
  },
  10: {
    summary:
      "guests are frozen at the end of a lease unless an admin has chosen otherwise, a replica lifts a pin that no user has chosen and stays in sync while it moves, ports and links change at once, pending changes migrate live, nodes can have a data network, logins a second factor and VMs a rescue CD, and after a week guests reach no service of a node",
    commands: [
      "volume-swap",
      "volume-withdraw",
      "access-report",
      "node-addresses",
      "guest-access",
      "backup-forget",
      "freeze-report",
      "access-outcome",
      "factor-reset",
      "factor-seal",
      "data-addresses",
      "data-report",
    ],
    fields: [
      ...settingsAddedBy(10),
      "vm-create.spec.isPinChosen",
      "vm-create.spec.restoredFrom",
      "vm-create.spec.nicSlots",
      "backup-run.resumes",
      "backup-run.author",
      "backup-report.catalogue",
      "backup-report.failedTest",
      "envelope.expected",
      "access.part",
      "vm-carry.layout",
      "vm-start.boot",
      "vm-restart.boot",
      "web-set.settings.requiresFactor",
      "web-login.code",
      "web-login.recovery",
      "web-login.factor",
    ],
    tables: ["node-address", "data-address"],
    entryKinds: [],
  },
};

/** From this level on, the state records which copy of a volume is the primary one (`volume-record.ts`). */
export const volumeLevel = 4;

/** From this level on, an address on a bridge belongs to one VM, and VMs on bridges can migrate live. */
export const networkLevel = 4;

/** From this level on, the state can have keys of nodes and users (`credential-record.ts`). */
export const credentialLevel = 4;

/** From this level on, the state contains checkpoints of traces, and events about them. */
export const traceLevel = 4;

/** From this level on, events name who caused them. */
export const auditLevel = 4;

/** From this level on, all members can relay entries to learners (`core/raft/relay.ts`). */
export const relayLevel = 4;

/** From this level on, the state records the processor and the QEMU of each worker. */
export const processorLevel = 5;

/** From this level on, a request is applied once also if one attempt has the key of a user and another has none. */
export const sharedRequestLevel = 5;

/** From this level on, all settings of VMs and services can change (`vm-settings.ts`). */
export const patchLevel = 5;

/** From this level on, VMs can be pinned to their worker (`pinning.ts`). */
export const pinningLevel = 5;

/** From this level on, a VM records whether a user has chosen its pin (`pin-choice.ts`). */
export const pinChoiceLevel = 10;

/** From this level on, guests on the user network are kept from all nodes (`guest-access.ts`). */
export const guestWallLevel = 10;

/** From this level on, the state records whether an admin has switched the check of traces off. */
export const checkChoiceLevel = 10;

/** From this level on, the state has the files that schedules have kept (`backup-catalogue.ts`), and failed tests. */
export const catalogueLevel = 10;

/** From this level on, every node can restore an archive of format 3, whose pieces are packed with zstd. */
export const zstdLevel = 10;

/** From this level on, a VM with pending settings or disks can migrate live. */
export const pendingMoveLevel = 10;

/** From this level on, a guest with SCSI disks and a replica has the extra `zero-trim` (`qemu-record.ts`). */
export const zeroTrimLevel = 10;

/** From this level on, users of the web console can have a second factor (`second-factor.ts`). */
export const factorLevel = 10;

/** From this level on, nodes can have a data address (`data-address.ts`). */
export const dataNetworkLevel = 10;

/** From this level on, a restored VM names the VMs from whose backups it descends. */
export const ancestryLevel = 10;

/** From this level on, an interface keeps its slot when others come or go (`nic-slots.ts`). */
export const nicSlotLevel = 10;

/** From this level on, every worker that restores a backup knows `offline` and `keep_shares`. */
export const copyAccessLevel = 10;
export const copyAccessText = "a worker can restore a VM offline, or with its shared folders";

/** From this level on, a schedule follows a renamed VM, and rests in a restored cluster (`schedule-record.ts`). */
export const scheduleGuardLevel = 10;

/** From this level on, traces contain the steps of volumes. */
export const volumeTraceLevel = 5;

/** From this level on, a member checks the traces of the cluster, unless that is switched off. */
export const checkLevel = 5;

/** From this level on, violations in the traces can be acknowledged (`violation-record.ts`). */
export const acknowledgeLevel = 6;

/** From this level on, users can have tokens for the HTTP API (`api-token.ts`). */
export const apiTokenLevel = 6;

/** From this level on, backups can have schedules (`schedule-record.ts`). */
export const backupLevel = 5;

/** From this level on, workloads can belong to projects (`project-record.ts`). */
export const projectLevel = 5;

/** From this level on, there are networks (`network-record.ts`), and interfaces of VMs can name one. */
export const overlayLevel = 5;

/** The last level in the table. It may be incomplete; see `newestLevel`. */
export const lastLevel = Object.keys(levels).length;

/** The newest complete level. New clusters start at this level, and existing ones can be raised to it. */
export const newestLevel: number = 10;

/**
 * Below this level, only Raft and the state machine run (`daemon/membership/level-wait.ts`). So no other code may ask
 * for a lower one. The state machine keeps its conditions, because it applies the old entries of a log.
 */
export const workingLevel = 9;

/** Returns the level of the cluster. */
export function levelOf(state: { readonly scalars: { peek(scalar: "level"): number | undefined } }): number {
  return state.scalars.peek("level") ?? 1;
}

const levelOfKind: ReadonlyMap<unknown, number> = new Map(
  Object.entries(levels).flatMap(([level, { commands }]) => commands.map((kind) => [kind, Number(level)] as const)),
);

/** Returns whether commands of this kind may be in the log at `level`. */
export function isKnownAt(level: number, kind: unknown): boolean {
  return (levelOfKind.get(kind) ?? Infinity) <= level;
}

/** Returns the fields of this kind of command that levels after `level` add, such as `spec.network`. */
export function laterFields(level: number, kind: string): readonly string[] {
  const added = Object.entries(levels).flatMap(([other, { fields }]) => (Number(other) > level ? fields : []));
  return added.filter((path) => path.startsWith(`${kind}.`)).map((path) => path.slice(kind.length + 1));
}

/** From this level on, projects have ids, to which backups, events and schedules refer (`project-record.ts`). */
export const projectIdLevel = 8;

/** From this level on, the tree of keys can have a limit. */
export const treeLimitLevel = 5;

/** From this level on, keys can be in shards (`shard-record.ts`). */
export const shardLevel = 5;

/** From this level on, the worker of a replica reserves the VM's ports and disk space (`takeover.ts`). */
export const takeoverLevel = 6;

/** From this level on, placement prefers workers that leave capacity for a failover. */
export const failoverRiskLevel = 7;

/** From this level on, an address pool skips the addresses of workers and of its name servers. */
export const poolLevel = 6;

/** From this level on, the state has the addresses that workers have on their bridges. */
export const bridgeAddressLevel = 7;

/** From this level on, drains move VMs live and back, and there are rounds of maintenance (`drain-record.ts`). */
export const maintenanceLevel = 6;

/** From this level on, workers report their snapshots (`snapshot-record.ts`). */
export const snapshotLevel = 6;

/** From this level on, a VM with a replica migrates live, and its disks grow while it runs. */
export const liveCopyLevel = 6;

/** From this level on, the durations of a lease can change while VMs run (`lease-terms.ts`). */
export const termsLevel = 6;

/** From this level on, the cluster sends notifications (`incident-record.ts`). */
export const notifyLevel = 6;

/** From this level on, voters serve the web console, and users have logins (`web-record.ts`). */
export const webLevel = 6;

/** From this level on, the name of a processor model can have further features (`processor.ts`). */
export const mitigationLevel = 6;

/** From this level on, traces contain the quotas of projects and the ranges of addresses. */
export const quotaTraceLevel = 6;

/** From this level on, copies record when they were last in sync, and the state guards them (`copy-order.ts`). */
export const copyOrderLevel = 7;

/** From this level on, the log records damage of volumes, and their replacement (`damage-record.ts`). */
export const damageLevel = 7;

/** From this level on, workers have storage pools (`pool-record.ts`). */
export const storageLevel = 7;

/** From this level on, a former member can join with its disks (`former-record.ts`). */
export const formerDiskLevel = 7;

/** From this level on, changed settings for the first boot do not prevent a live migration (`vm-size.ts`). */
export const firstBootLevel = 7;

/** From this level on, traces have the terms of leases, and the reason for each kill and refusal. */
export const causeTraceLevel = 7;

/** From this level on, traces have the requests to drivers, and the clock readings of leases (`spec/Processes.tla`). */
export const actionTraceLevel = 9;

/** From this level on, the line about an overdue process says when it got SIGKILL (`spec/Deadlines.tla`). */
export const killTraceLevel = 10;

/** From this level on, lines have the arguments of requests, and what was read back (`spec/Observations.tla`). */
export const argumentTraceLevel = 10;

/** From this level on, each freeze that ends with a thaw is an event. */
export const freezeEventLevel = 10;

/** From this level on, a replica stays in sync until the copy that replaces it is (`successor.ts`). */
export const successorLevel = 10;

/** From this level on, guests can be frozen at the end of a lease (`core/worker/vms/freezer.ts`). */
export const freezeLevel = 9;

/** From this level on, the events of a live migration are `moved` and `running`, without those of a boot. */
export const liveMoveEventLevel = 10;

/** The raise to this level makes a cluster freeze guests, unless an admin has chosen to kill them. */
export const freezeDefaultLevel = 10;

/** From this level on, no VM is placed on a worker whose node was removed from the cluster. */
export const memberPlacementLevel = 9;

/** From this level on, events have the origin of their request and the uuid of their VM, and elections have a time. */
export const eventLogLevel = 7;

/** From this level on, events name the former role of a user, and why a workload is to stop or to start. */
export const eventCauseLevel = 8;

/** From this level on, an image in Ceph keeps the name and the size of its deleted VM until it is gone. */
export const droppedNameLevel = 8;

/** From this level on, the VMs of a recovered node wait for the former workers, too (`former-record.ts`). */
export const ownDiskLevel = 8;

/** From this level on, traces have the level, and evidence of what each node really does (`spec/Levels.tla`). */
export const evidenceTraceLevel = 8;

/** From this level on, the state refuses settings that cancel a failover (`failover-guard.ts`). */
export const failoverGuardLevel = 8;

/** From this level on, there are test guests (`validation-record.ts`). */
export const validationLevel = 8;

/** From this level on, schedules have keys, limits and tests, and each worker has its own backup slots. */
export const largeBackupLevel = 6;

/** From this level on, a schedule can lock its files, and the test and the lock of a backup are events. */
export const backupLockLevel = 9;

/** From this level on, each end of the time in which a replica is in sync is an event (`replica-events.ts`). */
export const replicaEventLevel = 9;

/** From this level on, VMs have a stop timeout and a start order, and the log records killed guests. */
export const stopTimeoutLevel = 7;

/** From this level on, a notification target can have a format, and certificate authorities of its own. */
export const targetOptionLevel = 7;

/** `what` says what the cluster can do from the level `needed` on. */
export function levelTooLow(level: number, needed: number, what: string, details: ErrorDetails = {}): UserError {
  return new UserError("WRONG_STATE", `the cluster is at level ${level}; from level ${needed} on, ${what}`, {
    ...details,
    next: "Upgrade all nodes; see `blixard cluster upgrade`.",
  });
}
