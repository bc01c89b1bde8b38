/** Names who made a request, for the events of its entry. */

import { type UserRecord, userSubject } from "../model/access/credential-record.ts";
import { auditLevel, levelOf, liveMoveEventLevel, projectIdLevel } from "../model/level.ts";
import type { Command, Envelope } from "../model/commands.ts";
import type { Decision } from "../model/decision.ts";
import type { Happening } from "../model/records.ts";
import type { RequestOrigin } from "../model/access/request-origin.ts";
import { requesterOf, withoutRequester } from "../model/access/requester.ts";
import type { Text } from "../texts/phrase.ts";
import { phrase } from "../texts/wording.ts";
import { withVmUuid } from "./event-subject.ts";
import type { ReplicatedState } from "./state.ts";

export interface Author extends RequestOrigin {
  /** Name of the user, or `localAdministrator`. */
  readonly by: string;
  /** Id of the request as the client has sent it: `CLIENT/SEQUENCE`. */
  readonly request: string;
}

/** An administrator on the machine of a daemon, who needs no identity. No user can have this name. */
export const localAdministrator = "@local";

/** Returns null for requests of the cluster itself, and before the level that records authors. */
export function authorOf(
  state: ReplicatedState,
  {
    client,
    sequence,
    origin,
    command,
  }: Pick<Envelope, "client" | "sequence" | "origin"> & { readonly command?: Command },
): Author | null {
  const level = command?.kind === "cluster-init" ? (command.level ?? 1) : levelOf(state);
  if (level < auditLevel) return null;
  const requester = requesterOf(client);
  if (requester.kind === "node") return null;
  const by = requester.kind === "local" ? localAdministrator : nameOf(state, requester.number);
  return { by, request: `${withoutRequester(client)}/${sequence}`, ...origin };
}

/** The user may have been removed while the request was under way. */
function nameOf(state: ReplicatedState, number: number): string {
  const prefix = userSubject("");
  const isUser = (user: UserRecord | undefined): boolean => user?.number === number;
  const subject = state.credentials
    .keys()
    .find((key) => key.startsWith(prefix) && isUser(state.credentials.peek(key)?.user));
  return subject?.slice(prefix.length) ?? `user #${number}`;
}

/**
 * Returns the event of a request that has caused no other one: it changed something that has no events of its own, or
 * it was refused. Refusals of local administrators are left out, because scripts get many of them.
 */
export function eventsOfRequest(
  state: ReplicatedState,
  { command, projects = [], isCounted }: Envelope,
  decision: Decision,
  { by }: Author,
): readonly Happening[] {
  const eventWith = (text: Text): Happening =>
    withVmUuid(state, { kind: "access", what: command.kind, subject: subjectOfCommand(command), node: null, text });
  // Requests about keys are too many to have events.
  if (command.kind === "batch-begin") return [];
  if (!decision.accepted) {
    if (by === localAdministrator || isCounted === true) return [];
    const event = eventWith(phrase("request-refused", decision.code, decision.message));
    // A refusal for a user of another project may name that project. Dropping `project` hides it from the VM's team.
    const { project = "", ...withoutProject } = event;
    return [levelOf(state) < projectIdLevel || projects.includes(project) ? event : withoutProject];
  }
  // The first report after a live migration has no event, also without TLS, where it has an author.
  if (command.kind === "vm-report" && levelOf(state) >= liveMoveEventLevel) return [];
  // Trace commands get no event, because checkers send them every few seconds.
  return decision.writes.length === 0 || command.kind.startsWith("trace-") ? [] : [eventWith("")];
}

export function subjectOfCommand(command: Command): string {
  if ("spec" in command) return command.spec.name;
  return "name" in command ? command.name : "node" in command ? (command.node ?? "cluster") : "cluster";
}
