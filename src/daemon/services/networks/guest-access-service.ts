/** `cluster guest-access`: what guests on the user network reach of the nodes. */

import { UserError } from "../../../base/errors.ts";
import { guestAccessOf } from "../../../core/state-machine/decisions/networks/guest-access.ts";
import { guestWallLevel, levelOf } from "../../../core/state-machine/model/level.ts";
import { exceptionText, parseException } from "../../../core/state-machine/model/networks/guest-access.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { members } from "../../../core/raft/configuration.ts";
import { committedConfiguration } from "../../../core/raft/state.ts";
import type { GuestAccess } from "../../../transport/messages.generated.ts";
import type { ServiceHandlers } from "../../../transport/service.ts";
import { executeAsked, readAs, requireLevel, type ServiceParts } from "../service-parts.ts";

export type GuestAccessHandlers = Pick<ServiceHandlers["cluster"], "getGuestAccess" | "setGuestAccess">;

export function guestAccessHandlers(parts: ServiceParts): GuestAccessHandlers {
  const { groupMember } = parts;
  return {
    async getGuestAccess(_request, context) {
      await readAs(parts, { consistent: true }, context);
      return viewOf(groupMember.state);
    },
    async setGuestAccess(asked, context) {
      const allow = asked.allow.map(parseException);
      const remove = asked.remove.map(parseException);
      await readAs(parts, { consistent: true }, context);
      requireLevel(parts, guestWallLevel, "guests are kept from the other nodes");
      const names = members(committedConfiguration(groupMember.raft).configuration).map(({ name }) => name);
      const stranger = allow.find(({ node }) => node !== undefined && !names.includes(node));
      if (stranger !== undefined)
        throw new UserError("NOT_FOUND", `the cluster has no node ${stranger.node}`, {
          next: "See `blixard cluster status`.",
        });
      const command = {
        kind: "guest-access",
        ...(allow.length > 0 && { allow: allow.map(exceptionText) }),
        ...(remove.length > 0 && { remove: remove.map(exceptionText) }),
        ...(asked.enforce && { enforces: true as const }),
      } as const;
      await executeAsked(parts, asked, command, context);
      await readAs(parts, { consistent: true }, context);
      return viewOf(groupMember.state);
    },
  };
}

function viewOf(state: ReplicatedState): GuestAccess {
  const { allowed = [], trialUntilMs = 0 } = guestAccessOf(state);
  const isDue = Date.now() >= trialUntilMs;
  return { allowed, isEnforced: isDue && levelOf(state) >= guestWallLevel, trialUntilMs: isDue ? 0 : trialUntilMs };
}
