/** Handlers of the gRPC service `Vm`. */

import { randomUUID } from "node:crypto";
import { UserError } from "../../errors.ts";
import type { VmAnswered, VmCommand } from "../../machine/model/commands.ts";
import { commandProblem } from "../../machine/check-command.ts";
import type { CloudInit } from "../../machine/model/cloud-init.ts";
import { levelOf, processorLevel, volumeLevel } from "../../machine/model/level.ts";
import { ranUnderFormerLease } from "../../machine/decisions/lease.ts";
import { parseName, parseWorkload } from "../../machine/model/names.ts";
import { pinImage } from "../../machine/decisions/image.ts";
import { type Difference, differencesOf } from "../../machine/decisions/vm-difference.ts";
import { planVm, type Plan } from "../../machine/decisions/plan.ts";
import { withNewDisk } from "../../machine/model/vm-disks.ts";
import { getVm, listVms } from "../../machine/state/query.ts";
import type {
  DriverName,
  HealthCheck,
  HealthProbe,
  Name,
  Nic,
  NodeId,
  PlacementPolicy,
  VmNetwork,
  VmSpec,
} from "../../machine/model/records.ts";
import type {
  CloudInit as AskedCloudInit,
  HealthCheck as HealthCheckMessage,
  Nic as AskedNic,
  VmNetwork as AskedNetwork,
  PlacementWish as AskedPlacement,
  Read,
  RequestId,
  VmCreateRequest,
  VmListRequest,
  VmListResponse,
  VmMigrateRequest,
  VmRenameRequest,
  VmResponse,
  VmStopRequest,
  VmView,
} from "../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../transport/service.ts";
import type { Init } from "../../transport/wire.ts";
import { kindOf, shortName, type WorkloadKind } from "../../workload-name.ts";
import { ConsoleRecords } from "./access-record.ts";
import { archiveHandlers } from "./archive-service.ts";
import { consoleOf } from "./console-stream.ts";
import { maxMessageBytes, monotonicClock } from "../host/concrete.ts";
import { defaultMemoryMib, keptDigest, takesMemoryOfImage } from "./default-memory.ts";
import { diskAdvice } from "./disk-advice.ts";
import { refuseMoveFromDisk } from "./disk-moves.ts";
import { ExecInputs } from "./exec-input.ts";
import { requireResources } from "./host-access.ts";
import { hashedEnvelope, readAs, requireCluster, requireLevel, timeoutOf } from "./service-parts.ts";
import type { Asked } from "./service-parts.ts";
import type { VmHere } from "../peers.ts";
import { freshness, vmView, workerNames } from "./views.ts";
import { inspectVm } from "./vm-inspect.ts";
import { screenOf } from "./vm-screen.ts";
import { vmNamed, type VmServiceParts } from "./vm-service-parts.ts";
import { giveUpDisk, volumeHandlers } from "./volume-service.ts";
import { refuseTooSmall, setVm, settingsLevel } from "./vm-settings.ts";
import { execOf, typeAt } from "./vm-streams.ts";

/** Executes a command through the log, and returns the VM as this node has applied it. */
export async function changeVm(
  parts: VmServiceParts,
  asked: Asked,
  command: VmCommand,
  context: CallContext,
): Promise<Init<VmResponse>> {
  requireCluster(parts);
  if (command.kind === "vm-create") requireResources(context.caller, command.spec);
  const { index } = await parts.requests.execute<VmAnswered>(
    hashedEnvelope(parts, asked, command, context),
    timeoutOf(context),
  );
  return respond(parts, nameAfter(command), index, false);
}

/** Returns the name of the VM after the command. */
function nameAfter(command: VmCommand): Name {
  if (command.kind === "vm-create") return command.spec.name;
  return command.kind === "vm-rename" ? command.newName : command.name;
}

export async function listKind(
  parts: VmServiceParts,
  kind: WorkloadKind,
  { read, after }: VmListRequest,
  context: CallContext,
): Promise<Init<VmListResponse>> {
  const fresh = await readAs(parts, read, context);
  const { machine } = parts.replica;
  const names = workerNames(machine);
  const vms: Init<VmView>[] = [];
  let left = after === null ? Infinity : maxMessageBytes;
  for (const vm of listVms(machine)) {
    if (kindOf(vm.spec.name) !== kind || (after !== null && shortName(vm.spec.name) <= after)) continue;
    const view = vmView(machine, vm, names.get(vm.owner) ?? "", { pid: parts.localPid(vm.uuid) });
    left -= viewBytes(view);
    if (left < 0 && vms.length > 0) return { freshness: fresh, vms, truncated: true };
    vms.push(view);
  }
  return { freshness: fresh, vms };
}

/**
 * Upper limit for the size of a VM in a response. Fixed fields take less than 2 KiB; users determine the size of the
 * others.
 */
function viewBytes({ details = "", placement = "", failure = "", exit = "" }: Init<VmView>): number {
  return 2_048 + [details, placement, failure, exit].reduce((sum, text) => sum + Buffer.byteLength(text), 0);
}

export async function getNamed(
  parts: VmServiceParts,
  name: string,
  read: Read | null,
  context: CallContext,
): Promise<Init<VmResponse>> {
  await readAs(parts, read, context);
  const vm = vmNamed(parts, name);
  return respond(parts, vm.spec.name, vm.changedIndex, read?.consistent ?? false, await parts.askOwner(vm));
}

/** Returns the worker that the user chose, as a field of a command; no field if none was chosen. */
export function placeAskedFor<Field extends "to" | "node">(
  parts: VmServiceParts,
  field: Field,
  node: string,
): Partial<Record<Field, NodeId>> {
  return node === "" ? {} : ({ [field]: parts.resolveNode(node) } as Record<Field, NodeId>);
}

async function migrateVm(
  parts: VmServiceParts,
  request: VmMigrateRequest,
  context: CallContext,
): Promise<Init<VmResponse>> {
  await readAs(parts, { consistent: true }, context);
  const place = placeAskedFor(parts, "to", request.to);
  const name = parseWorkload("vm", request.name);
  await refuseMoveFromDisk(parts, name, place.to);
  const disk = levelOf(parts.replica.machine) >= volumeLevel ? { disk: true as const } : {};
  const command: VmCommand = request.live
    ? { kind: "vm-carry", name, ...place, ...disk }
    : { kind: "vm-migrate", name, ...place };
  return changeVm(parts, request, command, context);
}

async function renameVm(
  parts: VmServiceParts,
  request: VmRenameRequest,
  context: CallContext,
): Promise<Init<VmResponse>> {
  requireLevel(parts, settingsLevel, "VMs can be renamed");
  const [name, newName] = [request.name, request.newName].map((it) => parseWorkload("vm", it)) as [Name, Name];
  return changeVm(parts, request, { kind: "vm-rename", name, newName }, context);
}

export function vmService(parts: VmServiceParts): ServiceHandlers["vm"] {
  const nameOf = (name: string): Name => parseWorkload("vm", name);
  const inputs = new ExecInputs();
  const consoleRecords = new ConsoleRecords(monotonicClock);
  return {
    async create(request, context) {
      // Another node may have imported the image a moment ago.
      if (takesMemoryOfImage(request)) await readAs(parts, { consistent: true }, context);
      return changeVm(parts, request, createCommand(parts, request), context);
    },
    async start(request, context) {
      if (request.acceptDataLoss) await giveUpDisk(parts, request, context);
      return changeVm(parts, request, { kind: "vm-start", name: nameOf(request.name) }, context);
    },
    stop: (request, context) => changeVm(parts, request, { kind: "vm-stop", ...stopOf("vm", request) }, context),
    restart: (request, context) => changeVm(parts, request, { kind: "vm-restart", ...stopOf("vm", request) }, context),
    migrate: (request, context) => migrateVm(parts, request, context),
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
      yield* parts.sendDisk(request);
    },
    ...archiveHandlers(parts, (asked, command, context) => changeVm(parts, asked, command, context)),
    ...volumeHandlers(parts),
    pause: (request, context) => changeVm(parts, request, { kind: "vm-pause", name: nameOf(request.name) }, context),
    resume: (request, context) => changeVm(parts, request, { kind: "vm-resume", name: nameOf(request.name) }, context),
    delete: (request, context) => changeVm(parts, request, { kind: "vm-delete", name: nameOf(request.name) }, context),
    list: (request, context) => listKind(parts, "vm", request, context),
    get: ({ name, read }, context) => getNamed(parts, name, read, context),
    async plan(request, context) {
      const fresh = await readAs(parts, { consistent: true }, context);
      return { freshness: fresh, plan: JSON.stringify(planOf(parts, createCommand(parts, request))) };
    },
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
    async feed(request) {
      requireCluster(parts);
      return inputs.feed(request);
    },
  };
}

/** Converts the optional settings of a VM. They are validated when the command is applied. */
export function optionalFieldsOf({
  publish,
  restart,
  restartLimit,
  restartBackoffMs,
  bootDeadlineMs,
  health,
  labels,
  place,
  network,
  priority,
  preempt,
  startWithinMs,
  cloudInit,
  nics,
  folders,
  devices,
  cpu,
}: VmCreateRequest): Partial<VmSpec> {
  return {
    ...(publish.length === 0 ? {} : { publish: publish as unknown as NonNullable<VmSpec["publish"]> }),
    ...(restart === ""
      ? {}
      : { restart: { when: restart as "always", limit: restartLimit, backoffMs: restartBackoffMs || 1_000 } }),
    ...(bootDeadlineMs === 0 ? {} : { bootDeadlineMs }),
    ...(health === null ? {} : { health: checkOf(health) }),
    ...(labels.length === 0 ? {} : { labels }),
    ...(place === null ? {} : { place: placeOf(place) }),
    ...(network === null ? {} : { network: networkOf(network) }),
    ...(nics.length === 0 ? {} : { nics: nics.map(nicOf) }),
    ...(priority === 0 ? {} : { priority }),
    ...(preempt ? { preempt } : {}),
    ...(startWithinMs === 0 ? {} : { startWithinMs }),
    ...(cloudInit === null ? {} : { cloudInit: cloudInitOf(cloudInit) }),
    ...(folders.length === 0 ? {} : { folders: folders.map(({ name, path }) => ({ name, path })) }),
    ...(devices.length === 0 ? {} : { devices }),
    ...(cpu ? { cpu: cpu as "host" } : {}),
  };
}

function cloudInitOf(asked: AskedCloudInit): CloudInit {
  const { hostname, sshKeys, passwordHash, userData, networkConfig, metaData } = asked;
  if (/^\$[^$]+\$[^$]*\$?$/.test(passwordHash))
    throw new UserError("INVALID_ARGUMENT", "the hash of the password is incomplete, so it would become the password", {
      next: "Give all of it, as in /etc/shadow; `openssl passwd -6` prints one.",
    });
  return {
    ...(hostname === "" ? {} : { hostname }),
    ...(sshKeys.length === 0 ? {} : { sshKeys }),
    ...(passwordHash === "" ? {} : { passwordHash }),
    ...(userData === "" ? {} : { userData }),
    ...(networkConfig === "" ? {} : { networkConfig }),
    ...(metaData === "" ? {} : { metaData }),
  };
}

function networkOf({ bridge, address, gateway }: AskedNetwork): VmNetwork {
  return { bridge, ...(address === "" ? {} : { address }), ...(gateway === "" ? {} : { gateway }) };
}

function nicOf({ bridge, vlan, mac, addresses, gateways, dns }: AskedNic): Nic {
  return {
    ...(bridge === "" ? {} : { bridge }),
    ...(vlan === 0 ? {} : { vlan }),
    ...(mac === "" ? {} : { mac }),
    ...(addresses.length === 0 ? {} : { addresses }),
    ...(gateways.length === 0 ? {} : { gateways }),
    ...(dns.length === 0 ? {} : { dns }),
  };
}

function checkOf({ kind, text, port, path, argv, intervalMs, timeoutMs, threshold }: HealthCheckMessage): HealthCheck {
  const fields: Readonly<Record<string, object>> = {
    console: { text },
    tcp: { port },
    http: { port, path },
    exec: { argv },
  };
  const probe = { kind, ...fields[kind] } as HealthProbe;
  return { probe, intervalMs: intervalMs || 10_000, timeoutMs: timeoutMs || 2_000, threshold: threshold || 3 };
}

function placeOf({ strategy, label, near, apart, preferNear, preferApart }: AskedPlacement): PlacementPolicy {
  const named = label === "" ? {} : { label };
  return {
    strategy: (strategy || "most-available") as PlacementPolicy["strategy"],
    ...named,
    near,
    apart,
    preferNear,
    preferApart,
  };
}

/** What a create would do, and for an existing VM how it differs from the request. */
interface PlannedCreate extends Plan {
  readonly differences: readonly Difference[] | null;
}

/** Returns what a create would do now. A malformed request is refused as in a create. */
export function planOf(parts: VmServiceParts, command: Extract<VmCommand, { kind: "vm-create" }>): PlannedCreate {
  const { spec: asked, node, volumes = [] } = command;
  const imageDigest = asked.imageDigest ?? keptDigest(parts.replica.machine, asked);
  const pinned = pinImage(parts.replica.machine, imageDigest === undefined ? asked : { ...asked, imageDigest });
  const spec = volumes.reduce(withNewDisk, "accepted" in pinned ? asked : pinned);
  const problem = commandProblem(
    { kind: "vm-create", spec, uuid: "planned", start: true },
    levelOf(parts.replica.machine),
  );
  if (problem !== null) throw new UserError("INVALID_ARGUMENT", `the command is refused: ${problem}`);
  const vm = getVm(parts.replica.machine, spec.name);
  return {
    ...planVm(parts.replica.machine, spec, node),
    differences: vm === undefined ? null : differencesOf(vm, spec, asked.imageDigest),
  };
}

export function stopOf(kind: WorkloadKind, { name, force, graceMs }: VmStopRequest) {
  return { name: parseWorkload(kind, name), force, ...(graceMs === 0 ? {} : { graceMs }) };
}

/**
 * Returns the command that creates a VM. The uuid comes from the request id, so a repeated request creates no second
 * VM.
 */
function createCommand(parts: VmServiceParts, request: VmCreateRequest): Extract<VmCommand, { kind: "vm-create" }> {
  const { driver, cpus, memoryMib, diskMib, node, start } = request;
  if (driver !== "qemu" && driver !== "process" && driver !== "runner") {
    throw new UserError("INVALID_ARGUMENT", `there is no driver ${JSON.stringify(driver)}`, {
      next: "Use qemu, runner or process.",
    });
  }
  const spec: VmSpec = {
    name: parseWorkload("vm", request.name),
    driver: driver satisfies DriverName,
    cpus: cpus === 0 ? 1 : cpus,
    memoryMib: memoryMib === 0 ? defaultMemoryMib(parts.replica.machine, request) : memoryMib,
    diskMib,
    image: parseName(request.image === "" ? "default" : request.image, "image name"),
    ...(request.imageDigest === "" ? {} : { imageDigest: request.imageDigest }),
    ...optionalFieldsOf(request),
  };
  refuseTooSmall(spec);
  if (spec.cpu !== undefined) requireLevel(parts, processorLevel, "VMs can choose their processor");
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
  { replica }: VmServiceParts,
  name: string,
  index: number,
  consistent: boolean,
  here: VmHere = { pid: 0, doing: "" },
): Init<VmResponse> {
  const vm = getVm(replica.machine, name);
  const fresh = freshness(replica, consistent);
  if (vm === undefined) return { index, freshness: fresh };
  const owner = workerNames(replica.machine).get(vm.owner) ?? "";
  const view = vmView(replica.machine, vm, owner, here);
  // When a worker has lost a VM and restarts it, the record still says `running`.
  const observed = here.isUp === false && ranUnderFormerLease(replica.machine, vm) ? "pending" : view.observed;
  const advice = diskAdvice(replica.machine, vm);
  return { index, freshness: fresh, vm: { ...view, observed, doing: here.doing, advice } };
}
