/** Handlers for the shutdown and the startup of the whole cluster. */

import { shutdownStatus } from "../../../core/state-machine/decisions/cluster/shutdown-status.ts";
import type { Name, NodeId } from "../../../core/state-machine/model/records.ts";
import type { ClusterShutdownCommand } from "../../../core/state-machine/model/cluster/shutdown-record.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import { presentBoot } from "../../../drivers/present-boot.ts";
import { surveyMembers, type SurveyParts } from "./member-survey.ts";
import { type Asked, executeAsked, memberTimeOf, readAs, type ServiceParts } from "../service-parts.ts";

export type ShutdownHandlers = Pick<ServiceHandlers["cluster"], "beginShutdown" | "beginStartup" | "getShutdown">;

export function shutdownHandlers(
  parts: ServiceParts & SurveyParts & { readonly self: { readonly id: NodeId } },
): ShutdownHandlers {
  const prepare = async (context: CallContext): Promise<void> => {
    await readAs(parts, { consistent: true }, context);
  };
  const execute = async (asked: Asked, command: ClusterShutdownCommand, context: CallContext) => {
    await executeAsked(parts, asked, command, context);
    return shutdownStatus(parts.groupMember.state);
  };
  return {
    async beginShutdown(asked, context) {
      await prepare(context);
      const survey = await surveyMembers(parts, memberTimeOf(context));
      const machines = survey.flatMap(({ id, name, status }) => {
        // Always include this machine: with no machine to wait for, the cluster would start again at once.
        const boot = id === parts.self.id ? presentBoot() : status?.boot;
        return boot === undefined ? [] : [{ node: id, name: name as Name, boot }];
      });
      return execute(asked, { kind: "cluster-shutdown", machines }, context);
    },
    async beginStartup(asked, context) {
      await prepare(context);
      return execute(asked, { kind: "cluster-startup" }, context);
    },
    async getShutdown({ read }, context) {
      return { freshness: await readAs(parts, read, context), ...shutdownStatus(parts.groupMember.state) };
    },
  };
}
