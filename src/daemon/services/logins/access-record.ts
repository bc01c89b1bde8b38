/**
 * Records important calls that would otherwise leave no entry in the log.
 *
 * Such a call gets two entries. The first says that it was requested, and is committed before anything is done. The
 * second says how it has ended: done, refused, failed, or unknown. Both have one client id, with the sequence numbers 1
 * and 2. If the daemon dies or loses its quorum in between, the second is missing, so a reader must never take a
 * request for its success. Below level 10 there is only the first.
 */

import { exitStatus, UserError, withAdvice } from "../../../base/errors.ts";
import { ownCommitMs } from "../../../base/time-limits.ts";
import type { AccessOutcome, Envelope } from "../../../core/state-machine/model/commands.ts";
import { auditLevel, levelOf } from "../../../core/state-machine/model/level.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { workloadOf } from "../../../core/state-machine/state/event-subject.ts";
import { ignore } from "../../../base/os/expected-errors.ts";
import type { Caller } from "../../../transport/access/caller.ts";
import type { CallContext } from "../../../transport/service.ts";
import { clientEnvelope } from "../../requests/client-envelope.ts";
import { type ServiceParts, timeoutOf } from "../service-parts.ts";
import { requestOutcomeLevel } from "../../../core/state-machine/model/access/request-outcome.ts";

type RecordedCall = Pick<CallContext, "caller" | "deadlineMs">;
type RecordParts = Pick<ServiceParts, "clusterId" | "groupMember" | "requests">;
type Failure = NonNullable<AccessOutcome["error"]>;

export interface Access {
  /** The call, such as `vm-exec`. */
  readonly what: string;
  readonly subject: string;
  /** The user has chosen the name, so one that is not plausible is left out. */
  readonly part?: readonly [noun: "snapshot" | "file", name: string];
  /** Everybody may continue without a quorum. */
  readonly isAlwaysAllowed?: boolean;
  /** The message of an error may have what readers of events must not see, so only its code is recorded. */
  readonly hidesReason?: () => boolean;
  /** The call has removed this node, which may get no entry committed any more. Its answer must leave at once. */
  readonly endsDaemon?: () => boolean;
}

/** Records the outcome: done, or the error that was thrown. It never throws, and only its first call counts. */
export type RecordOutcome = (ended?: { readonly error: unknown }) => Promise<void>;

/** How long a call waits for an optional entry. The entry can still be committed later. */
const optionalRecordMs = 1_000;
const mostMessageLength = 300;
const refusalStatuses: readonly number[] = [exitStatus.usage, exitStatus.notFound, exitStatus.conflict];
const unknownStatuses: readonly number[] = [exitStatus.outcomeUnknown, exitStatus.unreachable];

/** Records the request, does the work, and records its outcome. */
export async function recorded<T>(
  parts: RecordParts,
  context: RecordedCall,
  access: Access,
  work: () => T | Promise<T>,
): Promise<T> {
  return withOutcome(await recordRequest(parts, context, access), work);
}

async function withOutcome<T>(recordOutcome: RecordOutcome, work: () => T | Promise<T>): Promise<T> {
  try {
    const result = await work();
    await recordOutcome();
    return result;
  } catch (error) {
    await recordOutcome({ error });
    throw error;
  }
}

/**
 * Like `recorded`, for a stream. One that lasts until its client closes it is done as soon as it is open, so `isDone`
 * can name the message that shows the success. Otherwise the end of the stream does.
 */
export async function* recordedStream<T>(
  parts: RecordParts,
  context: CallContext,
  access: Access,
  open: () => AsyncIterable<T>,
  isDone: (message: T) => boolean = () => false,
): AsyncGenerator<T> {
  const recordOutcome = await recordRequest(parts, context, access);
  try {
    for await (const message of open()) {
      if (isDone(message)) await recordOutcome();
      yield message;
    }
    if (!context.signal.aborted) await recordOutcome();
  } catch (error) {
    await recordOutcome({ error });
    throw error;
  } finally {
    await recordOutcome({ error: new UserError("OUTCOME_UNKNOWN", "the client has closed the call") });
  }
}

/**
 * Without a quorum, the call of a user is refused. Administrators on this machine may continue, because they must be
 * able to repair the cluster.
 */
export async function recordRequest(parts: RecordParts, context: RecordedCall, access: Access): Promise<RecordOutcome> {
  const { groupMember, requests } = parts;
  const { caller } = context;
  const { state } = groupMember;
  if (parts.clusterId() === "" || levelOf(state) < auditLevel || !isClient(caller)) return noOutcome;
  const { leader, role, self: node } = groupMember.raft;
  const mayFail = access.isAlwaysAllowed === true || caller.kind === "local";
  if (mayFail && leader === null && role !== "Leader") return noOutcome;
  const hasOutcome = levelOf(state) >= requestOutcomeLevel;
  const { what, subject } = access;
  const fields = { what, subject, node, ...(hasOutcome && partOf(access)) };
  const workload = workloadOf({ kind: "access", what, subject, node, text: "" });
  const uuid = workload === null ? undefined : state.vms.peek(workload)?.uuid;
  const envelope = clientEnvelope(state, { kind: "access", ...fields }, caller);
  const commitTimeoutMs = Math.min(timeoutOf(context), mayFail ? optionalRecordMs : ownCommitMs);
  await requests.execute(envelope, commitTimeoutMs).catch((error: unknown) => {
    if (mayFail) return;
    throw new UserError(
      "NO_LEADER",
      `the call was not carried out, because it cannot be recorded: ${withAdvice(error)}`,
      { node, next: "Check that a majority of the voters is running. See `blixard cluster status`." },
    );
  });
  let isOpen = hasOutcome;
  return async (ended) => {
    if (!isOpen) return;
    isOpen = false;
    const error = ended && failureOf(ended.error, access);
    const command = { kind: "access-outcome", ...fields, ...(uuid && { uuid }), ...(error && { error }) } as const;
    // A call with an unknown outcome has often used up its time.
    const isUrgent = error?.outcome === "unknown" || access.endsDaemon?.() === true;
    const waitMs = isUrgent ? 0 : Math.min(optionalRecordMs, timeoutOf(context) / 10);
    await submitOutcome(parts, { ...envelope, sequence: 2, command }, waitMs);
  };
}

const noOutcome: RecordOutcome = () => Promise.resolve();

/** The answer of the call waits for `waitMs` at most. The entry gets further time, as for an election. */
async function submitOutcome({ requests }: RecordParts, envelope: Envelope, waitMs: number): Promise<void> {
  const submit = (timeoutMs: number) => requests.execute(envelope, Math.ceil(timeoutMs)).catch(ignore("UserError"));
  if (waitMs === 0 || (await submit(waitMs)) === undefined) void submit(ownCommitMs);
}

function partOf({ part }: Access): { readonly part?: string } {
  return part !== undefined && /^[\w.@-]{1,160}$/.test(part[1]) ? { part: part.join(" ") } : {};
}

function failureOf(error: unknown, { hidesReason }: Access): Failure {
  if (error instanceof Error && error.name === "AbortError")
    return { outcome: "unknown", code: "OUTCOME_UNKNOWN", message: "the client has closed the call" };
  if (!(error instanceof UserError)) return { outcome: "failed", code: "FAILED", message: "see the log of the node" };
  const { code, exit } = error;
  const outcome = unknownStatuses.includes(exit) ? "unknown" : refusalStatuses.includes(exit) ? "refused" : "failed";
  const message = hidesReason?.() === true ? "only the caller gets the reason" : error.message;
  return { outcome, code, message: message.slice(0, mostMessageLength).toWellFormed() };
}

function isClient({ kind }: Caller): boolean {
  return kind === "user" || kind === "local";
}

const consolePauseMs = 600_000;

/** Records input to consoles: once, and again after a pause. */
export class ConsoleRecords {
  readonly #clock: () => number;
  readonly #latestMs = new Map<string, number>();

  constructor(clock: () => number) {
    this.#clock = clock;
  }

  async record(parts: RecordParts, context: RecordedCall, vm: VmRecord, type: () => Promise<void>): Promise<void> {
    const { caller } = context;
    const nowMs = this.#clock();
    for (const [key, ms] of this.#latestMs) if (nowMs - ms >= consolePauseMs) this.#latestMs.delete(key);
    const key = `${caller.kind === "user" ? caller.number : ""}/${vm.uuid}`;
    const recordOutcome = this.#latestMs.has(key)
      ? noOutcome
      : await recordRequest(parts, context, { what: "vm-console", subject: vm.spec.name });
    this.#latestMs.set(key, nowMs);
    await withOutcome(recordOutcome, type);
  }
}
