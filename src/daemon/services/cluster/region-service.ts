/** The preferred leader: one voter, or any voter of a region. */

import { UserError } from "../../../base/errors.ts";
import { preferredRegionOf, regionLabel, regionOf } from "../../../core/state-machine/decisions/cluster/region.ts";
import { committedConfiguration } from "../../../core/raft/state.ts";
import type { PreferLeaderRequest, PreferLeaderResponse } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { MemberChanges } from "../../membership/member-changes.ts";
import { oneTimeEnvelope } from "../../requests/one-time-envelope.ts";
import { requireCluster, type ServiceParts, timeoutOf } from "../service-parts.ts";

export async function preferLeader(
  parts: ServiceParts,
  changes: MemberChanges,
  { node, region }: PreferLeaderRequest,
  context: CallContext,
): Promise<PreferLeaderResponse> {
  const { groupMember, requests } = parts;
  const timeoutMs = timeoutOf(context);
  const setRegion = (wanted: { readonly region?: string }): Promise<unknown> =>
    requests.execute(oneTimeEnvelope({ kind: "region-prefer", ...wanted }), timeoutMs);
  if (region === "") {
    const prefer = () => changes.prefer(node === "" ? null : node, timeoutMs);
    // The first call validates the node. The leader may undo it while a region is preferred, so it is then repeated.
    let changed = await prefer();
    if (preferredRegionOf(groupMember.state) !== "") {
      await setRegion({});
      // The leader may have appended a last preference behind that entry. A further entry commits it.
      changed = await setRegion({}).then(prefer);
    }
    return { nodeId: changed.id ?? "", configurationIndex: changed.index, region };
  }
  if (node !== "") throw new UserError("INVALID_ARGUMENT", "a node and a region cannot be combined");
  requireCluster(parts);
  await requests.linearize(timeoutMs);
  const { configuration, index } = committedConfiguration(groupMember.raft);
  if (!configuration.voters.some(({ id }) => regionOf(groupMember.state, id) === region))
    throw new UserError("NOT_FOUND", `no voter is in the region ${JSON.stringify(region.slice(0, 70))}`, {
      next: `Give a voter there the label with \`blixard worker register --label ${regionLabel}NAME\`.`,
    });
  await setRegion({ region });
  return { nodeId: "", configurationIndex: index, region };
}
