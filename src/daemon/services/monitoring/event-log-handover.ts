/** Copies the event log of a leaving voter to a remaining or new voter. After its removal, the node cannot send it. */

import { UserError } from "../../../base/errors.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import { eventFloor } from "../../../core/state-machine/state/events.ts";
import { allVoters, members } from "../../../core/raft/configuration.ts";
import { configurationInForce } from "../../../core/raft/state.ts";
import { succeeds } from "../../../base/os/expected-errors.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import { askNextVoters } from "../../membership/next-voters.ts";
import { memberTimeOf } from "../service-parts.ts";
import { copyEventLog, type EventLogParts } from "./event-log-service.ts";

type Removals = Pick<ServiceHandlers["cluster"], "removeMember" | "replaceMembers">;

export function withHandover(parts: EventLogParts, handlers: Removals): Removals {
  return {
    removeMember: async (asked, context) =>
      handlers.removeMember(asked, await handOver(parts, [asked.node], [], context)),
    replaceMembers: async (asked, context) =>
      handlers.replaceMembers(asked, await handOver(parts, asked.leaving, asked.entering, context)),
  };
}

/**
 * Lets a remaining voter copy the event log, and returns the context with the time that is left. Throws only while a
 * copy is in progress: a dead member, an older release or a full disk must not block a removal. The membership change
 * itself refuses unknown names.
 */
async function handOver(
  parts: EventLogParts,
  leaving: readonly string[],
  entering: readonly string[],
  context: CallContext,
): Promise<CallContext> {
  const { groupMember, requests } = parts;
  const { configuration } = configurationInForce(groupMember.raft);
  const nameOf = new Map(members(configuration).map(({ id, name }) => [id, name]));
  const named = (names: readonly string[]): readonly NodeId[] =>
    [...nameOf].filter(([id, name]) => names.includes(id) || names.includes(name)).map(([id]) => id);
  const losesVoter = allVoters(configuration).some(({ id }) => named(leaving).includes(id));
  // Until the state deletes events, every member has all of them.
  if (!losesVoter || eventFloor(groupMember.state) === 0) return context;
  const beganMs = requests.clock();
  const timeoutMs = memberTimeOf(context);
  const asked = askNextVoters(parts, {
    configuration,
    leaving: named(leaving),
    entering: named(entering),
    timeoutMs,
    copyHere: () => copyEventLog(parts, { deadlineMs: timeoutMs }),
    copyThere: ({ cluster }) => cluster.copyHistory({}),
  });
  const copying: string[] = [];
  const copies = [...asked].map(async ([id, answer]) => {
    const { isDone, isCopying } = (await answer) ?? {};
    if (isCopying) copying.push(nameOf.get(id) ?? id);
    if (!isDone) throw new Error(`${id} does not have the whole history`);
  });
  const isKept = await succeeds(Promise.any(copies), AggregateError);
  if (!isKept && copying.length > 0)
    throw new UserError("CHANGE_PENDING", `the history of events is still being copied to ${copying.join(", ")}`, {
      next: "Nothing was changed, and the copy goes on. Repeat the command in a moment.",
    });
  const { caller, signal, deadlineMs } = context;
  return { caller, signal, deadlineMs: Math.max(1, deadlineMs - (requests.clock() - beganMs)) };
}
