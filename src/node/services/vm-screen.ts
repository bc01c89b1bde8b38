/** The screen of a VM, by the protocol of VNC. Any node accepts the request and forwards it to the worker of the VM. */

import type { Duplex } from "node:stream";
import { UserError } from "../../base/errors.ts";
import type { VmExecChunk, VmVncRequest } from "../../transport/messages.generated.ts";
import type { CallContext } from "../../transport/service.ts";
import type { Init } from "../../transport/wire.ts";
import { titleOf } from "../../base/workload-name.ts";
import type { ExecInput, ExecInputs } from "./exec-input.ts";
import { requireCluster } from "./service-parts.ts";
import { vmNamed, type VmServiceParts } from "./vm-service-parts.ts";
import { askOwner } from "./vm-streams.ts";

/** Connects a client with the screen. What it sends comes by `Feed`, as the stdin of a command does. */
export async function* screenOf(
  parts: VmServiceParts,
  inputs: ExecInputs,
  request: VmVncRequest,
  context: CallContext,
): AsyncIterable<Init<VmExecChunk>> {
  requireCluster(parts);
  const vm = vmNamed(parts, request.name);
  const { session } = request;
  if (vm.owner !== parts.self)
    return yield* askOwner(parts, vm, context, (owner, options) =>
      inputs.relay(session, owner, owner.vm.vnc(request, options)),
    );
  const screen = await parts.handleOf(vm.uuid)?.openScreen?.();
  if (screen == null)
    throw new UserError("WRONG_STATE", `${titleOf(request.name)} has no screen now`, {
      node: parts.self,
      next: `Only VMs that run and boot from a disk image have one. For others: \`blixard vm console ${request.name}\`.`,
    });
  context.signal.addEventListener("abort", () => screen.destroy(), { once: true });
  yield* inputs.serve(session, (input) => relay(screen, input));
}

async function* relay(screen: Duplex, input: ExecInput | undefined): AsyncIterable<Init<VmExecChunk>> {
  const sending = input === undefined ? Promise.resolve() : send(screen, input);
  sending.catch((error: Error) => screen.destroy(error));
  try {
    yield { feedable: true };
    for await (const stdout of screen) yield { stdout: stdout as Buffer };
  } finally {
    screen.destroy();
  }
}

async function send(screen: Duplex, input: ExecInput): Promise<void> {
  for (let data = await input.next(); data !== null; data = await input.next()) {
    const bytes = Buffer.from(data);
    await new Promise<void>((resolve, reject) => screen.write(bytes, (error) => (error ? reject(error) : resolve())));
  }
  screen.end();
}
