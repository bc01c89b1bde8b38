/** What `cluster validate` must know about the machine of a member. */

import { readdir, readFile } from "node:fs/promises";
import { UserError } from "../../../base/errors.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import { fallBack } from "../../../base/os/expected-errors.ts";
import { machineIdentity } from "../../../base/os/machine-identity.ts";
import type { ProbeNodeRequest, ProbeNodeResponse } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { presentBoot } from "../../../drivers/present-boot.ts";
import { leaseClock, wallClock } from "../../host/clocks.ts";
import type { DaemonConfig } from "../../host/config.ts";
import type { DialNode } from "../../host/connections.ts";
import { callAndClose } from "../../host/member-call.ts";
import { recentLogLines } from "../../host/recent-log.ts";
import type { Reload } from "../../host/reload.ts";
import type { DataNetwork } from "../../membership/data-network.ts";
import { timeoutOf } from "../service-parts.ts";
import { measureLink } from "./link-measurement.ts";

export interface ProbeParts {
  readonly self: { readonly id: NodeId };
  readonly config: Pick<DaemonConfig, "failover">;
  readonly reload: Reload;
  readonly dialNode: DialNode;
  readonly dataNetwork: Pick<DataNetwork, "dialOnly">;
}

export async function probeNode(
  parts: ProbeParts,
  request: ProbeNodeRequest,
  context: CallContext,
): Promise<Init<ProbeNodeResponse>> {
  const { nodeId, withCeph, withLog, measureTo } = request;
  if (nodeId !== "" && nodeId !== parts.self.id) return askMember(parts, request, context);
  return {
    boot: presentBoot(),
    machine: machineIdentity(),
    timeMs: wallClock(),
    leaseClockMs: leaseClock(),
    // Unlike `performance.now`, this reading of the same clock does not begin anew with the daemon.
    monotonicMs: Number(process.hrtime.bigint() / 1_000_000n),
    driftPermille: parts.config.failover.driftPermille,
    ...(withCeph && { cephDaemons: await cephDaemons() }),
    ...(withLog && { log: recentLogLines(), settings: parts.reload.settings.settings }),
    ...(measureTo !== "" && { links: await measureLinks(parts, measureTo) }),
  };
}

async function measureLinks({ dialNode, dataNetwork }: ProbeParts, node: NodeId) {
  return [await measureLink(dialNode, node), await measureLink((to, ms) => dataNetwork.dialOnly(to, ms), node)];
}

async function askMember(parts: ProbeParts, request: ProbeNodeRequest, context: CallContext) {
  const member = parts.dialNode(request.nodeId, timeoutOf(context), context.caller);
  if (member === null)
    throw new UserError("NOT_FOUND", "no member has this id", { next: "See `blixard cluster members`." });
  return callAndClose(member, ({ cluster }) => cluster.probeNode({ ...request, nodeId: "" }));
}

/** Also finds those in containers, as cephadm and Rook start them. */
async function cephDaemons(): Promise<readonly string[]> {
  const found = new Set<string>();
  for (const pid of (await readdir("/proc")).filter((name) => /^\d+$/.test(name))) {
    const program = (
      await readFile(`/proc/${pid}/comm`, "latin1").catch(fallBack("", "process-ended", "denied"))
    ).trim();
    if (/^(?:ceph-(?:mon|osd|mgr|mds)|crimson-osd|radosgw)$/.test(program)) found.add(program);
  }
  return [...found].sort();
}
