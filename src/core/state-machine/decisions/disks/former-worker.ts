/** Decides the reports of nodes that have joined with the disks of a former member (`model/disks/former-record.ts`). */

import type { WorkerAnswered } from "../../model/commands.ts";
import { accept, type Decision, refuse, type Write } from "../../model/decision.ts";
import type { DiskReport, DiskView, FormerCommand, FormerDiskRecord } from "../../model/disks/former-record.ts";
import type { Moment } from "../../model/moment.ts";
import type { Name, VmRecord } from "../../model/records.ts";
import { recordEvent } from "../../state/events.ts";
import { formerDiskOf, ofOtherEpoch, viewOf } from "../../state/former-disks.ts";
import { getVmByUuid, workerName } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { newerDiskDamage } from "../../texts/stamp-wording.ts";
import { phrase } from "../../texts/wording.ts";
import { broughtSource, newerBroughtDisk } from "./brought-disk.ts";
import { decideDamage } from "./damage.ts";

type Of<Kind extends FormerCommand["kind"]> = Extract<FormerCommand, { kind: Kind }>;

const written = (writes: readonly Write[]): Decision =>
  accept({ changed: writes.length > 0 } satisfies WorkerAnswered, ...writes);

export function decideFormer(state: ReplicatedState, command: FormerCommand, moment: Moment): Decision {
  const { index } = moment;
  if (command.kind === "former-settle") return decideSettlement(state, command, moment);
  if (command.kind === "former-dead") return decideDead(state, command);
  const former = command.kind === "former-disks" ? command.former : command.former.node;
  if (isPresent(state, former)) return refuse("WRONG_STATE", "former-is-member", former);
  // A copy of the same data directory may have joined before.
  const { successor = command.node } = state.formerWorkers.get(former) ?? {};
  if (successor !== command.node) return refuse("ALREADY_EXISTS", "former-has-successor", former, successor);
  if (command.kind === "former-joined") return decideJoined(state, command);
  const reports = new Map(command.disks.map((report) => [report.uuid, report]));
  return written([...reports.values()].flatMap((report) => diskRows(state, command, report, index)));
}

/** A node that has joined in lost entries is neither present nor among the former members. */
function isPresent(state: ReplicatedState, node: string): boolean {
  return state.leases.has(node) && !state.former.has(node);
}

function diskRows(state: ReplicatedState, command: Of<"former-disks">, report: DiskReport, index: number): Write[] {
  const { former, epoch } = command;
  const vm = getVmByUuid(state, report.uuid);
  if (vm === undefined) return [];
  const record =
    formerDiskOf(state, vm) ?? (epoch === undefined ? afterRemoval(state, vm, index) : afterStart(state, vm));
  if (record === undefined) return [];
  // Ignore the view of a node from the present epoch: the cluster's log has everything that it knows.
  const view = epoch === undefined || record.isRecovered !== true ? undefined : report.view;
  const isComparable = epoch === state.scalars.peek("lostEpoch");
  const views = view === undefined ? record.views : withView(record.views, isComparable ? view : ofOtherEpoch(view));
  const brought = report.isBrought === true ? [...new Set([...record.brought, former])] : record.brought;
  return [{ table: "former-disk", key: vm.uuid, record: { ...record, views, brought } }];
}

function afterStart(state: ReplicatedState, { uuid }: VmRecord): FormerDiskRecord | undefined {
  const record = state.formerDisks.get(uuid);
  return record?.startedFrom === undefined ? undefined : record;
}

function afterRemoval(state: ReplicatedState, vm: VmRecord, index: number): FormerDiskRecord | undefined {
  if (!state.former.has(vm.owner) || vm.disk !== "made") return undefined;
  return { owner: vm.owner, views: [viewOf(state, vm, { lastIndex: index, appliedIndex: index })], brought: [] };
}

/** Adds a view. Views with the same owner and replica are merged, and keep the highest indexes. */
function withView(views: readonly DiskView[], { owner, lastIndex, sureIndex, copy }: DiskView): readonly DiskView[] {
  const same = views.find(
    (view) => view.owner === owner && view.copy?.node === copy?.node && view.copy?.sinceIndex === copy?.sinceIndex,
  );
  const merged: DiskView = {
    owner,
    lastIndex: Math.max(lastIndex, same?.lastIndex ?? 0),
    sureIndex: Math.max(sureIndex, same?.sureIndex ?? 0),
    ...(copy && { copy: { node: copy.node, sinceIndex: copy.sinceIndex } }),
  };
  return [...views.filter((view) => view !== same), merged];
}

function decideJoined(state: ReplicatedState, command: Of<"former-joined">): Decision {
  const { node: successor, former, unknown = [] } = command;
  const { unknown: _, ...before } = state.formerWorkers.get(former.node) ?? { node: former.node, name: former.name };
  const disks = unknown.map(({ uuid, name, diskMib }) => ({ uuid, name, diskMib }));
  const record = { ...before, successor, ...(disks.length > 0 && { unknown: disks }) };
  const own: Write = { table: "former-worker", key: former.node, record };
  if (before.successor !== undefined) return written([own]);
  const text = phrase("disks-brought", former.name, former.node);
  const event = recordEvent({ kind: "member", what: "brought-disks", subject: command.name, node: successor, text });
  return written([own, event, ...freedName(state, command), ...furtherWorkers(state, command), ...obsoleteRows(state)]);
}

/** The former worker keeps its VMs until they start elsewhere, and the successor may want its name. */
function freedName(state: ReplicatedState, { name, former: { node } }: Of<"former-joined">): readonly Write[] {
  const worker = state.workers.get(node);
  if (worker?.name !== name) return [];
  const other = `${name.slice(0, 54)}-${node.slice(0, 8).toLowerCase()}` as Name;
  return [{ table: "worker", key: node, record: { ...worker, name: other } }];
}

/** Workers that were registered in lost entries may have disks, too. */
function furtherWorkers(state: ReplicatedState, { former, workers = [] }: Of<"former-joined">): readonly Write[] {
  const isKnown = (node: string): boolean =>
    node === former.node || state.former.has(node) || state.leases.has(node) || state.formerWorkers.has(node);
  const further = new Map(workers.filter(({ node }) => !isKnown(node)).map(({ node, name }) => [node, name]));
  return [...further].map(([node, name]) => ({
    table: "former-worker",
    key: node,
    record: { node, name, isLost: true },
  }));
}

function obsoleteRows(state: ReplicatedState): readonly Write[] {
  const isObsolete = (uuid: string): boolean => {
    const vm = getVmByUuid(state, uuid);
    return vm === undefined || (formerDiskOf(state, vm) ?? afterStart(state, vm)) === undefined;
  };
  return state.formerDisks
    .keys()
    .filter(isObsolete)
    .map((key) => ({ table: "former-disk", key, record: null }));
}

function decideDead(state: ReplicatedState, { former, isConfirmed }: Of<"former-dead">): Decision {
  const record = state.formerWorkers.get(former);
  if (record === undefined) return refuse("NOT_FOUND", "worker-missing", former);
  const dead = isConfirmed === true ? "confirmed" : (record.dead ?? "asserted");
  if (dead === record.dead) return written([]);
  const event = recordEvent({ kind: "worker", what: "declared-dead", subject: record.name, node: former, text: "" });
  return written([{ table: "former-worker", key: former, record: { ...record, dead } }, event]);
}

function decideSettlement(state: ReplicatedState, { uuid, isAccepted }: Of<"former-settle">, moment: Moment): Decision {
  const vm = getVmByUuid(state, uuid);
  const record = state.formerDisks.get(uuid);
  if (vm === undefined || record === undefined) return written([]);
  const isFree = isAccepted === true || broughtSource(state, vm)?.kind === "own";
  if (record.isOwn === true && record.startedFrom === undefined)
    return written(
      isFree ? [{ table: "former-disk", key: uuid, record: { ...record, startedFrom: record.owner } }] : [],
    );
  const node = record.isReported === true ? undefined : newerBroughtDisk(state, vm);
  if (node === undefined) return written([]);
  const { name } = vm.spec;
  const damage = newerDiskDamage(name, workerName(state, node));
  const reported = decideDamage(state, { kind: "volume-damage", name, uuid, node, damage }, moment);
  if (!reported.accepted) return reported;
  return written([...reported.writes, { table: "former-disk", key: uuid, record: { ...record, isReported: true } }]);
}
