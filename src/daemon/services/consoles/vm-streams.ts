/**
 * Commands in VMs, and input to their consoles. Any node accepts these requests and forwards them to the worker of the
 * VM.
 */

import { UserError } from "../../../base/errors.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import type { Connection, StreamOptions } from "../../../transport/client.ts";
import type { VmExecChunk, VmExecRequest, VmTypeRequest } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import type { GuestOutput } from "../../../drivers/driver.ts";
import { callAndClose, streamAndClose } from "../../host/member-call.ts";
import type { GuestConsole } from "../../worker/local-vms.ts";
import { type ConsoleRecords, recordedStream } from "../logins/access-record.ts";
import type { ExecInputs } from "./exec-input.ts";
import { requireHostAccess } from "./host-access.ts";
import { requireCluster, timeoutOf } from "../service-parts.ts";
import { adoptedVm, type VmServiceParts } from "../vms/vm-service-parts.ts";
import { kindOf, shortName, titleOf } from "../../../base/workload-name.ts";

type Chunks<Chunk> = AsyncIterable<Init<Chunk>>;

/**
 * Runs a command in a guest on any worker. The command is killed when the client disconnects or the time limit is
 * reached.
 */
export async function* execOf(
  parts: VmServiceParts,
  inputs: ExecInputs,
  request: VmExecRequest,
  context: CallContext,
): Chunks<VmExecChunk> {
  requireCluster(parts);
  const vm = await adoptedVm(parts, request.name);
  requireHostAccess(context.caller, vm.spec.driver);
  const { session } = request;
  if (vm.owner !== parts.self)
    return yield* askOwner(parts, vm, context, (owner, options) =>
      inputs.relay(session, owner, owner.vm.exec(request, options)),
    );
  const handle = await parts.consoleOf(vm.uuid);
  if (handle === undefined || vm.observed !== "running") {
    const next = `See \`blixard vm status ${request.name}\`.`;
    // After a reboot of its worker, the record of a VM still says `running` until the VM runs again.
    const observed = vm.observed === "running" ? "not up yet" : vm.observed;
    throw new UserError("WRONG_STATE", `${titleOf(request.name)} is ${observed}, so no command can run in it`, {
      node: parts.self,
      next,
    });
  }
  // An error may quote the command.
  const access = { what: "vm-exec", subject: vm.spec.name, hidesReason: () => true };
  yield* recordedStream(parts, context, access, () => execHere(parts, inputs, handle, request, context));
}

async function* execHere(
  parts: VmServiceParts,
  inputs: ExecInputs,
  handle: GuestConsole,
  request: VmExecRequest,
  context: CallContext,
): AsyncIterable<Init<VmExecChunk>> {
  const { argv, timeoutMs, session } = request;
  const late = timeoutMs === 0 ? null : AbortSignal.timeout(timeoutMs);
  const signal = late === null ? context.signal : AbortSignal.any([context.signal, late]);
  try {
    yield* inputs.serve(session, (input) => outputOf(handle.exec(argv, signal, input), session !== ""));
  } catch (error) {
    if (late?.aborted !== true) throw error;
    throw new UserError(
      "TIMEOUT",
      `the command in ${titleOf(request.name)} did not end within ${timeoutMs} ms and was ended`,
      { node: parts.self },
    );
  }
}

/** Converts the output of a command. `feedable`: the client may send stdin from now on. */
async function* outputOf(pieces: AsyncIterable<GuestOutput>, feedable: boolean): Chunks<VmExecChunk> {
  if (feedable) yield { feedable };
  for await (const piece of pieces)
    yield piece.kind === "exit" ? { ended: true, code: piece.code } : { [piece.kind]: piece.data };
}

/** Types text at the console of a VM on any worker. */
export async function typeAt(
  parts: VmServiceParts,
  records: ConsoleRecords,
  request: VmTypeRequest,
  context: CallContext,
): Promise<void> {
  const vm = await adoptedVm(parts, request.name);
  requireHostAccess(context.caller, vm.spec.driver);
  if (vm.owner === parts.self) {
    const handle = await runningHere(parts, vm);
    return records.record(parts, context, vm, async () => handle.type(request.data));
  }
  await callOwner(parts, vm, context, (owner) => owner.vm.type(request));
}

async function runningHere(parts: VmServiceParts, vm: VmRecord): Promise<GuestConsole> {
  const handle = await parts.consoleOf(vm.uuid);
  if (handle !== undefined && vm.observed !== "paused") return handle;
  const { name } = vm.spec;
  throw new UserError("WRONG_STATE", `${titleOf(name)} is ${vm.observed} and cannot receive input`, {
    node: parts.self,
    next: `See \`blixard vm status ${name}\`.`,
  });
}

function dialOwner(parts: VmServiceParts, vm: VmRecord, context: CallContext): Connection {
  if (vm.owner === "")
    throw new UserError("WRONG_STATE", `no worker has ${titleOf(vm.spec.name)}, so there is nothing to read`, {
      next: `See \`blixard ${kindOf(vm.spec.name)} status ${shortName(vm.spec.name)}\`.`,
    });
  const owner = parts.dialNode(vm.owner, timeoutOf(context), context.caller);
  if (owner !== null) return owner;
  throw new UserError("UNREACHABLE", `${titleOf(vm.spec.name)} is on node ${vm.owner}, whose address is not known`);
}

/** Sends a request to the worker of the VM. */
export async function callOwner<T>(
  parts: VmServiceParts,
  vm: VmRecord,
  context: CallContext,
  ask: (owner: Connection) => Promise<T>,
): Promise<T> {
  return callAndClose(dialOwner(parts, vm, context), ask);
}

/** Opens a stream to the worker of the VM and returns its messages. It ends when the client has gone. */
export async function* askOwner<Chunk>(
  parts: VmServiceParts,
  vm: VmRecord,
  context: CallContext,
  ask: (owner: Connection, options: StreamOptions) => AsyncIterable<Chunk>,
): AsyncIterable<Chunk> {
  yield* streamAndClose(dialOwner(parts, vm, context), (owner) => ask(owner, { signal: context.signal }));
}
