/** `cluster failover`: the failover time of the whole cluster, and the leases that the workers have confirmed. */

import { UserError } from "../../../base/errors.ts";
import {
  failoverAfterOf,
  onLeaseLossOf,
  termsFor,
  usualLeaseMs,
} from "../../../core/state-machine/decisions/failover/lease-terms.ts";
import { failoverLimits, leaseLossActions } from "../../../core/state-machine/model/cluster/cluster-settings.ts";
import { listWorkers } from "../../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import type { FailoverTimes } from "../../../transport/messages.generated.ts";
import type { ServiceHandlers } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { executeAsked, readAs, type ServiceParts } from "../service-parts.ts";

export type FailoverHandlers = Pick<ServiceHandlers["cluster"], "getFailover" | "setFailover">;

export function failoverHandlers(parts: ServiceParts): FailoverHandlers {
  return {
    async getFailover(_request, context) {
      await readAs(parts, { consistent: true }, context);
      return timesOf(parts.groupMember.state);
    },
    async setFailover(asked, context) {
      const { afterMs, onLeaseLoss } = asked;
      if (onLeaseLoss !== "") {
        const action = leaseLossActions.find((one) => one === onLeaseLoss);
        if (action === undefined || afterMs !== 0)
          throw new UserError("INVALID_ARGUMENT", "on_lease_loss must be freeze or kill, and come without after_ms", {
            next: "Change one setting with each request.",
          });
        await readAs(parts, { consistent: true }, context);
        await executeAsked(parts, asked, { kind: "freeze-set", action }, context);
        return timesOf(parts.groupMember.state);
      }
      if (afterMs !== 0 && (afterMs < failoverLimits.leastMs || afterMs > failoverLimits.mostMs))
        throw new UserError("INVALID_ARGUMENT", `the failover time cannot be ${afterMs} ms`, {
          next: "Choose one from 5s to 1h.",
        });
      await readAs(parts, { consistent: true }, context);
      const command = { kind: "failover-set", afterMs } as const;
      await executeAsked(parts, asked, command, context);
      return timesOf(parts.groupMember.state);
    },
  };
}

function timesOf(state: ReplicatedState): Init<FailoverTimes> {
  const afterMs = failoverAfterOf(state);
  const wanted = afterMs === undefined ? undefined : termsFor(afterMs);
  const workers = listWorkers(state).flatMap(({ worker: { node, name } }) => {
    const lease = state.leases.get(node);
    if (lease?.held !== true) return [];
    const { leaseMs, killBudgetMs } = lease;
    return [{ name, leaseMs, killBudgetMs, isSettled: leaseMs === (wanted?.leaseMs ?? usualLeaseMs(lease)) }];
  });
  return {
    afterMs: afterMs ?? 0,
    ...wanted,
    onLeaseLoss: onLeaseLossOf(state),
    workers: workers.sort((one, other) => (one.name < other.name ? -1 : 1)),
  };
}
