/** A tunnel to the SSH server of a guest. Any node accepts the request and forwards it to the worker of the VM. */

import { once } from "node:events";
import type { Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { UserError } from "../../../base/errors.ts";
import { hostOf } from "../../../base/ip-address.ts";
import { titleOf } from "../../../base/workload-name.ts";
import { isOnUserNetwork, macOf, nicsOf, portNic } from "../../../core/state-machine/model/networks/nic.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { builtInImage } from "../../../core/state-machine/model/vms/image-record.ts";
import { ignore } from "../../../base/os/expected-errors.ts";
import type { VmExecChunk, VmSshRequest } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { connectOnBridge } from "../../../drivers/qemu/network/bridge-port.ts";
import { recorded } from "../logins/access-record.ts";
import type { ExecInputs } from "./exec-input.ts";
import { requireCluster } from "../service-parts.ts";
import { relayedStream } from "./relayed-stream.ts";
import { adoptedVm, vmNamed, type VmServiceParts } from "../vms/vm-service-parts.ts";
import { askOwner } from "./vm-streams.ts";

const sshPort = 22;
/** An emulated guest needs seconds to start a process for a connection. */
const greetingMs = 20_000;
const retryMs = 1_000;

export async function* sshOf(
  parts: VmServiceParts,
  inputs: ExecInputs,
  request: VmSshRequest,
  context: CallContext,
): AsyncIterable<Init<VmExecChunk>> {
  requireCluster(parts);
  const { name, uuid, session, waitMs } = request;
  const vm = await adoptedVm(parts, name);
  if (uuid !== "" && uuid !== vm.uuid)
    throw new UserError("CONFLICT", `${titleOf(name)} is another VM than the one that had this name`, {
      next: "Renew your settings for ssh with `blixard vm ssh --config`.",
    });
  if (nicsOf(vm.spec).length === 0)
    throw new UserError("WRONG_STATE", `${titleOf(name)} has no network interface`, {
      next: `Use \`blixard vm exec ${name}\` or \`blixard vm console ${name}\`.`,
    });
  if (vm.owner === "") throw notRunning(vm);
  if (vm.owner !== parts.self)
    return yield* askOwner(parts, vm, context, (owner, options) =>
      inputs.relay(session, owner, owner.vm.ssh(request, options)),
    );
  const guest = await recorded(parts, context, { what: "vm-ssh", subject: name }, () =>
    connectInTime(parts, vm, waitMs, context.signal),
  );
  yield* relayedStream(inputs, session, guest, context.signal);
}

/** Retries for up to `waitMs`, because the guest may still be booting. */
async function connectInTime(parts: VmServiceParts, vm: VmRecord, waitMs: number, signal: AbortSignal) {
  const { name } = vm.spec;
  const endMs = performance.now() + waitMs;
  for (;;) {
    const now = vmNamed(parts, name);
    if (now.uuid !== vm.uuid || now.owner !== parts.self || now.desired !== "running") throw notRunning(now);
    let reason = "it does not run yet";
    for (const way of await waysTo(parts, now, signal)) {
      const found = await greeted(way).catch(({ message }: Error) => message);
      if (typeof found !== "string") return found;
      reason = found;
    }
    // The built-in guest starts no server of its own.
    const isBuiltIn = now.spec.image === builtInImage && now.spec.boot === undefined;
    const isHopeless = isBuiltIn && now.observed === "running" && now.observedGeneration === now.generation;
    if (isHopeless || performance.now() + retryMs >= endMs || signal.aborted)
      throw new UserError("DRIVER_FAILED", `no SSH server of ${titleOf(name)} answers at port 22: ${reason}`, {
        node: parts.self,
        next: isBuiltIn
          ? `The built-in image has no SSH server. Use \`blixard vm exec ${name}\` or \`blixard vm console ${name}\`.`
          : `Look at the guest with \`blixard vm console ${name}\`.`,
      });
    await delay(retryMs);
  }
}

/** Returns the ways to connect to the SSH port. None of them can reach another host than this guest. */
async function waysTo(parts: VmServiceParts, vm: VmRecord, signal: AbortSignal): Promise<(() => Promise<Socket>)[]> {
  const { spec, uuid } = vm;
  const connectUserPort = (await parts.consoleOf(uuid))?.connectUserPort;
  if (connectUserPort === undefined) return [];
  const nics = nicsOf(spec).map((nic, index) => ({ ...nic, mac: macOf(nic, index, uuid) }));
  const bridged = nics.filter(({ bridge }) => bridge !== undefined);
  const fixed = bridged.flatMap(({ addresses = [] }) => addresses);
  const addresses = [...new Set([...fixed, ...(vm.addresses?.found ?? [])].map(hostOf))];
  const claimed = { addresses, macs: bridged.map(({ mac }) => mac) };
  return [
    ...(portNic(spec) === undefined ? [] : [() => parts.networks.reach(spec, sshPort, signal)]),
    ...(nics.some(isOnUserNetwork) ? [() => connectUserPort(sshPort)] : []),
    ...(bridged.length === 0 ? [] : [() => connectOnBridge(parts.runDirectory(uuid), claimed, sshPort)]),
  ];
}

/** Resolves when the guest has sent something, which stays in the socket. */
async function greeted(connect: () => Promise<Socket>): Promise<Socket> {
  const socket = await connect();
  const signal = AbortSignal.timeout(greetingMs);
  if (socket.readableLength === 0 && socket.readable)
    await once(socket, "readable", { signal }).catch(ignore("AbortError", "ECONNRESET"));
  if (socket.readableLength > 0) return socket;
  socket.destroy();
  throw new Error(signal.aborted ? "the guest is silent" : "the guest refuses the connection");
}

function notRunning({ spec: { name }, observed }: VmRecord): UserError {
  return new UserError("WRONG_STATE", `${titleOf(name)} is ${observed}, so no SSH connection reaches it`, {
    next: `See \`blixard vm status ${name}\`.`,
  });
}
