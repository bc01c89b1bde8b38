/** Handlers with which workers list and restore the files of schedules. No request names a path. */

import { UserError, withAdvice } from "../../../base/errors.ts";
import { parseName } from "../../../core/state-machine/model/names.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import type { SavedVmHead, TargetFile, TargetOfSchedule } from "../../../core/retention/target-task.ts";
import { ignore, recover } from "../../../base/os/expected-errors.ts";
import type {
  BackupFileView,
  ListBackupFilesRequest,
  ListBackupFilesResponse,
  RestoreView,
} from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import type { DialNode } from "../../host/connections.ts";
import type { Restore, TargetReadings } from "../../worker/backups/target-readings.ts";
import { forwardCall } from "../forwarded-call.ts";
import { recordRequest, type RecordOutcome } from "../logins/access-record.ts";
import { requireResources } from "../consoles/host-access.ts";
import { readAs, requireCluster, type ServiceParts } from "../service-parts.ts";
import { isOwnFile, mayListFile, requireRestore } from "../projects/backup-rights.ts";
import { ProjectScope } from "../projects/project-scope.ts";
import { maySeeSchedule, missingSchedule } from "../projects/schedule-rights.ts";
import { type IdentifiedOrder, orderOf } from "./restore-order.ts";
import { phraseField } from "../../../base/phrase.ts";

export type RestoreHandlers = Pick<ServiceHandlers["cluster"], "listBackupFiles" | "restoreBackup" | "listRestores">;

interface Parts extends ServiceParts {
  readonly self: { readonly id: NodeId; readonly name: string };
  readonly dialNode: DialNode;
  readonly resolveNode: (node: string) => NodeId;
  readonly targetReadings: TargetReadings;
}

/** Number of workers to try, one after the other, for a target that all workers can reach. */
const sharedReaders = 3;
const pageFiles = 200;
const restoresMs = 3_000;

export function restoreHandlers(parts: Parts): RestoreHandlers {
  return {
    async listBackupFiles(asked, context) {
      const target = await targetOf(parts, asked.schedule, context);
      const listing = (asked.onlyHere ? ownFiles : allFiles)(parts, target, asked, context);
      if (!isHidden(ProjectScope.of(parts.groupMember, context.caller), target.schedule)) return listing;
      // A hidden schedule may still have backups of one of the user's VMs. Return only those files.
      const { files = [], truncated = false } = (await listing.catch(recover(undefined, UserError))) ?? {};
      if (files.length === 0 && !asked.onlyHere) throw missingSchedule(target.schedule);
      return { files, truncated };
    },
    async restoreBackup(asked, context) {
      await readAs(parts, { consistent: true }, context);
      const node = parts.resolveNode(asked.worker);
      if (!parts.groupMember.state.workers.has(node))
        throw new UserError("INVALID_ARGUMENT", `${asked.worker} is not a worker`, {
          next: "Name the worker that has listed the file.",
        });
      const order = orderOf(parts, asked, context);
      if (node === parts.self.id) return restoreHere(parts, asked.schedule, order, context);
      return forwardCall(parts, node, context, (worker) => worker.cluster.restoreBackup(asked));
    },
    async listRestores({ onlyHere }, context) {
      requireCluster(parts);
      const { state } = parts.groupMember;
      const scope = ProjectScope.of(parts.groupMember, context.caller);
      const visible = parts.targetReadings.restores.filter((restore) => scope === null || isOfUser(scope, restore));
      const own = visible.map((restore) => restoreView(parts, scope, restore));
      if (onlyHere) return { restores: own };
      const isLocal = state.schedules.keys().some((name) => state.schedules.get(name)?.settings.local === true);
      const others = readersOf(state, isLocal).filter((node) => node !== parts.self.id);
      const brief = { ...context, deadlineMs: Math.min(context.deadlineMs, restoresMs) };
      const answers = await Promise.allSettled(
        others.map((node) =>
          forwardCall(parts, node, brief, (worker) => worker.cluster.listRestores({ onlyHere: true })),
        ),
      );
      const all = [...own, ...answers.flatMap((answer) => ("value" in answer ? answer.value.restores : []))];
      return { restores: all.sort((one, other) => other.begunMs - one.begunMs) };
    },
  };
}

async function targetOf(parts: Parts, name: string, context: CallContext): Promise<TargetOfSchedule> {
  await readAs(parts, { consistent: true }, context);
  const schedule = parseName(name, "schedule name");
  const record = parts.groupMember.state.schedules.get(schedule);
  if (record === undefined) throw missingSchedule(schedule);
  const { settings, encryption } = record;
  const isUsed = settings.local ? hasWritten(parts.groupMember.state, schedule, parts.self.id) : record.isUsed === true;
  return { schedule, settings, isUsed, ...(encryption && { encryption }) };
}

/** Whether the state knows of a backup that this worker has written for the schedule. */
function hasWritten({ backups }: ReplicatedState, schedule: string, node: NodeId): boolean {
  return backups.keys().some((key) => {
    const backup = backups.peek(key);
    return backup?.schedule === schedule && backup.good?.node === node;
  });
}

/** Every node chooses the same workers, so each finds the restores that another has begun. */
function readersOf({ workers, leases }: ReplicatedState, isLocal: boolean): readonly NodeId[] {
  const nameOf = (node: NodeId): string => workers.get(node)?.name ?? node;
  const alive = workers.keys().filter((node) => leases.get(node)?.held === true);
  return alive
    .sort((one, other) => nameOf(one).localeCompare(nameOf(other)))
    .slice(0, isLocal ? Infinity : sharedReaders);
}

/** Returns the page after the key `after`, the newest file first. Workers may list the same file. */
function pageOf(files: readonly BackupFileView[], after: string, hasMore = false): ListBackupFilesResponse {
  const distinct = new Map(files.toReversed().map((file) => [file.key, file]));
  const keys = [...distinct.keys()].filter((key) => after === "" || key < after).sort();
  const page = keys.slice(-pageFiles).reverse();
  const truncated = hasMore || keys.length > pageFiles;
  return { files: page.map((key) => distinct.get(key) as BackupFileView), truncated, failures: [] };
}

async function ownFiles(
  parts: Parts,
  target: TargetOfSchedule,
  { vm: wanted, after, withOrder }: ListBackupFilesRequest,
  { caller }: CallContext,
) {
  const scope = ProjectScope.of(parts.groupMember, caller);
  const forScope = scope === null ? {} : { presentTags: [...namesByTag(parts.groupMember.state).keys()] };
  const ordered = { vm: wanted, tag: parts.groupMember.state.vms.peek(wanted)?.uuid.slice(0, 8) };
  const listed = await parts.targetReadings.list({ ...target, ...forScope, ...(withOrder && { ordered }) });
  const names = namesByTag(parts.groupMember.state);
  const presentNameOf = ({ vm, tag }: TargetFile): string => (vm === "" ? "" : (names.get(tag) ?? ""));
  const visible = listed.filter(
    (file) => scope === null || mayListFile(scope, parts.clusterId(), file, presentNameOf(file)),
  );
  const files = visible.map((found): BackupFileView => {
    const { file, vm, tag, takenMs, bytes, base, position } = found;
    const order = { base: base ?? "", epoch: position?.epoch ?? 0, logIndex: position?.index ?? 0 };
    const key = `${String(takenMs).padStart(15, "0")} ${file}`;
    return {
      key,
      file,
      vm,
      source: tag,
      presentName: presentNameOf(found),
      takenMs,
      bytes,
      worker: parts.self.name,
      ...order,
    };
  });
  return pageOf(
    files.filter(({ vm, presentName }) => wanted === "" || vm === wanted || presentName === wanted),
    after,
  );
}

/** Returns the names of the VMs, by the start of their uuids. */
function namesByTag({ vms }: ReplicatedState): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  for (const name of vms.keys()) {
    const vm = vms.peek(name);
    if (vm !== undefined && vm.desired !== "deleted") names.set(vm.uuid.slice(0, 8), name);
  }
  return names;
}

async function allFiles(parts: Parts, target: TargetOfSchedule, asked: ListBackupFilesRequest, context: CallContext) {
  const { state } = parts.groupMember;
  const { local } = target.settings;
  const readers = readersOf(state, local);
  const nameOf = (node: NodeId): string => state.workers.get(node)?.name ?? node;
  const each = { ...context, deadlineMs: (context.deadlineMs * 0.9) / (local ? 1 : sharedReaders) };
  const answers: ListBackupFilesResponse[] = [];
  const failures: string[] = [];
  const ask = async (node: NodeId): Promise<void> => {
    try {
      answers.push(
        await (node === parts.self.id
          ? ownFiles(parts, target, asked, context)
          : forwardCall(parts, node, each, (worker) => worker.cluster.listBackupFiles({ ...asked, onlyHere: true }))),
      );
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      failures.push(`worker ${nameOf(node)} cannot read the target: ${withAdvice(error)}`);
    }
  };
  if (local) await Promise.all(readers.map(ask));
  else for (const node of readers) if (answers.length === 0) await ask(node);
  if (answers.length === 0)
    throw new UserError("FAILED", failures[0] ?? "no worker answers, so the target cannot be read", {
      next: "See `blixard worker list`. `blixard backup list --files` reads the target from your own machine.",
    });
  const silent = local ? state.workers.keys().filter((node) => !readers.includes(node)) : [];
  failures.push(...silent.map((node) => `worker ${nameOf(node)} does not answer, and may have further files`));
  const hasMore = answers.some(({ truncated }) => truncated);
  const files = answers.flatMap((answer) => answer.files).sort((one, other) => one.worker.localeCompare(other.worker));
  return { ...pageOf(files, asked.after, hasMore), failures };
}

function isHidden(scope: ProjectScope | null, schedule: string): boolean {
  return scope !== null && !maySeeSchedule(scope, schedule);
}

/** A restore is recorded when it begins, or else when it is refused. A retry of one that has begun is neither. */
async function restoreHere(parts: Parts, schedule: string, order: IdentifiedOrder, context: CallContext) {
  const { name, file } = order;
  const scope = ProjectScope.of(parts.groupMember, context.caller);
  // The reason may name the target, and the users of a project read the events of its VMs.
  const hidesReason = (): boolean => parts.groupMember.state.vms.peek(name)?.spec.project !== undefined;
  let recording: Promise<RecordOutcome> | undefined;
  const record = (): Promise<RecordOutcome> =>
    (recording ??= recordRequest(parts, context, {
      what: "backup-restore",
      subject: name,
      part: ["file", file],
      hidesReason,
    }));
  try {
    return await beginRestore(parts, await targetOf(parts, schedule, context), order, context, record);
  } catch (error) {
    // A user of other projects must not write into the history of a VM.
    if (scope?.isForeign(name) !== true)
      await record()
        .then((recordOutcome) => recordOutcome({ error }))
        .catch(ignore("UserError"));
    throw error;
  }
}

/** The process has the rights of the daemon. So those of the caller are checked here, before it changes anything. */
async function beginRestore(
  parts: Parts,
  target: TargetOfSchedule,
  order: IdentifiedOrder,
  { caller }: CallContext,
  record: () => Promise<RecordOutcome>,
) {
  const { name, inPlace } = order;
  const scope = ProjectScope.of(parts.groupMember, caller);
  let isOwn = false;
  const permit = async (saved: SavedVmHead): Promise<RecordOutcome> => {
    if (scope !== null) {
      isOwn = isOwnFile(scope, parts.clusterId(), saved);
      requireRestore(scope, parts.clusterId(), saved, order);
    }
    const present = parts.groupMember.state.vms.get(name);
    requireResources(caller, saved.wanted ?? saved.spec);
    if (present !== undefined && inPlace) requireResources(caller, present.spec);
    if (present !== undefined && !inPlace)
      throw new UserError("ALREADY_EXISTS", `VM ${name} exists already`, { next: "Give the new VM another name." });
    if (parts.targetReadings.restores.some((other) => other.name === name && other.state === "running"))
      throw new UserError("CONFLICT", `VM ${name} is being restored already`, { next: "Wait for that restore." });
    return record();
  };
  const requester = scope === null ? undefined : { number: scope.user.number, projectIds: scope.projectIds };
  const recheck = (): void => {
    if (inPlace) scope?.requireName(name);
    if (scope === null || isOfUser(scope, { requester })) return;
    throw new UserError("FORBIDDEN", "a project of the user was deleted during the restore");
  };
  const by = caller.kind === "user" ? caller.name : "@local";
  const author = caller.kind === "user" ? { number: caller.number, name: caller.name } : undefined;
  const asked = { ...order, team: scope?.projects, by, author, requester };
  const restore = await parts.targetReadings.restore(target, asked, permit, recheck).catch((error: unknown) => {
    throw isHidden(scope, target.schedule) && !isOwn ? missingSchedule(target.schedule) : error;
  });
  return restoreView(parts, scope, restore);
}

function isOfUser(scope: ProjectScope, { requester }: Pick<Restore, "requester">): boolean {
  const { user, projectIds } = scope;
  return requester?.number === user.number && requester.projectIds.every((id) => projectIds.includes(id));
}

function restoreView(parts: Parts, scope: ProjectScope | null, restore: Restore): RestoreView {
  const { id, schedule, file, name, inPlace, isTest = false, by, begunMs, state, code = "" } = restore;
  const { notes, leftOut = "", former = "", upAfterMs = 0 } = restore.result;
  // The reason may name the target.
  const isWithheld = state === "failed" && isHidden(scope, schedule);
  const text = isWithheld ? "the reason is hidden; an operator of the whole cluster sees it" : restore.text;
  const phrase = isWithheld ? "" : phraseField(restore.phrase);
  const asked = { id, schedule, file, worker: parts.self.name, name, inPlace, isTest, by, begunMs };
  return { ...asked, state, text, phrase, code, notes, leftOut, former, upAfterMs };
}
