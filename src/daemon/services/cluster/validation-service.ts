/** Handlers for the runs of `cluster validate` (`core/state-machine/model/cluster/validation-record.ts`). */

import { parseName } from "../../../core/state-machine/model/names.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import type {
  ValidationCommand,
  ValidationOutcome,
} from "../../../core/state-machine/model/cluster/validation-record.ts";
import { leftTestGuests, validationOf } from "../../../core/state-machine/state/validation.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import { oneTimeEnvelope } from "../../requests/one-time-envelope.ts";
import { type Asked, hashedEnvelope, readAs, requireCluster, type ServiceParts, timeoutOf } from "../service-parts.ts";
import { probeNode, type ProbeParts } from "./node-probe.ts";

export type ValidationHandlers = Pick<
  ServiceHandlers["cluster"],
  "beginValidation" | "continueValidation" | "endValidation" | "getValidation" | "probeNode"
>;

export function validationHandlers(
  parts: ServiceParts & ProbeParts & { readonly resolveNode: (node: string) => NodeId },
): ValidationHandlers {
  /** Without `asked`, the entry has no author, and so no event. */
  const execute = <Value>(asked: Asked | null, command: ValidationCommand, context: CallContext) => {
    requireCluster(parts);
    const envelope = asked === null ? oneTimeEnvelope(command) : hashedEnvelope(parts, asked, command, context);
    return parts.requests.execute<Value>(envelope, timeoutOf(context));
  };
  return {
    async beginValidation(asked, context) {
      const { run, worker, cutsPower, network } = asked;
      const command: ValidationCommand = {
        kind: "validation-begin",
        run,
        ...(worker !== "" && { worker: parts.resolveNode(worker) }),
        ...(cutsPower && { cutsPower }),
        ...(network !== "" && { network: parseName(network, "network name") }),
      };
      return (await execute<{ network: string }>(asked, command, context)).value;
    },
    async continueValidation({ run, fencedUuid: uuid, freezes }, context) {
      await execute(
        null,
        uuid === ""
          ? { kind: "validation-renew", run }
          : { kind: "validation-fence", run, uuid, ...(freezes && { freezes }) },
        context,
      );
      return {};
    },
    async endValidation(asked, context) {
      const { run, outcome, summary, isIncomplete } = asked;
      const end = { kind: "validation-end", run, outcome: outcome as ValidationOutcome, summary } as const;
      await execute(asked, { ...end, ...(isIncomplete && { isIncomplete }) }, context);
      return {};
    },
    async getValidation(_asked, context) {
      await readAs(parts, { consistent: true }, context);
      const { state } = parts.groupMember;
      return {
        run: validationOf(state)?.run ?? "",
        leftGuests: leftTestGuests(state).map(({ spec }) => spec.name),
      };
    },
    probeNode: (asked, context) => probeNode(parts, asked, context),
  };
}
