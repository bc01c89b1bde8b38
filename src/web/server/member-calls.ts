/** The call of the page of a machine, for what the mirror of the cluster does not have. */

import { UserError } from "../../base/errors.ts";
import { requireUserError } from "../../client/session/user-error.ts";
import type { ClusterEvent } from "../../transport/messages.generated.ts";
import type { MemberDetails } from "../cluster-data.ts";
import { lastValidation, networksOn } from "../views/member-pages.ts";
import type { Call, CallParts } from "./call.ts";
import { doubtAbout } from "../views/cluster-state.ts";

const mostEvents = 2_000;

async function details(parts: CallParts): Promise<MemberDetails> {
  const { session, fields } = parts;
  const node = fields.text("node");
  const [{ workers }, { networks }, { events, doubt }] = await Promise.all([
    session.read((daemon, options) => daemon.worker.list({}, options)),
    session.read((daemon, options) => daemon.cluster.listNetworks({}, options)),
    pastEvents(parts),
  ]);
  const worker = workers.find(({ nodeId }) => nodeId === node);
  if (worker === undefined) throw new UserError("NOT_FOUND", "this member is not a worker");
  if (worker.hidden.length > 0) throw new UserError("FORBIDDEN", "a user of projects does not see the machines");
  return {
    networks: networksOn(worker, networks, doubtAbout(parts.state, node)),
    validation: lastValidation(events, node),
    doubt,
  };
}

async function pastEvents({ session, signal }: CallParts): Promise<{ events: ClusterEvent[]; doubt: string }> {
  const request = { kinds: ["cluster", "worker"], latest: mostEvents };
  const events: ClusterEvent[] = [];
  let hasGap = false;
  try {
    for await (const message of session.stream((daemon) => daemon.cluster.history(request, { signal }))) {
      events.push(...message.events);
      hasGap ||= message.gap !== null;
    }
  } catch (error) {
    return { events, doubt: `The event log cannot be read: ${requireUserError(error).message}.` };
  }
  return { events, doubt: hasGap || events.length >= mostEvents ? "Not all earlier events are known." : "" };
}

export const memberCalls: Readonly<Record<string, Call>> = { "Member.Details": { is: "read", run: details } };
