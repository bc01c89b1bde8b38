/** Dependencies and helper functions of all gRPC services of the daemon. */

import { randomUUID } from "node:crypto";
import { UserError } from "../../base/errors.ts";
import { hungDaemonMs, responseReserveMs } from "../../base/time-limits.ts";
import { isObject } from "../../core/state-machine/model/check-value.ts";
import type { Command, Envelope } from "../../core/state-machine/model/commands.ts";
import { levelOf, levelTooLow } from "../../core/state-machine/model/level.ts";
import { hashRequest } from "../../core/state-machine/tables/request-hash.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import type { ObjectKind } from "../../core/state-machine/state/versions.ts";
import type { Freshness, Read, RequestId, Expected } from "../../transport/messages.generated.ts";
import type { CallContext } from "../../transport/service.ts";
import type { Init } from "../../transport/wire.ts";
import type { Caller } from "../../transport/access/caller.ts";
import { withOrigin } from "../requests/client-envelope.ts";
import { clientIdOf } from "../requests/client-id.ts";
import type { Attempts } from "../../core/loops/attempts.ts";
import type { Followers } from "../requests/followers.ts";
import type { Requests } from "../requests/requests.ts";
import { freshness, needsLeader } from "../requests/freshness.ts";
import type { Shards } from "../shards/shards.ts";
import { type Expectation, expectationLevel } from "../../core/state-machine/model/expectation.ts";
import type { Refused } from "../../core/state-machine/model/decision.ts";
import {
  expectationRefusal,
  otherVersionRefusal,
  otherWorkloadRefusal,
} from "../../core/state-machine/decisions/access/expectation.ts";
import { findReply } from "../../core/state-machine/state/session.ts";
import { phrasedError } from "../../core/state-machine/texts/wording.ts";
import { readAgainAdvice } from "../../core/state-machine/model/expectation.ts";

export interface ServiceParts {
  readonly groupMember: GroupMember;
  readonly requests: Requests;
  readonly attempts: Attempts;
  readonly clusterId: () => string;
  /** Epoch of the cluster; grows with each recovery from a lost quorum. */
  readonly epoch: () => number;
  readonly followers: Followers;
  readonly shards: Shards;
}

/** Returns the time limit for work on a call. */
export function timeoutOf(context: Pick<CallContext, "deadlineMs">): number {
  return Math.max(1, context.deadlineMs - responseReserveMs(context.deadlineMs));
}

/** Returns the time for a member whose answer a call can do without. The call needs the rest for its other work. */
export function memberTimeOf(context: Pick<CallContext, "deadlineMs">): number {
  return Math.ceil(Math.min(hungDaemonMs, timeoutOf(context) / 2));
}

/** A request that changes the state and therefore has an id. */
export interface Asked {
  readonly request: RequestId | null;
  readonly expected?: Expected | null;
}

/** Commits the command of a request within the time of its call. Throws if the state machine refuses it. */
export async function executeAsked<Value>(parts: ServiceParts, asked: Asked, command: Command, context: CallContext) {
  const envelope = await withExpectation(parts, hashedEnvelope(parts, asked, command, context), asked, context);
  const result = await parts.requests.execute<Value>(envelope, timeoutOf(context));
  context.noteEntry?.(result.index);
  return result;
}

async function withExpectation(parts: ServiceParts, envelope: Envelope, asked: Asked, context: CallContext) {
  const expected = expectationOf(asked);
  if (expected === undefined) return envelope;
  if (levelOf(parts.groupMember.state) >= expectationLevel) return { ...envelope, expected };
  // The log cannot check it yet. This check misses only a change between now and the entry.
  await parts.requests.linearize(timeoutOf(context));
  const { state } = parts.groupMember;
  if (findReply(state, envelope, 0) === undefined) throwRefusal(expectationRefusal(state, envelope.command, expected));
  return envelope;
}

/** Commits a command that precedes the main one of a request. It has its own id, and the same expectation. */
export function executeStep(parts: ServiceParts, { expected = null }: Asked, command: Command, context: CallContext) {
  const request = { client: randomUUID(), sequence: 1, acknowledged: 1, opened: null };
  return executeAsked(parts, { request, expected }, command, context);
}

function expectationOf({ expected }: Asked): Expectation | undefined {
  const { absent = false, uuid = "", version = "" } = expected ?? {};
  if (!absent && uuid === "" && version === "") return undefined;
  return { ...(absent && { isAbsent: true }), ...(uuid !== "" && { uuid }), ...(version !== "" && { version }) };
}

/** For work outside the log: throws if the workload with this name has another uuid. An empty one allows each. */
export function requireUuid({ groupMember }: Pick<ServiceParts, "groupMember">, name: string, uuid = ""): void {
  throwRefusal(otherWorkloadRefusal(groupMember.state, name, uuid || undefined));
}

/** The same for the version of an object. */
export function requireVersion({ groupMember }: ServiceParts, kind: ObjectKind, name: string, asked: Asked): void {
  throwRefusal(otherVersionRefusal(groupMember.state, kind, name, expectationOf(asked)?.version));
}

function throwRefusal(refusal: Refused | null): void {
  if (refusal === null) return;
  const { code, message } = refusal;
  throw phrasedError(code, message, code === "OBJECT_CHANGED" ? { next: readAgainAdvice } : {});
}

/**
 * Wraps a command in an envelope, with a hash of the whole request. With the hash the cluster detects that a request id
 * is used for two different requests.
 */
export function hashedEnvelope(
  { groupMember }: ServiceParts,
  { request, ...asked }: Asked,
  command: Command,
  { caller }: Pick<CallContext, "caller">,
): Envelope {
  const envelope = withOrigin(groupMember.state, envelopeOf(request, command, caller), caller);
  const subject = "spec" in command ? command.spec.name : "name" in command ? command.name : "";
  return { ...envelope, request: hashRequest(`${command.kind} ${subject} ${messageText(asked)}`) };
}

/**
 * Wraps a command in an envelope with the session of the caller and the sequence number. Without a hash this is
 * sufficient for key-value operations, which contain the whole request.
 */
export function envelopeOf(request: RequestId | null, command: Command, caller: Caller): Envelope {
  if (request === null || request.client === "" || request.sequence < 1) {
    throw new UserError("INVALID_ARGUMENT", "the request has no id, so it could not be repeated safely", {
      next: "Send `request` with a client id and a sequence from 1 on.",
    });
  }
  const { sequence, acknowledged, opened } = request;
  const client = clientIdOf(caller, request.client);
  return { client, sequence, acknowledged: Math.max(1, acknowledged), ...(opened === null ? {} : { opened }), command };
}

/** Throws if this node belongs to no cluster. */
export function requireCluster(parts: ServiceParts): void {
  if (parts.clusterId() !== "") return;
  throw new UserError("NOT_INITIALIZED", "this node is not in a cluster yet", {
    node: parts.groupMember.raft.self,
    next: "Run `blixard cluster init` on the first node, `blixard cluster join` on every other.",
  });
}

/** Throws if the cluster is at an older level. `what` says what it can do from this level on. */
export function requireLevel(parts: ServiceParts, level: number, what: string): void {
  requireCluster(parts);
  const now = levelOf(parts.groupMember.state);
  if (now < level) throw levelTooLow(now, level, what, { node: parts.groupMember.raft.self });
}

/**
 * For a consistent read, waits until this node has applied everything committed before the call. Returns the freshness
 * for the response.
 */
export async function readAs(
  parts: ServiceParts,
  read: Partial<Read> | null,
  context: CallContext,
): Promise<Init<Freshness>> {
  requireCluster(parts);
  const consistent = needsLeader(parts.groupMember, read);
  if (consistent) await parts.requests.linearize(timeoutOf(context));
  return freshness(parts.groupMember, consistent);
}

/**
 * Converts a message to text, to compare it with another one. Fields that are zero are omitted, as in protobuf, so
 * versions with additional fields produce the same text.
 */
function messageText(message: object): string {
  return JSON.stringify(message, (_name, value: unknown) => (isObject(value) ? setFields(value) : value));
}

function setFields(message: object): object {
  const fields = Object.entries(message).filter(([, value]) => !isZero(value));
  return Object.fromEntries(fields.sort(([one], [other]) => (one < other ? -1 : 1)));
}

function isZero(value: unknown): boolean {
  return (
    value === null ||
    value === undefined ||
    value === "" ||
    value === 0 ||
    value === false ||
    (Array.isArray(value) && value.length === 0)
  );
}
