/**
 * Validation of commands, field by field. It runs when a command is proposed and again when it is applied, so that no
 * entry of the log is trusted without a check. Unknown fields are refused. Only own properties count as fields, so
 * `__proto__` in JSON is an unknown field like any other. Commands and fields of levels above that of the cluster are
 * unknown as well, so older and newer programs refuse them with the same message.
 */

import { mostAcknowledgedLines } from "./model/cluster/violation-record.ts";
import { present } from "../../base/assert.ts";
import { kindOf } from "../../base/workload-name.ts";
import type { Command, Envelope } from "./model/commands.ts";
import {
  inField,
  isBoolean,
  isCount,
  isIdentifier,
  isKey,
  isListOf,
  isMessage,
  isName,
  isObject,
  isOneOf,
  isSetOf,
  isSha256,
  isShape,
  isTrue,
  isValue,
  isWorkloadName,
  orNull,
  type Problem,
  shape,
  type Shape,
  shapeProblem,
  shapeWithout,
} from "./model/check-value.ts";
import { webShapes } from "./model/access/web-record.ts";
import { credentialShapes } from "./model/access/credential-record.ts";
import { imageShapes, manifestProblem } from "./model/vms/image-record.ts";
import { isLabels, isRegion } from "./model/placement/labels.ts";
import { isKnownAt, lastLevel, laterFields, overlayLevel, patchLevel } from "./model/level.ts";
import { isGuestLayout } from "./model/disks/guest-layout.ts";
import { isSeenGuest, isWorkerQemu } from "./model/vms/qemu-record.ts";
import { exitReasons } from "./model/records.ts";
import { isRequestOrigin } from "./model/access/request-origin.ts";
import { requestHashes } from "./tables/request-hash.ts";
import { isDeviceName, isFoundAddresses } from "./model/networks/vm-network.ts";
import { isDiskName, isNewDisks, isRevivedDisks } from "./model/disks/vm-disks.ts";
import { hasVolume } from "./model/disks/volume-record.ts";
import { batchLimit } from "./decisions/kv/tree.ts";
import {
  cpuLimit,
  dayMs,
  deadlineProblem,
  isDriver,
  mibLimit,
  patchShape,
  restartShape,
  plainSpecShape,
  specProblem,
  specShape,
} from "./decisions/vms/vm-spec.ts";
import { backupShapes } from "./model/disks/schedule-record.ts";
import { damageShapes } from "./model/disks/damage-record.ts";
import { isStampReport } from "./model/disks/stamp-record.ts";
import { formerShapes } from "./model/disks/former-record.ts";
import { notifyShapes } from "./model/cluster/incident-record.ts";
import { projectShapes } from "./model/access/project-record.ts";
import { isBridgeAddresses, isWorkerOverlay, networkShapes } from "./model/networks/network-record.ts";
import { roundShapes } from "./model/cluster/round-record.ts";
import { shardShapes } from "./model/kv/shard-record.ts";
import { batchShapes } from "./check-batch.ts";
import { isWorkerSnapshots } from "./model/disks/snapshot-record.ts";
import { shutdownShapes } from "./model/cluster/shutdown-record.ts";
import { areStoredVolumes, areWorkerPools } from "./model/disks/pool-record.ts";
import { areProjects } from "./model/access/project-rights.ts";
import { dataAddressShapes } from "./model/networks/data-address.ts";
import { guestAccessShapes } from "./model/networks/guest-access.ts";
import { cephPoolShapes } from "./model/disks/ceph-pool-record.ts";
import { cephVolumeShapes, writerShapes, isVolumeLayout } from "./model/disks/ceph-volume-record.ts";
import { validationShapes } from "./model/cluster/validation-record.ts";
import { textOf } from "./texts/wording.ts";
import { leaseLossActions } from "./model/cluster/cluster-settings.ts";
import { isExpectation } from "./model/expectation.ts";

const voterLimit = 99;
const ttlLimitMs = 3_600_000;
const leaseLimitMs = 86_400_000;
const isKind = isMessage;
const isGrace = isCount(0, dayMs);
const isBoot = isOneOf("cdrom");

const exitShape = shape({
  how: isOneOf(...exitReasons),
  code: orNull(isCount(-(2 ** 31), 2 ** 32)),
  signal: orNull(isIdentifier),
});

const ownerFields = { kind: isKind, name: isName, uuid: isIdentifier, node: isIdentifier };

const rescueShape = shape({
  uuid: isIdentifier,
  node: isIdentifier,
  generation: isCount(1),
  fault: isOneOf("failed", "full"),
});

const againShape = shape({ uuid: isIdentifier, generation: isCount(1), attempt: isCount(1) });

/** Maximum number of nodes that a checkpoint names: the present members, and former ones. */
const checkedLimit = 1_000;
const checkedShape = shape({ node: isIdentifier, seq: isCount(1) });
const violatingShape = shape({ node: isIdentifier, seq: isCount(1), law: isIdentifier });

const operationShapes: ReadonlyMap<unknown, Shape> = new Map([
  ["kv-put", shape({ kind: isKind, key: isKey, value: isValue })],
  ["kv-put-if-absent", shape({ kind: isKind, key: isKey, value: isValue })],
  ["kv-cas", shape({ kind: isKind, key: isKey, value: isValue }, { ifVersion: isCount(0), ifValue: isValue })],
  ["kv-delete", shape({ kind: isKind, key: isKey }, { ifVersion: isCount(1) })],
]);

/** The shape of each command. `level.ts` defines the level of each. */
export const commandShapes: ReadonlyMap<unknown, Shape> = new Map([
  ...operationShapes,
  ...imageShapes,
  ...backupShapes,
  ...credentialShapes,
  ...webShapes,
  ...projectShapes,
  ...notifyShapes,
  ...networkShapes,
  ...validationShapes,
  ...roundShapes,
  ...shutdownShapes,
  ...shardShapes,
  ...batchShapes(operationsProblem),
  ["kv-batch", shape({ kind: isKind, operations: operationsProblem })],
  [
    "vm-create",
    shape(
      { kind: isKind, spec: isShape(specShape), uuid: isIdentifier, start: isBoolean },
      { node: isIdentifier, hasDisk: isBoolean, volumes: isNewDisks },
    ),
  ],
  [
    "vm-start",
    shape({ kind: isKind, name: isWorkloadName }, { again: isShape(againShape), startup: isCount(1), boot: isBoot }),
  ],
  [
    "vm-stop",
    shape({ kind: isKind, name: isWorkloadName, force: isBoolean }, { graceMs: isGrace, shutdown: isCount(1) }),
  ],
  ["vm-pause", shape({ kind: isKind, name: isWorkloadName })],
  ["vm-resume", shape({ kind: isKind, name: isWorkloadName })],
  ["vm-restart", shape({ kind: isKind, name: isWorkloadName, force: isBoolean }, { graceMs: isGrace, boot: isBoot })],
  ["vm-delete", shape({ kind: isKind, name: isWorkloadName }, { uuid: isIdentifier })],
  [
    "vm-set",
    shape(
      { kind: isKind, name: isWorkloadName },
      {
        cpus: isCount(1, cpuLimit),
        memoryMib: isCount(1, mibLimit),
        diskMib: isCount(1, mibLimit),
        labels: isLabels("key"),
        restart: isShape(restartShape),
        eject: isTrue,
        disk: isDiskName,
        settings: isShape(patchShape),
        volumes: isNewDisks,
        revived: isRevivedDisks,
      },
    ),
  ],
  ["vm-rename", shape({ kind: isKind, name: isName, newName: isName })],
  [
    "vm-migrate",
    shape({ kind: isKind, name: isWorkloadName }, { to: isIdentifier, rescue: isShape(rescueShape), storage: isName }),
  ],
  ["vm-switch", shape({ kind: isKind, name: isWorkloadName, uuid: isIdentifier, generation: isCount(1) })],
  [
    "vm-carry",
    shape(
      { kind: isKind, name: isName },
      { to: isIdentifier, disk: isTrue, guest: orNull(isSeenGuest), layout: isGuestLayout, storage: isName },
    ),
  ],
  [
    "vm-hand-over",
    shape({
      kind: isKind,
      name: isName,
      uuid: isIdentifier,
      node: isIdentifier,
      generation: isCount(1),
      move: isCount(1),
    }),
  ],
  ["vm-keep", shape({ kind: isKind, name: isName, uuid: isIdentifier, move: isCount(1), reason: isMessage })],
  ["vm-rollback", shape({ kind: isKind, name: isWorkloadName, uuid: isIdentifier, generation: isCount(1) })],
  [
    "vm-preempt",
    shape({ kind: isKind, name: isWorkloadName, uuid: isIdentifier, generation: isCount(1), by: isWorkloadName }),
  ],
  ["vm-admit", shape({ kind: isKind, name: isWorkloadName, uuid: isIdentifier, generation: isCount(1) })],
  [
    "worker-admin",
    shape(
      { kind: isKind, node: isIdentifier, admin: isOneOf("active", "draining", "drained") },
      { live: isTrue, returns: isTrue },
    ),
  ],
  ["return-give-up", shape({ ...ownerFields, name: isWorkloadName, reason: isMessage })],
  ["vm-retry", shape({ kind: isKind, name: isWorkloadName, uuid: isIdentifier, generation: isCount(1) })],
  [
    "vm-reassign",
    shape({ kind: isKind, name: isWorkloadName, uuid: isIdentifier, from: isIdentifier, generation: isCount(1) }),
  ],
  [
    "lease-acquire",
    shape({
      kind: isKind,
      node: isIdentifier,
      epoch: isCount(0),
      leaseMs: isCount(1, leaseLimitMs),
      killBudgetMs: isCount(0, leaseLimitMs),
    }),
  ],
  ["lease-expire", shape({ kind: isKind, node: isIdentifier, epoch: isCount(1) }, { asserted: isMessage })],
  ["lease-off", shape({ kind: isKind, node: isIdentifier, epoch: isCount(1), asserted: isMessage })],
  ["freeze-report", shape({ kind: isKind, uuid: isIdentifier, node: isIdentifier, frozenMs: isCount(0) })],
  ["survivor-report", shape({ kind: isKind, name: isName, node: isIdentifier, asserted: isMessage })],
  [
    "vm-report",
    shape(
      {
        kind: isKind,
        name: isWorkloadName,
        uuid: isIdentifier,
        node: isIdentifier,
        generation: isCount(1),
        observed: isOneOf("starting", "running", "paused", "stopped", "failed", "gone"),
        exit: orNull(isShape(exitShape)),
        failure: orNull(isMessage),
      },
      { output: isMessage, interrupted: isTrue },
    ),
  ],
  [
    "health-report",
    shape({
      kind: isKind,
      name: isWorkloadName,
      uuid: isIdentifier,
      node: isIdentifier,
      generation: isCount(1),
      health: isOneOf("healthy", "unhealthy"),
      detail: isMessage,
    }),
  ],
  ["access-report", shape({ ...ownerFields, index: isCount(1) })],
  ["stop-report", shape(ownerFields, { killedAfterMs: isCount(0) })],
  [
    "steady-report",
    shape({ kind: isKind, name: isWorkloadName, uuid: isIdentifier, node: isIdentifier, generation: isCount(1) }),
  ],
  [
    "address-report",
    shape({
      kind: isKind,
      name: isWorkloadName,
      uuid: isIdentifier,
      node: isIdentifier,
      generation: isCount(1),
      addresses: isFoundAddresses,
    }),
  ],
  [
    "worker-register",
    shape(
      {
        kind: isKind,
        node: isIdentifier,
        name: isName,
        cpus: isCount(1, cpuLimit),
        memoryMib: isCount(1, mibLimit),
        diskMib: isCount(0, mibLimit),
        drivers: isSetOf(isDriver),
      },
      { labels: isLabels("key"), bridges: isSetOf(isDeviceName), qemu: isWorkerQemu, overlay: isWorkerOverlay },
    ),
  ],
  [
    "worker-report",
    shape(
      { kind: isKind, node: isIdentifier },
      {
        qemu: isWorkerQemu,
        overlay: isWorkerOverlay,
        snapshots: isWorkerSnapshots,
        pools: areWorkerPools,
        stored: areStoredVolumes,
        bridgeAddresses: isBridgeAddresses,
      },
    ),
  ],
  ["volume-made", shape({ kind: isKind, name: isName, uuid: isIdentifier, node: isIdentifier, made: isBoolean })],
  [
    "volume-copied",
    shape({
      kind: isKind,
      name: isName,
      uuid: isIdentifier,
      node: isIdentifier,
      move: isCount(1),
      failure: orNull(isMessage),
    }),
  ],
  ["volume-give-up", shape({ kind: isKind, name: isName }, { from: isIdentifier, isBrought: isTrue })],
  [
    "volume-add",
    shape({ kind: isKind, name: isName, disk: isShape(shape({ name: isDiskName, diskMib: isCount(1, mibLimit) })) }),
  ],
  ["volume-grow", shape({ kind: isKind, name: isName, diskMib: isCount(1, mibLimit) }, { disk: isDiskName })],
  ["volume-attach", shape({ kind: isKind, name: isName, disk: isDiskName, isAttached: isBoolean })],
  ["volume-delete", shape({ kind: isKind, name: isName, disk: isDiskName })],
  ["volume-found", shape({ kind: isKind, name: isName, uuid: isIdentifier, node: isIdentifier })],
  ["volume-place", shape({ ...ownerFields, since: isCount(0) })],
  ["volume-in-sync", shape({ ...ownerFields, since: isCount(1) }, { stamps: isStampReport })],
  ["volume-exclude", shape({ ...ownerFields, reason: isMessage }, { stamps: isStampReport })],
  ["volume-swap", shape({ ...ownerFields, since: isCount(1) }, { stamps: isStampReport })],
  ["volume-withdraw", shape({ ...ownerFields, releases: isBoolean })],
  ["volume-stamp", shape({ kind: isKind, uuid: isIdentifier, node: isIdentifier, stamps: isStampReport })],
  ["volume-layout", shape({ ...ownerFields, layout: isVolumeLayout, changedIndex: isCount(0) })],
  ["volume-replace", shape({ ...ownerFields, reason: isMessage })],
  ...damageShapes,
  ...formerShapes,
  ...cephPoolShapes,
  ...guestAccessShapes,
  ...dataAddressShapes,
  ...cephVolumeShapes,
  ...writerShapes,
  ["volume-forget", shape({ kind: isKind, uuid: isIdentifier, node: isIdentifier })],
  ["volume-dropped", shape({ kind: isKind, uuid: isIdentifier, node: isIdentifier })],
  ["check-set", shape({ kind: isKind, isOn: isBoolean })],
  ["trace-use", shape({ kind: isKind, node: isIdentifier, name: isName, percent: isCount(1, 100) })],
  ["trace-checkpoint", shape({ kind: isKind, hash: isSha256, nodes: isListOf(isShape(checkedShape), checkedLimit) })],
  [
    "trace-violation",
    shape({ kind: isKind, node: isIdentifier, seq: isCount(1), law: isIdentifier, detail: isMessage }),
  ],
  [
    "trace-acknowledge",
    shape(
      { kind: isKind, by: isMessage, text: isMessage },
      { lines: isListOf(isShape(violatingShape), mostAcknowledgedLines) },
    ),
  ],
  ["access", shape({ kind: isKind, what: isName, subject: isMessage, node: isIdentifier }, { part: isMessage })],
  [
    "access-outcome",
    shape(
      { kind: isKind, what: isName, subject: isMessage, node: isIdentifier },
      {
        part: isMessage,
        uuid: isIdentifier,
        error: isShape(
          shape({ outcome: isOneOf("refused", "failed", "unknown"), code: isIdentifier, message: isMessage }),
        ),
      },
    ),
  ],
  [
    "access-refused",
    shape({
      kind: isKind,
      what: isName,
      subject: isMessage,
      node: isIdentifier,
      isWorkload: isBoolean,
      code: isIdentifier,
      message: isMessage,
      count: isCount(0),
    }),
  ],
  ["worker-remove", shape({ kind: isKind, node: isIdentifier })],
  ["worker-leave", shape({ kind: isKind, nodes: isListOf(isIdentifier, checkedLimit) })],
  [
    "cluster-init",
    shape({ kind: isKind, clusterId: isIdentifier }, { level: isCount(1), onLeaseLoss: isOneOf("freeze") }),
  ],
  ["cluster-level", shape({ kind: isKind, level: isCount(1) })],
  ["failover-set", shape({ kind: isKind, afterMs: isCount(0, leaseLimitMs) })],
  ["freeze-set", shape({ kind: isKind, action: isOneOf(...leaseLossActions) })],
  [
    "terms-set",
    shape({
      kind: isKind,
      node: isIdentifier,
      version: isCount(1),
      by: isMessage,
      leaseMs: isCount(1, leaseLimitMs),
      usualMs: isCount(1, leaseLimitMs),
      killBudgetMs: isCount(0, leaseLimitMs),
    }),
  ],
  ["tree-limit", shape({ kind: isKind, limitMib: isCount(0, 2 ** 20) })],
  ["region-prefer", shape({ kind: isKind }, { region: isRegion })],
  ["voters-set", shape({ kind: isKind, count: isCount(1, voterLimit), isHeld: isBoolean })],
  [
    "token-create",
    shape({ kind: isKind, tokenId: isIdentifier, sha256: isSha256, name: isName, ttlMs: isCount(1, ttlLimitMs) }),
  ],
  [
    "token-use",
    shape(
      { kind: isKind, tokenId: isIdentifier, sha256: isSha256, name: isName, node: isIdentifier },
      { publicKey: isSha256 },
    ),
  ],
]);

/** For each level, the commands that may be in the log, with the fields that they may have. */
const shapesByLevel: readonly ReadonlyMap<unknown, Shape>[] = Array.from({ length: lastLevel + 1 }, (_, level) => {
  const known = [...commandShapes].filter(([kind]) => isKnownAt(level, kind));
  return new Map(known.map(([kind, fields]) => [kind, shapeAt(level, String(kind), fields)]));
});

function shapeAt(level: number, kind: string, fields: Shape): Shape {
  const isPlain = (name: string): boolean => kind === "vm-create" && name === "spec" && level < overlayLevel;
  const ofLevel = fields.map((field) => (isPlain(field.name) ? { ...field, check: isShape(plainSpecShape) } : field));
  const known = shapeWithout(laterFields(level, kind), ofLevel);
  if (kind !== "vm-set") return known;
  if (level < patchLevel) return known.map((field) => (field.name === "name" ? { ...field, check: isName } : field));
  // A patch has the fields that a new VM can have at this level.
  const later = laterFields(level, "vm-create").filter((path) => /^spec\.\w+$/.test(path));
  return shapeWithout(
    later.map((path) => path.replace("spec.", "settings.")),
    known,
  );
}

/** For each level, the shape of the envelope. */
export const envelopeShapes: readonly Shape[] = Array.from({ length: lastLevel + 1 }, (_, level) =>
  shapeWithout(
    laterFields(level, "envelope"),
    shape(
      {
        client: isIdentifier,
        sequence: isCount(1),
        acknowledged: isCount(0),
        command: (value) => commandProblem(value, level),
      },
      {
        opened: isCount(0),
        request: isCount(1, requestHashes - 1),
        origin: isRequestOrigin,
        projects: areProjects,
        isCounted: isBoolean,
        expected: isExpectation,
      },
    ),
  ),
);

/** Returns what is wrong with `document` as an envelope in a cluster at `level`, or null. */
export function envelopeProblem(document: unknown, level: number): Problem | null {
  if (!isObject(document)) return "the envelope must be an object";
  const problem = shapeProblem(document, present(envelopeShapes[level], "the level of the cluster is known"));
  if (problem !== null) return problem;
  const { sequence, acknowledged } = document as Envelope;
  return acknowledged <= sequence
    ? null
    : `request ${sequence} cannot acknowledge ${acknowledged - 1}, itself included`;
}

/** Returns what is wrong with `document` as a command in a cluster at `level`, or null. */
export function commandProblem(document: unknown, level: number): Problem | null {
  const shapes = shapesByLevel[foundingLevel(document) ?? level];
  const problem = shapedProblem(document, present(shapes, "the level of the cluster is known"));
  return problem ?? meaningProblem(document as Command);
}

/** The first command of a cluster may have the fields of the level that it sets. */
function foundingLevel(document: unknown): number | undefined {
  if (!isObject(document)) return undefined;
  const { kind, level } = document as { readonly kind?: unknown; readonly level?: unknown };
  return kind === "cluster-init" && typeof level === "number" && shapesByLevel[level] !== undefined ? level : undefined;
}

function shapedProblem(document: unknown, known: ReadonlyMap<unknown, Shape>): Problem | null {
  if (!isObject(document)) return "must be an object";
  const kind = Object.hasOwn(document, "kind") ? (document as { kind: unknown }).kind : undefined;
  const fields = known.get(kind);
  if (fields === undefined) return `has the unknown kind ${quoted(kind)}`;
  return shapeProblem(document, fields);
}

/** Checks rules that concern several fields. */
function meaningProblem(command: Command): Problem | null {
  switch (command.kind) {
    case "kv-cas":
      if (command.ifVersion !== undefined || command.ifValue !== undefined) return null;
      return "needs ifVersion or ifValue to compare with";
    case "vm-create": {
      if (command.hasDisk === true && (command.node === undefined || !hasVolume(command.spec)))
        return "cannot have a disk without a size and the node that has it";
      return deadlineProblem(command.spec) ?? specProblem(command.spec);
    }
    case "vm-set":
      return kindOf(command.name) === "task"
        ? inField("name", "must not be that of a task: a task does not change")
        : null;
    case "web-set": {
      const { oidc } = command.settings;
      return oidc?.roles.length === 0 && oidc.projectRoles === undefined ? "gives no group a role" : null;
    }
    case "image-add": {
      const problem = manifestProblem(command.manifest);
      return problem === null || typeof problem === "string" ? problem : inField("manifest", problem);
    }
    case "vm-start":
    case "vm-pause":
    case "vm-resume":
    case "vm-restart":
    case "vm-migrate":
    case "vm-switch":
      return kindOf(command.name) === "task"
        ? inField(
            "name",
            "must not be that of a task: a task runs to its end, where it is; it can be cancelled, and submitted under another name",
          )
        : null;
    case "vm-retry":
      return kindOf(command.name) === "task"
        ? null
        : inField("name", "must be that of a task: only a task has attempts");
    case "vm-report":
      if (command.interrupted === true && (command.observed !== "failed" || command.exit === null))
        return "needs the end of the process that was interrupted";
      if (command.interrupted === true && kindOf(command.name) === "task")
        return "cannot start an attempt of a task again";
      if (command.observed !== "starting" && command.observed !== "running" && command.observed !== "paused")
        return null;
      return command.exit === null && command.failure === null
        ? null
        : `cannot tell of an end while ${command.observed}`;
    default:
      return null;
  }
}

function operationsProblem(value: unknown): string | null {
  if (!Array.isArray(value) || value.length === 0) return "must be a list that is not empty";
  if (value.length > batchLimit) return `must not hold more than ${batchLimit} operations`;
  for (const [index, operation] of value.entries()) {
    const problem = shapedProblem(operation, operationShapes) ?? meaningProblem(operation as Command);
    if (problem !== null) return `is wrong at operation ${index + 1}: ${textOf(problem)}`;
  }
  return null;
}

function quoted(kind: unknown): string {
  return JSON.stringify(typeof kind === "string" ? kind.slice(0, 40) : typeof kind);
}
