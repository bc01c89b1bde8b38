/** Handlers for the event log. Voters answer from their files; other members ask a voter. */

import { UserError, withAdvice } from "../../../base/errors.ts";
import { briefMs, hungDaemonMs, settlesWithin } from "../../../base/time-limits.ts";
import { titleOf } from "../../../base/workload-name.ts";
import { type Gap, gapTexts } from "../../../monitoring/event-log/gaps.ts";
import { type EventLogQuery, EventLogReader } from "../../../monitoring/event-log/event-log-reader.ts";
import { overlaps } from "../../../monitoring/event-log/segment.ts";
import type { Life } from "../../../monitoring/event-log/vm-lives.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import { succeeds } from "../../../base/os/expected-errors.ts";
import type {
  CopyHistoryResponse,
  HistoryGap,
  HistoryPiece,
  HistoryRequest,
  HistoryResponse,
  HistoryVm,
  ReadHistoryRequest,
} from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { wallClock } from "../../host/clocks.ts";
import type { DialNode } from "../../host/connections.ts";
import { memberTimeOf, requireCluster, type ServiceParts, timeoutOf } from "../service-parts.ts";
import { eventOf, maySeeSources } from "./event-message.ts";
import type { EventLogKeeper } from "./event-log-keeper.ts";
import type { ShownEvent } from "../../../core/state-machine/state/events.ts";
import { MissingVm } from "../projects/missing-vm.ts";
import { isOfOutsider, leftProjects, ProjectScope } from "../projects/project-scope.ts";

export interface EventLogParts extends ServiceParts {
  readonly eventLogKeeper: EventLogKeeper;
  readonly dialNode: DialNode;
}

const mostLatest = 10_000;
const mostNamedVms = 20;

/** Answers as `Cluster.History` does. `context.caller` decides whether the events have source addresses. */
export async function* readEventLog(
  parts: EventLogParts,
  request: Partial<HistoryRequest>,
  context: CallContext,
): AsyncGenerator<HistoryResponse> {
  requireCluster(parts);
  const query = queryOf(request);
  if (!parts.eventLogKeeper.isVoter) return yield* askVoter(parts, request, context);
  const { caller } = context;
  const reader = await openReader(parts, context);
  const scope = ProjectScope.of(parts.groupMember, caller);
  const lives = request.vm ? await findLives(parts, reader, request.vm, scope) : [];
  const empty = { epoch: 0, events: [], gap: null, sourcesOmitted: !maySeeSources(caller), vms: [], members: [] };
  const members = Object.entries(parts.eventLogKeeper.eventLog.notes.names).map(([id, name]) => ({ id, name }));
  yield { ...empty, epoch: parts.epoch(), vms: lives.slice(0, mostNamedVms).map(vmOf), members };
  const [life = null] = lives;
  const isVisible = (event: ShownEvent): boolean =>
    scope === null || (life === null ? scope.hasEvent(event) : !isOfOutsider(event));
  for await (const item of reader.read({ ...query, life, isVisible })) {
    if (life !== null && scope !== null && !hasLife(scope, life)) throw leftProjects(request.vm ?? "");
    if ("gap" in item) yield { ...empty, gap: gapOf(item.gap) };
    else yield { ...empty, epoch: item.epoch, events: item.events.map((event) => eventOf(event, caller)) };
  }
}

function queryOf(request: Partial<HistoryRequest>): Omit<EventLogQuery, "life"> {
  const { fromMs = 0, toMs = 0, kinds = [], by = "", latest = 0, beforeIndex = 0 } = request;
  if (!(fromMs >= 0 && toMs >= 0) || (toMs > 0 && toMs <= fromMs))
    throw new UserError("INVALID_ARGUMENT", `the period from ${fromMs} to ${toMs} is empty or not valid`, {
      next: "Give milliseconds since 1970, the earlier time first. 0 leaves an end open.",
    });
  if (latest > mostLatest)
    throw new UserError("INVALID_ARGUMENT", `at most the latest ${mostLatest} events can be asked for`, {
      next: "Ask for a period instead.",
    });
  if (kinds.includes("key"))
    throw new UserError("INVALID_ARGUMENT", "the history has no requests about keys, because they are too many", {
      next: "`blixard events --kind key` without a period shows the latest ones.",
    });
  const open = (limit: number): number => limit || Infinity;
  return { fromMs, toMs: open(toMs), kinds: new Set(kinds), by, latest: open(latest), beforeIndex: open(beforeIndex) };
}

/** The event log is needed most in an outage, so it can be read without a leader. The answer is then unconfirmed. */
async function openReader({ eventLogKeeper: keeper, requests }: EventLogParts, context: CallContext) {
  const waitMs = Math.min(briefMs, memberTimeOf(context));
  const isConfirmed = await succeeds(requests.linearize(waitMs), "no-quorum");
  keeper.record();
  await settlesWithin(waitMs, keeper.copyIfDue());
  return new EventLogReader(keeper.eventLog, {
    repair: async () => void (await settlesWithin(waitMs, keeper.copy())),
    isCopying: () => keeper.isCopying,
    isConfirmed,
    nowMs: wallClock(),
    signal: context.signal,
  });
}

async function findLives(
  parts: EventLogParts,
  reader: EventLogReader,
  id: string,
  scope: ProjectScope | null,
): Promise<readonly Life[]> {
  const all = await reader.lives(id, (one) => {
    const { state } = parts.groupMember;
    const vm = state.vms.get(one) ?? getVmByUuid(state, one);
    return vm && { uuid: vm.uuid, name: vm.spec.name };
  });
  const lives = scope === null ? all : all.filter((life) => hasLife(scope, life));
  if (lives.length > 0) return lives;
  const message = `the history has no ${titleOf(id.slice(0, 80))}`;
  const details = {
    node: parts.groupMember.raft.self,
    next: "Check the name. `blixard events --from 400d --kind vm` shows all VMs, and the gaps of the history.",
  };
  if (scope === null) throw new UserError("NOT_FOUND", message, details);
  throw new MissingVm(message, details, { name: id, isForeign: all.length > 0 });
}

/** A deleted VM belongs to the project that it had last. */
function hasLife(scope: ProjectScope, { uuid, deleted }: Life): boolean {
  return scope.hasUuid(uuid ?? "") || (deleted !== undefined && scope.hasEvent(deleted));
}

/** Tries the next voter only before the first message, because a second answer would repeat events. */
async function* askVoter(
  { eventLogKeeper, dialNode, groupMember }: EventLogParts,
  request: Partial<HistoryRequest>,
  { caller, signal }: CallContext,
): AsyncGenerator<HistoryResponse> {
  const node = groupMember.raft.self;
  if (request.isForwarded === true) throw new UserError("WRONG_STATE", "this member does not vote", { node });
  const client = caller.kind === "node" ? undefined : caller;
  let reason = "this node knows no voter";
  for (const id of eventLogKeeper.otherVoters) {
    const voter = dialNode(id, hungDaemonMs, client);
    if (voter === null) continue;
    let hasAnswered = false;
    try {
      for await (const message of voter.cluster.history({ ...request, isForwarded: true }, { signal })) {
        hasAnswered = true;
        yield message;
      }
      return;
    } catch (error) {
      if (hasAnswered || signal.aborted || !(error instanceof UserError) || error.code === "NOT_FOUND") throw error;
      reason = withAdvice(error);
    } finally {
      voter.close();
    }
  }
  throw new UserError("UNREACHABLE", `only voters keep the history of events, and none has sent it: ${reason}`, {
    node,
    next: "`blixard cluster status` shows the voters. `blixard events` without a period needs none.",
  });
}

/** Answers `Cluster.ReadHistory`. */
export async function* sendEventLog(
  { eventLogKeeper }: EventLogParts,
  { afterIndex: after, upToIndex }: ReadHistoryRequest,
): AsyncGenerator<Init<HistoryPiece>> {
  const { eventLog } = eventLogKeeper;
  eventLogKeeper.record();
  yield { notes: Buffer.from(JSON.stringify(eventLog.notes)) };
  for (const segment of [...eventLog.segments, eventLog.tail].reverse()) {
    if (segment.upTo === segment.after || !overlaps(segment, { after, upTo: upToIndex })) continue;
    const file = await eventLog.fileOf(segment);
    if (file !== null) yield { file };
  }
}

/** Answers `Cluster.CopyHistory`. */
export async function copyEventLog(
  { eventLogKeeper: keeper, requests }: EventLogParts,
  context: Pick<CallContext, "deadlineMs">,
): Promise<CopyHistoryResponse> {
  const timeoutMs = timeoutOf(context);
  keeper.standBy();
  // A member that is behind does not know yet what it lacks.
  const copied = requests.linearize(timeoutMs).then(() => keeper.copy());
  const isOver = await settlesWithin(timeoutMs, copied);
  const isDone = isOver && (await succeeds(copied, "no-quorum")) && keeper.problem === "";
  return { isDone, isCopying: !isOver && keeper.isCopying };
}

function vmOf({ uuid, spans, created, deleted }: Life): HistoryVm {
  const names = spans.map(({ name }) => name);
  return { uuid: uuid ?? "", names, createdMs: created?.timeMs ?? 0, deletedMs: deleted?.timeMs ?? 0 };
}

function gapOf({ reason, after, upTo, fromMs, toMs }: Gap): HistoryGap {
  return { reason, text: gapTexts[reason], afterIndex: after, upToIndex: upTo, fromMs, toMs };
}
