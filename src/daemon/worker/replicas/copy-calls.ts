/** What the owner's calls to the worker of a copy have in common (`copy-links.ts`, `successor-links.ts`). */

import { UserError } from "../../../base/errors.ts";
import { flag, withFlags } from "../../../base/flagged-text.ts";
import { type FoundCopy, tracedResync } from "../../../core/loops/copy-stamps.ts";
import { parseAddress } from "../../../transport/address.ts";
import type { Connection } from "../../../transport/client.ts";
import { knock } from "../../../transport/knock.ts";
import type { LinkCopyRequest, LinkCopyResponse } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import type { CopyTarget } from "../../../drivers/driver.ts";
import type { CopyFilled } from "../../../core/worker/vms/event.ts";
import type { DataRoutes } from "../../host/connections.ts";

/** Time for the other worker to accept a connection, or to check its disk. */
export const checkMs = 10_000;

export function foundBy({ stamp }: LinkCopyResponse, whole: boolean): CopyFilled["found"] {
  return stamp === "" ? undefined : tracedResync(JSON.parse(stamp) as FoundCopy, whole);
}

/** Returns the server that a step has started. */
export function serverIn({ link, host, port, key, base }: LinkCopyResponse) {
  return { link, host, port, key, base };
}

/** Completes the host of `server`. Throws if its port accepts no connection, because QEMU blocks while it connects. */
export async function reachServer(peer: Connection, server: CopyTarget, routes: DataRoutes): Promise<CopyTarget> {
  const host = server.host || parseAddress(peer.address).host;
  if ((await knock(host, server.port, checkMs)) === "accepted") return { ...server, host };
  routes.noteBlocked(host);
  throw new UserError("UNREACHABLE", `${host} accepts no connection at port ${server.port}`, {
    next: withFlags`Open the ports of ${flag("disk-ports")} between the workers.`,
  });
}

/** Runs a step that copies a volume. It needs no time limit here: the other worker ends it if it does not advance. */
export function longStep(
  peer: Connection,
  step: Init<LinkCopyRequest>,
  signal: AbortSignal,
  timeoutMs = Infinity,
): Promise<LinkCopyResponse> {
  signal.throwIfAborted();
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason as Error);
    signal.addEventListener("abort", abort, { once: true });
    peer.vm
      .linkCopy(step, { timeoutMs })
      .then(resolve, reject)
      .finally(() => signal.removeEventListener("abort", abort));
  });
}

/** Returns the function that asks the other worker whether the server of this link, and its disk, still work. */
export function checkOf(peer: Connection, uuid: string, link: string): () => Promise<unknown> {
  return () => peer.vm.linkCopy({ step: "check", uuid, link }, { timeoutMs: checkMs });
}
