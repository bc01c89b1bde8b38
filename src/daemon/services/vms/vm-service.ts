/** Handlers of the gRPC service `Vm`. */

import { UserError } from "../../../base/errors.ts";
import { either, flag, withFlags } from "../../../base/flagged-text.ts";
import { randomUUID } from "node:crypto";
import { findImage } from "../../../core/state-machine/decisions/vms/image.ts";
import type { Boot, VmAnswered, VmCommand } from "../../../core/state-machine/model/commands.ts";
import { ranUnderFormerLease } from "../../../core/state-machine/decisions/failover/lease.ts";
import { type MigrationPlan, planMigration } from "../../../core/state-machine/decisions/migrations/migration-plan.ts";
import { parseName, parseWorkload } from "../../../core/state-machine/model/names.ts";
import { getVm, listVms } from "../../../core/state-machine/state/query.ts";
import type { Name, NodeId, VmRecord } from "../../../core/state-machine/model/records.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { maxMessageBytes } from "../../../transport/channel.ts";
import {
  type Read,
  type RequestId,
  type VmCreateRequest,
  type VmListRequest,
  type VmListResponse,
  type VmMigrateRequest,
  type VmNameRequest,
  type VmRenameRequest,
  type VmResponse,
  type VmStopRequest,
  type VmView,
  writeVmView,
} from "../../../transport/messages.generated.ts";
import type { CallContext, InParts, ServiceHandlers } from "../../../transport/service.ts";
import { encode, type Init } from "../../../transport/wire.ts";
import { kindOf, shortName, type WorkloadKind } from "../../../base/workload-name.ts";
import { monotonicClock } from "../../host/clocks.ts";
import { ConsoleRecords } from "../logins/access-record.ts";
import { archiveHandlers } from "../backups/archive-service.ts";
import { consoleOf } from "../consoles/console-stream.ts";
import { builtInImage } from "../../../core/state-machine/model/vms/image-record.ts";
import { withChosenPin, withDefaultPin } from "../../../core/state-machine/decisions/failover/pin-choice.ts";
import { faultAdvice, volumeAdvice } from "../disks/volume-advice.ts";
import { refuseForeignFile, refuseMigrationFromVolume } from "../disks/volume-refusals.ts";
import { ExecInputs } from "../consoles/exec-input.ts";
import type { JobsHere } from "../../worker/jobs-here.ts";
import { jobViews } from "./vm-jobs.ts";
import { guestField, movableGuest } from "./guest-machine.ts";
import { requireResources } from "../consoles/host-access.ts";
import { executeAsked, memberTimeOf, readAs, requireCluster, timeoutOf, executeStep } from "../service-parts.ts";
import type { Asked } from "../service-parts.ts";
import { slicesOf } from "../slices.ts";
import type { VmHere } from "../../peers.ts";
import { type Silence, findingsOfVm, vmView, workerNames } from "../views.ts";
import { inspectVm } from "./vm-inspect.ts";
import { screenOf } from "../consoles/vm-screen.ts";
import { sshOf } from "../consoles/vm-ssh.ts";
import { knownProcesses, vmNamed, type VmServiceParts } from "./vm-service-parts.ts";
import { damageHandlers } from "../disks/damage-service.ts";
import { giveUpVolume } from "../disks/data-loss-start.ts";
import { volumeHandlers } from "../disks/volume-service.ts";
import { pinNotes, refuseTooSmall, setVm } from "./vm-settings.ts";
import { execOf, typeAt } from "../consoles/vm-streams.ts";
import { planOf } from "./vm-plan.ts";
import { vmSpecOf } from "./requested-spec.ts";
import { silences } from "../workers/worker-health.ts";
import { freshness } from "../../requests/freshness.ts";
import { knownNodes, refuseNodeClaims } from "./node-claims.ts";
import { withStopTimeout } from "./new-vm-stop-timeout.ts";
import { localMoveOf } from "../disks/storage-move.ts";
import { scheduleWarnings } from "../backups/schedule-warnings.ts";
import { ProjectScope } from "../projects/project-scope.ts";
import { derivedUuid } from "../../../base/os/derived-uuid.ts";
import { phraseField } from "../../../base/phrase.ts";
import { standardText } from "../../../core/state-machine/texts/wording.ts";
import { qemuWarnings } from "./qemu-warnings.ts";
import { versionOf } from "../../../core/state-machine/state/versions.ts";

type Create = Extract<VmCommand, { kind: "vm-create" }>;

/** Executes a command through the log, and returns the VM as this node has applied it. */
export async function changeVm(
  parts: VmServiceParts,
  asked: Asked,
  command: VmCommand,
  context: CallContext,
): Promise<Init<VmResponse>> {
  requireCluster(parts);
  if (command.kind === "vm-create") {
    requireResources(context.caller, command.spec);
    refuseNodeClaims(knownNodes(parts), command.spec.name, command.spec);
  }
  const { index, value } = await executeAsked<VmAnswered>(parts, asked, command, context);
  const name = nameAfter(command);
  return { ...respond(parts, name, index, false), warnings: scheduleWarnings(name, value) };
}

/** Returns the name of the VM after the command. */
function nameAfter(command: VmCommand): Name {
  if (command.kind === "vm-create") return command.spec.name;
  return command.kind === "vm-rename" ? command.newName : command.name;
}

export async function* listKind(
  parts: VmServiceParts,
  kind: WorkloadKind,
  { read, after, typed, onlyTroubled }: VmListRequest,
  context: CallContext,
): InParts<VmListResponse> {
  yield { freshness: await readAs(parts, read, context) };
  const processOf = await knownProcesses(parts, timeoutOf(context));
  const { state } = parts.groupMember;
  const names = workerNames(state);
  const scope = ProjectScope.of(parts.groupMember, context.caller);
  const records = scope === null ? listVms(state) : listVms(state).filter((vm) => scope.hasVm(vm));
  const isAsked = ({ spec }: VmRecord): boolean =>
    kindOf(spec.name) === kind && (after === null || shortName(spec.name) > after);
  let count = 0;
  let textBytes = 0;
  for await (const slice of slicesOf(records)) {
    const vms: Init<VmView>[] = [];
    for (const vm of slice.filter(isAsked)) {
      const worker = names.get(vm.owner) ?? "";
      const here = processOf(vm);
      if (onlyTroubled && findingsOfVm(state, vm, worker, here).length === 0) continue;
      const view = vmView(state, vm, worker, here, typed);
      textBytes += typed ? vmViewBytes(view) : textBytesOf(view);
      const isFull = count === pageLength || textBytes + (count + 1) * fixedBytes > maxMessageBytes;
      if (after !== null && isFull && count > 0) return yield { vms, truncated: true };
      vms.push(view);
      count += 1;
    }
    if (after === null && textBytes + (typed ? count * framingBytes : 0) > maxMessageBytes)
      throw new UserError(
        "MESSAGE_TOO_LARGE",
        `the list has ${records.filter(isAsked).length} records and exceeds the size of a message`,
        {
          next: "Ask for it in pages with the field `after`, or upgrade the client.",
        },
      );
    yield { vms };
  }
}

/** Most records in a page. */
const pageLength = 500;
/** Upper limit for the size of the fixed fields of a VM in a response. */
const fixedBytes = 2_048;
/** Upper limit for the tag and the length that precede a VM in a response. */
const framingBytes = 8;

/** Returns the size of the fields whose length users determine. */
function textBytesOf({
  details = "",
  placement = "",
  failure = "",
  failurePhrase = "",
  exit = "",
  troubles = [],
}: Init<VmView>): number {
  const reasons = troubles.flatMap(({ reason = "", reasonPhrase = "" }) => [reason, reasonPhrase]);
  return [details, placement, failure, failurePhrase, exit, ...reasons].reduce(
    (sum, text) => sum + Buffer.byteLength(text),
    0,
  );
}

export async function getNamed(
  parts: VmServiceParts,
  name: string,
  read: Read | null,
  context: CallContext,
): Promise<Init<VmResponse>> {
  await readAs(parts, read, context);
  const vm = vmNamed(parts, name);
  const here = await parts.askOwner(vm, memberTimeOf(context));
  const isSilent = here.hasData === undefined && vm.owner !== "";
  const silence = isSilent ? (await silences(parts, timeoutOf(context)))(vm.owner) : {};
  return respond(parts, vm.spec.name, vm.changedIndex, read?.consistent ?? false, { ...here, ...silence });
}

/** Returns the worker that the user chose, as a field of a command; no field if none was chosen. */
export function placeAskedFor<Field extends "to" | "node">(
  parts: VmServiceParts,
  field: Field,
  node: string,
): Partial<Record<Field, NodeId>> {
  return node === "" ? {} : ({ [field]: parts.resolveNode(node) } as Record<Field, NodeId>);
}

async function startVm(parts: VmServiceParts, request: VmNameRequest, context: CallContext): Promise<Init<VmResponse>> {
  if (request.from !== "" && !request.acceptDataLoss)
    throw new UserError("INVALID_ARGUMENT", "only a start that accepts the loss of data can name a copy", {
      next: either(withFlags`Add ${flag("accept-data-loss")}`, withFlags`leave out ${flag("from")}`),
    });
  const boot = bootOf(request);
  // The volume is given up by an entry of its own, which a refused start would leave behind.
  if (boot.boot !== undefined && request.acceptDataLoss)
    throw new UserError("INVALID_ARGUMENT", "a start that accepts the loss of data cannot boot the CD", {
      next: withFlags`Start the VM without ${flag("boot")}, and then restart it from the CD.`,
    });
  const dataNote = request.acceptDataLoss ? await giveUpVolume(parts, request, context) : "";
  const command = { kind: "vm-start", name: parseWorkload("vm", request.name), ...boot } as const;
  return { ...(await changeVm(parts, request, command, context)), dataNote };
}

function bootOf({ boot }: { readonly boot: string }): Boot {
  if (boot === "") return {};
  if (boot === "cdrom") return { boot };
  throw new UserError("INVALID_ARGUMENT", "the device to boot from is not known", { next: 'Give "cdrom", or none.' });
}

async function migrateVm(
  parts: VmServiceParts,
  request: VmMigrateRequest,
  context: CallContext,
): Promise<Init<VmResponse>> {
  await readAs(parts, { consistent: true }, context);
  const place = placeAskedFor(parts, "to", request.to);
  const name = parseWorkload("vm", request.name);
  const pool = request.storage === "" ? undefined : { storage: parseName(request.storage, "pool name") };
  const [first, last] =
    (pool && localMoveOf(parts.groupMember.state, vmNamed(parts, name), { ...pool, ...place, live: request.live })) ??
    [];
  if (first !== undefined) {
    const before = vmNamed(parts, name);
    if (last !== undefined) await executeStep(parts, request, first, context);
    // The first step has changed the version.
    const expected = last === undefined ? request.expected : request.expected && { ...request.expected, version: "" };
    const moved = await changeVm(parts, { ...request, expected }, last ?? first, context);
    return { ...moved, notes: pinNotes(parts.groupMember.state, before, vmNamed(parts, name)) };
  }
  await refuseMigrationFromVolume(parts, name, place.to);
  const command: VmCommand = request.live
    ? {
        kind: "vm-carry",
        name,
        ...place,
        ...pool,
        disk: true,
        ...(await movableGuest(parts, name, timeoutOf(context) / 2)),
      }
    : { kind: "vm-migrate", name, ...place, ...pool };
  return changeVm(parts, request, command, context);
}

async function planCreate(parts: VmServiceParts, request: VmCreateRequest, context: CallContext) {
  const fresh = await readAs(parts, { consistent: true }, context);
  const command = createCommand(parts, request);
  const plan = await planOf(parts, command, context);
  // Check only new VMs; an existing one may keep its ports and addresses.
  if (plan.differences === null) refuseNodeClaims(knownNodes(parts), command.spec.name, command.spec);
  return { freshness: fresh, plan: JSON.stringify(plan) };
}

async function planMigrate(parts: VmServiceParts, name: Name, context: CallContext): Promise<MigrationPlan> {
  await readAs(parts, { consistent: true }, context);
  await refuseMigrationFromVolume(parts, name);
  const { guest } = await guestField(parts, name, timeoutOf(context) / 2);
  const vm = getVm(parts.groupMember.state, name);
  if (vm === undefined) throw new UserError("NOT_FOUND", `there is no VM ${name}`, { next: "See `blixard vm list`." });
  return planMigration(parts.groupMember.state, vm, guest);
}

async function renameVm(
  parts: VmServiceParts,
  request: VmRenameRequest,
  context: CallContext,
): Promise<Init<VmResponse>> {
  requireCluster(parts);
  const [name, newName] = [request.name, request.newName].map((it) => parseWorkload("vm", it)) as [Name, Name];
  return changeVm(parts, request, { kind: "vm-rename", name, newName }, context);
}

async function deleteVm(
  parts: VmServiceParts,
  request: VmNameRequest,
  context: CallContext,
): Promise<Init<VmResponse>> {
  const name = parseWorkload("vm", request.name);
  const uuid = request.uuid;
  await refuseForeignFile(parts, name, memberTimeOf(context));
  return changeVm(parts, request, { kind: "vm-delete", name, ...(uuid && { uuid }) }, context);
}

export function vmService(parts: VmServiceParts): Omit<ServiceHandlers["vm"], "usage" | "importVolume"> {
  const nameOf = (name: string): Name => parseWorkload("vm", name);
  const inputs = new ExecInputs();
  const consoleRecords = new ConsoleRecords(monotonicClock);
  return {
    create: (request, context) => createVm(parts, request, context),
    start: (request, context) => startVm(parts, request, context),
    stop: (request, context) => changeVm(parts, request, { kind: "vm-stop", ...stopOf("vm", request) }, context),
    restart: (request, context) =>
      changeVm(parts, request, { kind: "vm-restart", ...stopOf("vm", request), ...bootOf(request) }, context),
    migrate: (request, context) => migrateVm(parts, request, context),
    planMigrate: ({ name }, context) => planMigrate(parts, nameOf(name), context),
    set: (request, context) => setVm(parts, request, context),
    rename: (request, context) => renameVm(parts, request, context),
    async *carry(request, { signal }) {
      requireCluster(parts);
      yield* parts.sendMemory(request, signal);
    },
    mirrorDisk(move, disk) {
      requireCluster(parts);
      parts.mirrorDisk(move, disk);
    },
    async *readDisk(request) {
      requireCluster(parts);
      yield* parts.sendVolume(request);
    },
    ...archiveHandlers(parts, (asked, command, context) => changeVm(parts, asked, command, context)),
    ...volumeHandlers(parts),
    ...damageHandlers(parts),
    pause: (request, context) => changeVm(parts, request, { kind: "vm-pause", name: nameOf(request.name) }, context),
    resume: (request, context) => changeVm(parts, request, { kind: "vm-resume", name: nameOf(request.name) }, context),
    delete: (request, context) => deleteVm(parts, request, context),
    list: (request, context) => listKind(parts, "vm", request, context),
    get: ({ name, read }, context) => getNamed(parts, name, read, context),
    plan: (request, context) => planCreate(parts, request, context),
    async type(request, context) {
      requireCluster(parts);
      await typeAt(parts, consoleRecords, request, context);
      return {};
    },
    async inspect(request, context) {
      await readAs(parts, { consistent: false }, context);
      return inspectVm(parts, request, context);
    },
    logs: (request, context) => consoleOf(parts, request, context),
    exec: (request, context) => execOf(parts, inputs, request, context),
    vnc: (request, context) => screenOf(parts, inputs, request, context),
    ssh: (request, context) => sshOf(parts, inputs, request, context),
    async feed(request) {
      requireCluster(parts);
      return inputs.feed(request);
    },
  };
}

export function stopOf(kind: WorkloadKind, { name, force, graceMs }: VmStopRequest) {
  return { name: parseWorkload(kind, name), force, ...(graceMs === 0 ? {} : { graceMs }) };
}

async function createVm(
  parts: VmServiceParts,
  request: VmCreateRequest,
  context: CallContext,
): Promise<Init<VmResponse>> {
  const { image } = request;
  // Another node may have imported the image a moment ago.
  if (image !== "" && image !== builtInImage) await readAs(parts, { consistent: true }, context);
  const created = withChosenPin(parts.groupMember.state, createCommand(parts, request));
  const uuid = ProjectScope.of(parts.groupMember, context.caller) === null ? created.uuid : derivedUuid(created.uuid);
  const asked = withKeptVariables(parts.groupMember.state, { ...created, uuid });
  const { state } = parts.groupMember;
  return changeVm(parts, request, withDefaultPin(state, withStopTimeout(state, asked)), context);
}

/**
 * Returns the command that creates a VM. The uuid comes from the request id, so a repeated request creates no second
 * VM.
 */
function createCommand(parts: VmServiceParts, request: VmCreateRequest): Extract<VmCommand, { kind: "vm-create" }> {
  const { node, start } = request;
  const spec = vmSpecOf(parts, request);
  refuseTooSmall(spec);
  const uuid = uuidOf(request.request);
  const volumes = request.disks.length === 0 ? {} : { volumes: request.disks };
  return { kind: "vm-create", spec, uuid, start, ...placeAskedFor(parts, "node", node), ...volumes };
}

/**
 * Returns the id of the client session if this is its first request; a session is named by a UUID. Further VMs of the
 * session get a random uuid.
 */
export function uuidOf(request: RequestId | null): string {
  return request !== null && request.sequence === 1 && /^[0-9a-f-]{36}$/.test(request.client)
    ? request.client
    : randomUUID();
}

/** Response with the VM as this node has applied it. */
function respond(
  { groupMember }: VmServiceParts,
  name: string,
  index: number,
  consistent: boolean,
  here: VmHere & JobsHere & Silence = { pid: 0, doing: "" },
): Init<VmResponse> {
  const vm = getVm(groupMember.state, name);
  const fresh = freshness(groupMember, consistent);
  if (vm === undefined) return { index, freshness: fresh };
  const owner = workerNames(groupMember.state).get(vm.owner) ?? "";
  const warnings = [...(here.qemuWarnings ?? []), ...qemuWarnings(groupMember.state, vm)];
  const view = vmView(groupMember.state, vm, owner, { ...here, qemuWarnings: warnings });
  // When a worker has lost a VM and restarts it, the record still says `running`.
  const observed = here.isUp === false && ranUnderFormerLease(groupMember.state, vm) ? "pending" : view.observed;
  const { diskFault } = here;
  const advice =
    diskFault === undefined ? volumeAdvice(groupMember.state, vm) : faultAdvice(groupMember.state, vm, diskFault);
  return {
    index,
    freshness: fresh,
    vm: {
      ...view,
      observed,
      version: versionOf(groupMember.state, "workload", name),
      doing: here.doing,
      jobs: jobViews(groupMember.state, vm, here),
      advice: standardText(advice),
      advicePhrase: phraseField(advice),
    },
  };
}

/** Lets a VM that boots by UEFI keep its variables. Existing and restored VMs keep the machine that they have. */
export function withKeptVariables(state: ReplicatedState, command: Create): Create {
  const { spec } = command;
  if (spec.firmware !== undefined || spec.driver !== "qemu") return command;
  const { boot, disk } = findImage(state, spec.image, spec.imageDigest)?.manifest ?? {};
  const hasDisk = spec.diskMib > 0 || disk !== undefined;
  return boot?.firmware === "uefi" && hasDisk ? { ...command, spec: { ...spec, firmware: "uefi" } } : command;
}

/** The size of an item of a list on the wire, for pages that must fit into a message. */
function vmViewBytes(view: Init<VmView>): number {
  return encode(writeVmView, view).length;
}
