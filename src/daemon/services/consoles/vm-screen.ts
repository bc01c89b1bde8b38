/** The screen of a VM, by the protocol of VNC. Any node accepts the request and forwards it to the worker of the VM. */

import { UserError } from "../../../base/errors.ts";
import type { VmExecChunk, VmVncRequest } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { titleOf } from "../../../base/workload-name.ts";
import type { ExecInputs } from "./exec-input.ts";
import { relayedStream } from "./relayed-stream.ts";
import { recorded } from "../logins/access-record.ts";
import { requireCluster } from "../service-parts.ts";
import { adoptedVm, type VmServiceParts } from "../vms/vm-service-parts.ts";
import { askOwner } from "./vm-streams.ts";

/** Connects a client with the screen. What it sends comes by `Feed`, as the stdin of a command does. */
export async function* screenOf(
  parts: VmServiceParts,
  inputs: ExecInputs,
  request: VmVncRequest,
  context: CallContext,
): AsyncIterable<Init<VmExecChunk>> {
  requireCluster(parts);
  const vm = await adoptedVm(parts, request.name);
  const { session } = request;
  if (vm.owner !== parts.self)
    return yield* askOwner(parts, vm, context, (owner, options) =>
      inputs.relay(session, owner, owner.vm.vnc(request, options)),
    );
  const screen = await (await parts.consoleOf(vm.uuid))?.openScreen?.();
  if (screen == null)
    throw new UserError("WRONG_STATE", `${titleOf(request.name)} has no screen now`, {
      node: parts.self,
      next: `Only VMs that run and boot from a disk image have one. For others: \`blixard vm console ${request.name}\`.`,
    });
  await recorded(parts, context, { what: "vm-vnc", subject: vm.spec.name }, () => screen).catch((error: unknown) => {
    screen.destroy();
    throw error;
  });
  yield* relayedStream(inputs, session, screen, context.signal);
}
